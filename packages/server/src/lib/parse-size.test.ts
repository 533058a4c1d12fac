import assert from "node:assert/strict";
import { test } from "node:test";
import { parseSize } from "./parse-size.ts";

test("parseSize() accepts decimal and binary units in upper or lower case, and returns undefined for an invalid size", () => {
  const texts = ["4096", "12B", "100MiB", "100Mi", "100MB", "1G", "1.5 kib", "0"];
  assert.deepEqual(texts.map(parseSize), [4096, 12, 100 * 2 ** 20, 100 * 2 ** 20, 1e8, 1e9, 1536, 0]);
  for (const text of ["", "MiB", "-1", "1.5", "1iB", "1XB", "1,5G", "9999PiB"])
    assert.equal(parseSize(text), undefined, text);
});
