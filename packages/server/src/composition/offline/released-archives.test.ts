/**
 * Tests that archives written by earlier releases are fully readable. The expected hashes come from the server that
 * wrote each archive.
 */
// Not a unit test: a folder archive is read by a child process.
import assert from "node:assert/strict";
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { type Backend, type Bucket, buckets } from "../../ports/index.ts";
import { isFailure } from "../../state/mvcc/index.ts";
import {
  type ArchiveSource,
  type ListedTimeline,
  listArchive,
  verifyArchive,
  withArchivePoint,
} from "./archive-tools.ts";

const testdata = fileURLToPath(new URL("../../../src/composition/offline/testdata", import.meta.url));

const archives = [
  {
    name: "5e95a8c7-plain",
    keyFile: undefined,
    snapshotCounts: [3, 2],
    hashes: { early: 2681156942, parent: 2232548467, child: 1645625877 },
  },
  {
    name: "5e95a8c7-encrypted",
    keyFile: `${testdata}/5e95a8c7.key`,
    snapshotCounts: [4, 2],
    hashes: { early: 515561143, parent: 1264394432, child: 2153526663 },
  },
];

function keysOf(backend: Backend, bucket: Bucket): string[] {
  return backend.slice(bucket, { start: new Uint8Array(0), limit: 100 }).map(({ key }) => Buffer.from(key).toString());
}

function contentOf(source: ArchiveSource) {
  return withArchivePoint(source, async ({ store, backend, auth, quotas, v2 }, { revision }) => {
    const hashed = await store.hashKv(0);
    assert.ok(!isFailure(hashed));
    return {
      revision,
      hash: hashed.hash,
      isAuthEnabled: auth.store.isEnabled,
      users: keysOf(backend, buckets.authUsers),
      roles: keysOf(backend, buckets.authRoles),
      leaseCount: keysOf(backend, buckets.lease).length,
      hasQuota: !quotas.isEmpty,
      v2: ["/1/early", "/1/late"].map((path) => v2.peek(path)?.value),
    };
  });
}

for (const { name, keyFile, snapshotCounts, hashes } of archives) {
  const source = { url: `file://${testdata}/${name}`, keyFile };

  test(`in the archive ${name}, the child timeline is the default, and both timelines pass verification`, async () => {
    const [parent, child] = await listArchive(source);
    assert.deepEqual([parent!.isDefault, child!.isDefault, child!.parent?.timeline], [false, true, parent!.timeline]);
    for (const [at, { timeline }] of [parent!, child!].entries()) {
      const { hash, snapshotCount, comparedCount } = await verifyArchive({ ...source, timeline, warn: assert.fail });
      assert.deepEqual(
        [hash, snapshotCount, comparedCount],
        [[hashes.parent, hashes.child][at], snapshotCounts[at], snapshotCounts[at]! - 1],
      );
    }
  });

  test(`keys, users, leases, quotas and v2 keys are restored from both timelines of the archive ${name}`, async () => {
    const rest = {
      isAuthEnabled: true,
      users: ["ann", "root"],
      roles: ["reader"],
      leaseCount: 1,
      hasQuota: true,
      v2: ["one", "two"],
    };
    assert.deepEqual(await contentOf(source), { revision: 1_000_000_010, hash: hashes.child, ...rest });
    const [parent] = await listArchive(source);
    const atEnd = await contentOf({ ...source, timeline: parent!.timeline });
    assert.deepEqual(atEnd, { revision: 8, hash: hashes.parent, ...rest });
    const early = await contentOf({ ...source, toTimeMs: parent!.ranges[1]!.checkpoint.timeMs });
    assert.deepEqual([early.hash, early.isAuthEnabled, early.v2], [hashes.early, false, ["one", undefined]]);
  });
}

test("a restore into LMDB starts again if retention deletes its segments after it has applied some", async (t) => {
  const { name, hashes } = archives[0]!;
  const folder = mkdtempSync(join(tmpdir(), "etcd-pruned-"));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const [{ timeline, ranges }] = (await listArchive({ url: `file://${testdata}/${name}` })) as [ListedTimeline];
  const oldest = ranges[0]!.checkpoint;
  const newest = ranges.at(-1)!.checkpoint;
  const copy = (isWanted: (path: string) => boolean) => {
    rmSync(join(folder, timeline), { recursive: true, force: true });
    const filter = (path: string) => !/\.(checkpoint|segment)$/.test(path) || isWanted(path);
    cpSync(join(testdata, name, timeline), join(folder, timeline), { recursive: true, filter });
  };
  copy((path) => path.endsWith(".segment") || path.endsWith(oldest.name));
  const phases: string[] = [];
  const onProgress = ({ phase }: { readonly phase: string }) => {
    if (phase === phases.at(-1)) return;
    if (phases.push(phase) === 2) copy((path) => Number.parseInt(basename(path), 10) >= newest.index);
  };
  const { hash, users } = await contentOf({ url: `file://${folder}`, onProgress, warn: assert.fail });
  assert.deepEqual([hash, users], [hashes.parent, ["ann", "root"]]);
  assert.deepEqual(phases, ["snapshot", "changes", "snapshot", "changes"]);
});
