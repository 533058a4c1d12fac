import assert from "node:assert/strict";
import { test } from "node:test";
import { bytes, integers, json, RecordCodec, type RecordOf, signal } from "./record-codec.ts";
import { Ring } from "./ring.ts";

const table = {
  call: { begin: bytes("route", "timeoutMs"), end: signal },
  thread: { end: integers("first", "second", "third"), name: json<{ names: readonly string[] }>() },
};

test("records of each layout round-trip through a ring, even if two scopes use the same name for a kind", () => {
  const codec = new RecordCodec(table);
  const ring = new Ring(Ring.allocate(1024));
  const records: RecordOf<typeof table>[] = [
    { scope: "call", kind: "begin", id: 1, route: 7, timeoutMs: -1, payload: Uint8Array.of(1, 2) },
    { scope: "call", kind: "end", id: 2 },
    { scope: "thread", kind: "end", id: 3, first: 0, second: 2 ** 31 - 1, third: -(2 ** 31) },
    { scope: "thread", kind: "name", id: 4, names: ["nö", ""] },
  ];

  for (const record of records) assert.ok(ring.write(codec.encode(record)));
  const decoded: object[] = [];
  ring.read((record) => decoded.push(codec.decode(record)));

  const withPayload = (record: object) => ({ payload: new Uint8Array(0), ...record });
  assert.deepEqual(decoded.map(withPayload), records.map(withPayload));
});

test("a layout with more integers than a header holds is rejected", () => {
  assert.throws(() => new RecordCodec({ call: { wide: integers("a", "b", "c", "d") } }), /call\.wide has too many/);
});
