import assert from "node:assert/strict";
import { test } from "node:test";
import { BoltFile, type FileLayout } from "@etcd-ts/bbolt";
import { type BackendView, type Bucket, buckets } from "../../ports/index.ts";
import { MemoryBackend } from "../backend/testing/index.ts";
import { writeDatabase } from "./write-database.ts";

const bytes = (text: string) => new TextEncoder().encode(text);
const text = (value: Uint8Array) => new TextDecoder().decode(value);

/** Returns a view of a store with these keys and values in each bucket. */
async function viewOf(content: Partial<Record<Bucket, Readonly<Record<string, string>>>>): Promise<BackendView> {
  const backend = new MemoryBackend();
  for (const [bucket, entries] of Object.entries(content)) {
    for (const [key, value] of Object.entries(entries)) backend.put(bucket as Bucket, bytes(key), bytes(value));
  }
  await backend.commit();
  return backend.view();
}

/** Runs the generator to completion, and returns the file layout and the number of steps taken. */
function finish(work: Generator<undefined, FileLayout>): { layout: FileLayout; slices: number } {
  for (let slices = 1; ; slices++) {
    const { done, value } = work.next();
    if (done === true) return { layout: value, slices };
  }
}

/** Returns the bbolt file of a view, and asserts that it is written sequentially. */
function fileOf(view: BackendView, storageVersion: string | undefined): Uint8Array {
  const content = { view, storageVersion, extensionPrefixes: [] };
  const { layout } = finish(writeDatabase(content));
  const file = new Uint8Array(layout.sizeBytes);
  let end = 0;
  const write = (piece: Uint8Array, position: number) => {
    assert.equal(position, end);
    file.set(piece, position);
    end += piece.length;
  };
  finish(writeDatabase(content, { layout, write }));
  assert.equal(end, file.length);
  return file;
}

async function contentOf(file: Uint8Array): Promise<string[]> {
  const read = async (into: Uint8Array, position: number) => {
    into.set(file.subarray(position, position + into.length));
    return Math.min(into.length, file.length - position);
  };
  const database = await BoltFile.open({ sizeBytes: async () => file.length, read });
  await database.check();
  const { root } = database;
  const lines: string[] = [];
  for await (const named of root.slices()) {
    for (const bucket of named) {
      lines.push(`${text(bucket.key)}:`);
      for await (const entries of root.open(bucket).slices()) {
        for (const { key, value } of entries) lines.push(`${text(key)}=${text(value)}`);
      }
    }
  }

  return lines;
}

const etcdsBuckets = "alarm: auth: authRoles: authUsers: cluster: key: lease: members: members_removed: meta:";

test("the bbolt file written for an empty store has all of etcd's buckets", async () => {
  assert.equal((await contentOf(fileOf(await viewOf({}), undefined))).join(" "), etcdsBuckets);
});

test("the written bbolt file has the store's content, except data specific to etcd-ts", async () => {
  const view = await viewOf({
    [buckets.key]: { a: "1", b: "" },
    [buckets.alarm]: { raised: "" },
    [buckets.membersRemoved]: { "8e9e05c52164694d": "removed" },
    [buckets.meta]: { term: "2", consistent_index: "7", refusedChanges: "[3]", confState: "{}" },
    [buckets.v2]: { "/1/a": "a directory" },
  });
  const lines = (await contentOf(fileOf(view, "3.7.0"))).join(" ");
  assert.equal(
    lines,
    "alarm: raised= auth: authRoles: authUsers: cluster: key: a=1 b= lease: members: members_removed: " +
      "8e9e05c52164694d=removed meta: confState={} consistent_index=7 storageVersion=3.7.0 term=2",
  );
});

test("writeDatabase() writes a large store in many steps, and no single scan reads more than 310 kB", async () => {
  const keys = Array.from({ length: 5000 }, (_, i) => [`key-${`${i}`.padStart(4, "0")}`, "x".repeat(i % 900)]);
  const view = await viewOf({ [buckets.key]: Object.fromEntries(keys) });
  let visited = 0;
  let most = 0;
  const counted = {
    get: view.get,
    scan: (...[bucket, range, visit]: Parameters<BackendView["scan"]>) => {
      const rest = view.scan(bucket, range, (key, value) => {
        visited += value.length + 50;
        visit(key, value);
      });
      most = Math.max(most, visited);
      visited = 0;
      return rest;
    },
  };
  const { slices } = finish(writeDatabase({ view: counted, storageVersion: undefined, extensionPrefixes: [] }));
  assert.ok(slices > 10 && most <= 310_000, `${slices} slices, ${most} bytes at most`);
});
