/** Property test that the export format is lossless. */
import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { compareBytes, type KeyRecord } from "../keys/index.ts";
import { writeExport } from "./export-writer.ts";
import { openKeyFile } from "./key-file.ts";

const awkward = fc.constantFrom("\ufeff", "\ufffd", "\u2028", "\u202e", "\u009b", "\r", "\n", '"', "\\", " ");
const text = fc.oneof(fc.string({ unit: "binary" }), fc.string({ unit: awkward }));
const bytes = fc.oneof(
  fc.uint8Array(),
  text.map((one) => new TextEncoder().encode(one)),
);
const revision = fc.maxSafeNat().map((one) => one || 1);
const record = fc
  .record({
    key: bytes.filter((key) => key.length > 0),
    value: bytes,
    createRevision: revision,
    modRevision: revision,
    version: revision,
    lease: fc.oneof(fc.constant(0n), fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n)),
    ttl: fc.nat(),
  })
  .map((one) => ({ ...one, ttl: one.lease === 0n ? undefined : one.ttl }));

test("an export round-trips any records, read in chunks of any size, and is printable ASCII", async () => {
  const records = fc.uniqueArray(record, { selector: ({ key }) => key.join() });
  await fc.assert(
    fc.asyncProperty(records, fc.integer({ min: 1, max: 200 }), async (unsorted, chunkBytes) => {
      const written = unsorted.toSorted((left, right) => compareBytes(left.key, right.key));
      let content = "";
      for await (const piece of writeExport({ prefix: new Uint8Array(), revision: 9 }, written)) content += piece;
      assert.match(content, /^[ -~\n]*$/);

      const encoded = Buffer.from(content);
      const file = await openKeyFile(function* () {
        for (let at = 0; at < encoded.length; at += chunkBytes) yield encoded.subarray(at, at + chunkBytes);
      });

      const read: KeyRecord[] = [];
      for await (const { line: _, ...fields } of file.records()) read.push(fields);
      assert.deepEqual(read, written);
    }),
  );
});
