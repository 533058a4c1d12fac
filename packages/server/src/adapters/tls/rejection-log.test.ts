import assert from "node:assert/strict";
import { test } from "node:test";
import { type LogFields, silentLogger } from "../../ports/index.ts";
import { FakeClock } from "../../ports/testing/index.ts";
import { RejectionLog } from "./rejection-log.ts";

function open() {
  const clock = new FakeClock();
  const said: [string, LogFields | undefined][] = [];
  const log = { ...silentLogger, warn: (text: string, fields?: LogFields) => void said.push([text, fields]) };
  const rejections = new RejectionLog({ clock, log });
  const reject = (source: string, reason = "bad") => rejections.warn("rejected", { source, reason }, { source });
  return { clock, said, reject };
}

test("repeated rejections of one source for one reason are logged once per minute, with the number of suppressed ones", () => {
  const { clock, said, reject } = open();
  for (let i = 0; i < 100; i++) reject("10.0.0.1");
  reject("10.0.0.2");
  reject("10.0.0.1", "worse");
  assert.equal(said.length, 3);
  clock.advance(60_000);
  reject("10.0.0.1");
  assert.deepEqual(said.slice(3), [["rejected", { source: "10.0.0.1", "rejected-before": 99 }]]);
});

test("at most 1,024 sources are logged per minute, and the others are counted in the next line", () => {
  const { clock, said, reject } = open();
  for (let i = 0; i < 5_000; i++) reject(`source ${i}`);
  assert.equal(said.length, 1_024);
  clock.advance(60_000);
  reject("source 4000");
  assert.deepEqual(said.slice(1_024), [["rejected", { source: "source 4000", "rejected-others": 3_976 }]]);
});
