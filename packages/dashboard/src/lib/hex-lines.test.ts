import assert from "node:assert/strict";
import { test } from "node:test";
import { hexLines } from "./hex-lines.ts";

test("hexLines() shows offsets, bytes and characters", () => {
  assert.equal(
    hexLines("0123456789abcdef\x00\xff"),
    "000000  30 31 32 33 34 35 36 37  38 39 61 62 63 64 65 66  0123456789abcdef\n" +
      "000010  00 ff                                             ..",
  );
});
