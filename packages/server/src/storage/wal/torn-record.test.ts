import assert from "node:assert/strict";
import { test } from "node:test";
import { tornEvidence } from "./torn-record.ts";

/** Returns a record of 1,000 bytes: its type, a checksum of two bytes, and 992 bytes of data after their length. */
function record(): Uint8Array {
  const bytes = new Uint8Array(1000).fill(1);
  bytes.set([0x08, 2, 0x10, 0x81, 1, 0x1a, 0xe0, 7]);
  return bytes;
}

const evidence = (bytes: Uint8Array, fileOffset = 0, recordBytes = 1000) =>
  tornEvidence(bytes, { fileOffset, recordBytes });

test("only a whole sector of zeros, or the record's whole part of one, shows that a write was torn", () => {
  assert.equal(evidence(record()), "none");
  assert.equal(evidence(record().fill(0, 512)), "zeros");
  assert.equal(evidence(record().fill(0, 513)), "none");
  assert.equal(evidence(record().fill(0, 112, 624), 400), "zeros");
  assert.equal(evidence(record().fill(0, 112, 624), 408), "none");
  assert.equal(evidence(record().fill(0, 112, 623), 400), "none");
});

test("fields that disagree with the frame show corruption, unless an unwritten sector may have cut them", () => {
  assert.equal(evidence(record().fill(0, 512), 0, 999), "contradiction");
  assert.equal(evidence(record().fill(0, 16), 496, 999), "contradiction");
  assert.equal(evidence(record().fill(0, 8), 504, 999), "zeros");

  assert.equal(evidence(record().with(3, 0x80)), "none");
  for (const at of [0, 2, 5]) assert.equal(evidence(record().with(at, 0x20)), "contradiction");
  for (const at of [1, 3, 6]) assert.equal(evidence(record().fill(0x80, at, at + 5)), "contradiction");
});

test("fields are judged only if the file holds them all, and a record need not have data", () => {
  assert.equal(evidence(record().slice(0, 15), 0, 999), "none");
  assert.equal(evidence(record().slice(0, 16), 0, 999), "contradiction");

  assert.equal(evidence(record().slice(0, 5), 0, 5), "none");
  assert.equal(evidence(record().slice(0, 4), 0, 4), "contradiction");
});
