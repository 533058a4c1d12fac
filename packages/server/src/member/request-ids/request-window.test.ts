import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { digestOf, encodeRequestId, positionMax, positionOf } from "./client-request-id.ts";
import { RequestWindow } from "./request-window.ts";

const write = { position: { index: 1, revision: 2 }, field: "put", message: Uint8Array.of(1, 2, 3) } as const;
const nameOf = (id: number) => encodeRequestId({ ...write, id: id.toString(16).padStart(32, "0") })!;

test("a name has the stored layout: ID, checksum, index and revision", () => {
  const position = { index: 0x0102_0304_0506, revision: positionMax };
  const name = encodeRequestId({ ...write, id: "00112233-4455-6677-8899-AABBCCDDEEFF", position })!;
  const hex = Array.from(name, (byte) => byte.toString(16).padStart(2, "0")).join("");

  assert.match(hex, /^00112233445566778899aabbccddeeff[0-9a-f]{8}060504030201ffffffffffff$/);
  assert.deepEqual(positionOf(name), position);
});

test("an ID that is not 32 hexadecimal digits has no name", () => {
  for (const id of ["", "a".repeat(31), "a".repeat(33), `${"a".repeat(31)}g`, `${"a".repeat(31)}é`]) {
    assert.equal(encodeRequestId({ ...write, id }), undefined, id);
  }
});

test("the window finds exactly the last records that fit, like a list of them", () => {
  const ids = fc.uniqueArray(fc.nat(60), { maxLength: 40 });
  fc.assert(
    fc.property(fc.integer({ min: 1, max: 9 }), fc.integer(), ids, (capacity, seed, added) => {
      const window = new RequestWindow({ capacity, seed });
      const recordOf = (at: number) => ({ index: 10 + at, username: `user ${at % 2}`, revision: at });
      for (const [at, id] of added.entries()) window.add(nameOf(id), recordOf(at));

      const firstKept = Math.max(0, added.length - capacity);
      assert.equal(window.evictedIndex, firstKept === 0 ? 0 : recordOf(firstKept - 1).index);
      for (let id = 0; id <= 60; id++) {
        const at = added.indexOf(id);
        const expected = at < firstKept ? undefined : { ...recordOf(at), digest: digestOf(nameOf(id)) };
        assert.deepEqual(window.find(nameOf(id)), expected);
      }
    }),
  );
});

test("IDs that share a bucket are told apart by each of their words, and a record may have no user", () => {
  const window = new RequestWindow({ capacity: 1, seed: 0 });
  const record = { index: 1, username: "", revision: 2 };
  window.add(nameOf(0), record);

  assert.deepEqual(window.find(nameOf(0)), { ...record, digest: digestOf(nameOf(0)) });
  for (const at of [0, 4, 8, 12]) assert.equal(window.find(nameOf(0).with(at, 1)), undefined);
});
