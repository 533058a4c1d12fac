/** Tests which part of a v2 tree a snapshot file carries to a new store. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { BoltFile } from "@etcd-ts/bbolt";
import { Request } from "@etcd-ts/proto";
import { joined } from "../../lib/bytes.ts";
import { atOnce } from "../../lib/slices.ts";
import { V2Store } from "../../state/v2/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { databasePieces, readV2Summary, writeDatabase } from "../../storage/bolt/index.ts";
import { readSnapshotFile, snapshotFileContent } from "./snapshot-file.ts";

const expiration = 2_000_000_000_000_000_000n;
const clusterPaths = ["/0/members/a1/attributes", "/0/backup", "/1/_etcd/machines/old"];

async function copyOf(paths: readonly string[], isAnonymous = false) {
  const backend = new MemoryBackend();
  const source = V2Store.open({ backend });
  for (const path of paths) source.apply(Request.create({ method: "PUT", path, val: "true", expiration }));
  await backend.commit();

  const view = backend.view();
  const content = atOnce(snapshotFileContent({ view, clusterVersion: "3.7.0", extensionPrefixes: [], isAnonymous }));
  const bytes = joined([...databasePieces(content, atOnce(writeDatabase(content)))]);
  const file = await BoltFile.open({
    sizeBytes: async () => bytes.length,
    async read(into, position) {
      const part = bytes.subarray(position, position + into.length);
      into.set(part);
      return part.length;
    },
  });

  const target = new MemoryBackend();
  await target.replace(readSnapshotFile(file, { extensionPrefixes: [] }));
  return { source, bytes, summary: await readV2Summary(file), copy: V2Store.open({ backend: target }) };
}

test("keys and users keep their values, TTLs and indexes, and the old cluster's records are left out", async () => {
  const many = Array.from({ length: 1200 }, (_, at) => `/1/dir${at % 7}/sub/key${at}`);
  const paths = [...many, "/1/_hidden", '/1/é"\n', "/1/_etcd/config", "/1/a/_etcd/machines/x", "/2/users/root"];
  const { source, copy } = await copyOf([...clusterPaths, ...paths, "/0/version"]);

  for (const path of paths) assert.deepEqual(copy.peek(path) ?? "missing", source.peek(path));
  for (const path of clusterPaths) assert.equal(copy.peek(path), undefined);
  assert.equal(copy.index, source.index);
  assert.ok(copy.hasTtlKeys);
});

test("a tree without client data adds nothing to the file", async () => {
  const { summary, copy } = await copyOf(clusterPaths);
  assert.deepEqual([summary, copy.index], [undefined, 0]);
});

test("a client without a login gets the v2 data only while v2 authentication is disabled", async () => {
  assert.ok((await copyOf(["/1/secret"], true)).copy.hasKeys);

  const { summary, bytes } = await copyOf(["/1/secret", "/2/users/secret", "/2/enabled"], true);
  assert.equal(summary?.state, "withheld");
  assert.doesNotMatch(new TextDecoder().decode(bytes), /secret/);
});
