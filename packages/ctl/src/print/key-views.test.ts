import assert from "node:assert/strict";
import { test } from "node:test";
import { hexText } from "./key-views.ts";

test("hexText() escapes every byte without formatting a number for each", (t) => {
  const format = t.mock.method(Number.prototype, "toString");
  const text = hexText(Uint8Array.of(0, 0x61, 0xff));
  assert.deepEqual({ text, calls: format.mock.callCount() }, { text: "\\x00\\x61\\xff", calls: 0 });
});
