import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { SeededRandom } from "@etcd-ts/raft/testing";
import { buckets } from "../../ports/index.ts";
import { LmdbBackend } from "./lmdb-backend.ts";
import { peekBuckets } from "./peek-buckets.ts";
import { currentDataFile } from "./store-directory.ts";
import { changeAtRandom } from "./testing/store-fixture.ts";

function newStore(t: TestContext) {
  const path = mkdtempSync(join(tmpdir(), "peek-"));
  t.after(() => rmSync(path, { recursive: true }));
  return { path, store: LmdbBackend.open(path) };
}

test("the buckets of an open store are read as of its last commit", async (t) => {
  const { path, store } = newStore(t);
  const random = new SeededRandom(1);
  const describe = ({ key, value }: { key: Uint8Array; value: Uint8Array }) => `${key.join()} ${value.join()}`;

  for (let round = 0; round < 5; round++) {
    await store.commit();
    const committed = store.slice(buckets.v2, { start: new Uint8Array(0), limit: 100 }).map(describe);
    changeAtRandom(store, random);

    assert.deepEqual(peekBuckets(path, [buckets.v2]).map(describe), committed);
  }
  await store.close();
});

test("nothing is read from a store that is missing or has a damaged record", async (t) => {
  const { path, store } = newStore(t);
  store.put(buckets.meta, Uint8Array.of(1), Buffer.from("intact"));
  store.put(buckets.v2, Uint8Array.of(1), Buffer.from("damaged"));
  await store.commit();
  await store.close();

  const bytes = readFileSync(currentDataFile(path));
  bytes[bytes.indexOf("damaged")] = 0;
  writeFileSync(currentDataFile(path), bytes);

  assert.deepEqual(peekBuckets(path, [buckets.meta, buckets.v2]), []);
  assert.deepEqual(peekBuckets(join(path, "missing"), [buckets.v2]), []);
});
