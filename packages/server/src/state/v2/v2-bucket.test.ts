import assert from "node:assert/strict";
import { test } from "node:test";
import { Request } from "@etcd-ts/proto";
import { buckets } from "../../ports/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { loadV2Bucket } from "./v2-bucket.ts";
import { V2CorruptError } from "./v2-records.ts";
import { V2Store } from "./v2-store.ts";

const encoder = new TextEncoder();

function entries(backend: MemoryBackend): { key: Uint8Array; value: Uint8Array }[] {
  return backend.slice(buckets.v2, { start: new Uint8Array(0), limit: 100_000 });
}

test("a key that is 900 directories deep is stored in less than five times its length, and can be read back", async () => {
  const backend = new MemoryBackend();
  const store = V2Store.open({ backend });
  const path = `/1${`/${"x".repeat(99)}`.repeat(900)}`;
  store.apply(Request.create({ method: "PUT", path, val: "v" }));
  await backend.commit();
  const bytes = entries(backend).reduce((sum, { value }) => sum + value.length, 0);
  assert.ok(bytes < 5 * path.length, `${bytes} bytes for a path of ${path.length}`);
  const read = { path, recursive: false, sorted: false, nowMs: 0 };
  assert.equal(V2Store.open({ backend }).read(read).event?.node.key, path);
});

test("a restored snapshot without history keeps its index when the store is opened again", async () => {
  const backend = new MemoryBackend();
  const store = V2Store.open({ backend });
  store.apply(Request.create({ method: "PUT", path: "/1/a", val: "v" }));
  const snapshot = JSON.parse(new TextDecoder().decode(store.encodeSnapshot())) as Record<string, unknown>;
  const queue = { Events: [], Size: 0, Front: 0, Back: 0, Capacity: 1000 };
  const hub = { EventHistory: { Queue: queue, StartIndex: 0, LastIndex: 0 } };
  store.restoreSnapshot(encoder.encode(JSON.stringify({ ...snapshot, WatcherHub: hub, CurrentIndex: 77 })));
  await backend.commit();
  const again = V2Store.open({ backend });
  assert.equal(again.index, 77);
  again.apply(Request.create({ method: "PUT", path: "/1/a", val: "w" }));
  again.stage();
  await backend.commit();
  assert.equal(V2Store.open({ backend }).index, 78);
});

const broken = [
  ["a non-numeric expiration", '[1,"a",1,1,"soon",false,""]'],
  ["a missing parent directory", '[9,"a",1,1,"",false,""]'],
  ["a negative index", '[1,"a",-1,1,"",false,""]'],
  ["invalid JSON", "["],
] as const;

for (const [name, record] of broken)
  test(`loading a stored node with ${name} throws V2CorruptError`, async () => {
    const backend = new MemoryBackend();
    V2Store.open({ backend });
    await backend.commit();
    const key = entries(backend).at(-1)!.key.slice();
    backend.put(buckets.v2, key, encoder.encode(record));
    assert.throws(() => loadV2Bucket(backend), V2CorruptError);
  });

test("changes of many nodes are staged without a commit, but 100 changes of one node are not, and leave one record", async () => {
  const backend = new MemoryBackend();
  const store = V2Store.open({ backend });
  const set = (path: string): void => {
    store.apply(Request.create({ method: "PUT", path, val: "v".repeat(100) }));
    store.stage();
  };
  for (let i = 0; i < 100; i++) set("/1/often");
  assert.equal(backend.stagedBytes, 0);
  for (let i = 0; i < 20_000; i++) set(`/1/${i}`);
  assert.ok(backend.stagedBytes > 1_000_000);
  await backend.commit();
  const often = entries(backend).filter(({ value }) => new TextDecoder().decode(value).includes('"often"'));
  assert.equal(often.length, 1);
  const stored = new Map(loadV2Bucket(backend)!.nodes.map((node) => [node.path, node]));
  assert.equal(stored.get("/1/often")?.modifiedIndex, 100);
  assert.equal(stored.size, 20_004);
});

test("a commit that is staged over several event loop turns stores the final state of nodes that change between the turns", async () => {
  const backend = new MemoryBackend();
  const store = V2Store.open({ backend });
  const apply = (method: "PUT" | "DELETE", path: string): void => {
    store.apply(Request.create({ method, path, val: method === "PUT" ? "v".repeat(100) : "" }));
  };
  for (let i = 0; i < 10_000; i++) apply("PUT", `/1/${i}`);
  let turns = 0;
  backend.beforeCommit(() => {
    // Between the turns of the commit, change some nodes that are already staged and some that are not.
    if (++turns === 1) for (const i of [0, 1, 9_998]) apply("DELETE", `/1/${i}`);
    if (turns === 2) for (const i of [1, 2, 9_999, 10_000]) apply("PUT", `/1/${i}`);
    return turns > 2;
  });
  await backend.commit();
  assert.ok(turns > 2, "the commit took several turns");
  const again = V2Store.open({ backend });
  assert.equal(again.index, store.index);
  const read = { path: "/1", recursive: true, sorted: true, nowMs: 0 };
  assert.deepEqual(again.read(read).event?.node, store.read(read).event?.node);
});
