import assert from "node:assert/strict";
import { test } from "node:test";
import { KeyValue } from "@etcd-ts/proto";
import { MemoryBackend } from "../../../storage/backend/testing/index.ts";
import { Records } from "./records.ts";

const cacheBytesMax = 1024 * 1024;
const kv = KeyValue.create({ key: Uint8Array.of(1), value: new Uint8Array(100) });
const revision = { main: 2, sub: 0 };

test("a record that is cached on a read is copied, so that it does not retain the backend's larger buffer", (t) => {
  const backend = new MemoryBackend();
  const inSlab = new Uint8Array(4096).subarray(0, 100);
  t.mock.method(backend, "get", () => inSlab);

  const record = new Records(backend, cacheBytesMax).at(revision);

  assert.equal(record.buffer.byteLength, inSlab.length);
});

test("a record that is cached on a write does not share its underlying buffer with deletion records", () => {
  const records = new Records(new MemoryBackend(), cacheBytesMax);

  const record = records.put(revision, kv);

  assert.notEqual(records.deletionOf(kv.key, 3).buffer, record.buffer);
});

test("rewriting a large key keeps only its recent versions in the cache", (t) => {
  const backend = new MemoryBackend();
  const records = new Records(backend, 16 * cacheBytesMax);
  const large = { ...kv, value: new Uint8Array(2048) };
  for (let main = 2; main <= 1000; main++) {
    records.put({ main, sub: 0 }, large);
    if (main > 2) records.superseded({ main: main - 1, sub: 0 }, large.value.length);
  }
  const get = t.mock.method(backend, "get");

  for (let main = 800; main <= 1000; main++) records.oneOfMany({ main, sub: 0 });
  assert.equal(get.mock.callCount(), 0);

  for (let main = 2; main < 702; main++) records.oneOfMany({ main, sub: 0 });
  assert.equal(get.mock.callCount(), 700);
});
