import assert from "node:assert/strict";
import { PassThrough } from "node:stream";
import { test } from "node:test";
import { Input } from "./input.ts";

test("readSecret() turns off echo before it prompts, and returns one password per call even if two arrive together", async (t) => {
  const events: string[] = [];
  const stdin = Object.assign(new PassThrough(), {
    isTTY: true,
    setRawMode: (isRaw: boolean) => events.push(isRaw ? "hidden" : "shown"),
  });
  const real = Object.getOwnPropertyDescriptor(process, "stdin")!;
  t.after(() => Object.defineProperty(process, "stdin", real));
  Object.defineProperty(process, "stdin", { value: stdin, configurable: true });
  const input = new Input();
  const ask = () => {
    events.push("asked");
    if (events.length === 2) stdin.write("wrong\u0015sé\u007fecret\rsecond\r");
  };
  assert.deepEqual([await input.readSecret(ask), await input.readSecret(ask)], ["secret", "second"]);
  assert.deepEqual(events, ["hidden", "asked", "shown", "hidden", "asked", "shown"]);
});
