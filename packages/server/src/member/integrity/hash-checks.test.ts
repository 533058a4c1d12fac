// Tests the three hash comparisons with scripted hashes: whom they accuse, and the log lines that operators search for.
import assert from "node:assert/strict";
import { test } from "node:test";
import { RecordedLog } from "../../ports/testing/index.ts";
import type { HashKv } from "../../state/mvcc/index.ts";
import { CompactHashCheck } from "./compact-hash-check.ts";
import { checkBeforeServing } from "./initial-check.ts";
import type { CheckParts, PeerHashFailure } from "./peer-hashes.ts";
import { checkPeriodically } from "./periodic-check.ts";

const own: HashKv = { hash: 7, hashRevision: 20, currentRevision: 20, compactRevision: 10 };
const same = {};
const other = { hash: 8 };

/** Each peer is given by its differences from `own`, or by its failure. The peers have the IDs from 2 on. */
function fixture(peers: readonly (Partial<HashKv> | PeerHashFailure)[], ownHashes: readonly object[] = [own]) {
  const log = new RecordedLog();
  const raised: bigint[] = [];
  const asked: number[] = [];
  let hashed = 0;

  const at = async (revision: number) => {
    asked.push(revision);
    return peers.map((peer, i) => ({
      id: BigInt(i + 2),
      urls: ["url"],
      ...(typeof peer === "string" ? { failure: peer } : { found: { ...own, ...peer } }),
    }));
  };
  const store = { compactionHashes: ownHashes, hashKv: async () => ownHashes[hashed++] ?? own };
  const parts = { memberId: 1n, store, peers: { at }, log, timeoutMs: 7000, raise: (id: bigint) => raised.push(id) };
  return { parts: parts as unknown as CheckParts, log, raised, asked };
}

async function periodic(...args: Parameters<typeof fixture>) {
  const result = fixture(...args);
  await checkPeriodically(result.parts, async () => {});
  return result;
}

async function compact(...args: Parameters<typeof fixture>) {
  const result = fixture(...args);
  await new CompactHashCheck(result.parts).run();
  return result;
}

test("both checks of the leader accuse the minority, or member 0 if no hash has a majority of all members", async () => {
  const cases: [Parameters<typeof fixture>[0], bigint[]][] = [
    [[same, same], []],
    [["unreachable", "unreachable"], []],
    [[same, { hash: 8, compactRevision: 9 }], []],
    [[same, other], [3n]],
    [[other, other], [1n]],
    [[other], [0n]],
    [[other, "unreachable"], [0n]],
    [[same, other, "unreachable"], [0n]],
    [
      [same, same, other, { hash: 9 }],
      [4n, 5n],
    ],
  ];

  for (const [peers, accused] of cases) {
    assert.deepEqual((await periodic(peers)).raised, accused);
    assert.deepEqual((await compact(peers)).raised, accused);
  }
});

test("the periodic check logs a different hash, and how many peers it could check", async () => {
  const { log, asked } = await periodic([same, other, "compacted"]);
  const revisions = { "leader-compact-revision": 10, "follower-compact-revision": 10 };

  assert.deepEqual(asked, [20]);
  assert.deepEqual(log.take(), [
    [
      "warn: same compact revision then hashes must match",
      { ...revisions, "leader-hash": 7, "follower-hash": 8, "follower-peer-id": "3" },
    ],
    ["info: finished peer corruption check", { "number-of-peers-checked": 2 }],
  ]);
});

test("the periodic check accuses followers that are ahead of the leader, or the leader if most are", async () => {
  const ahead = [{ currentRevision: 21 }, { compactRevision: 11 }];
  assert.deepEqual((await periodic(ahead)).raised, [1n]);

  const { raised, log } = await periodic([...ahead, same]);
  assert.deepEqual(raised, [2n, 3n]);
  assert.deepEqual(log.take(/^warn/), [
    [
      "warn: revision from follower must be less than or equal to leader's",
      { "leader-revision": 20, "follower-revision": 21, "follower-peer-id": "2" },
    ],
    [
      "warn: compact revision from follower must be less than or equal to leader's",
      { "leader-compact-revision": 10, "follower-compact-revision": 11, "follower-peer-id": "3" },
    ],
  ]);
});

test("the periodic check accuses a leader whose hash changes without a write or a compaction", async () => {
  const withLater = (later: Partial<HashKv>) => periodic([], [own, { ...own, hash: 8, ...later }]);
  assert.deepEqual((await withLater({ hashRevision: 21 })).raised, []);
  assert.deepEqual((await withLater({ compactRevision: 11 })).raised, []);

  const { raised, log } = await withLater({});
  const first = { "revision-1": 20, "compact-revision-1": 10, "hash-1": 7 };
  const second = { "revision-2": 20, "compact-revision-2": 10, "hash-2": 8 };
  assert.deepEqual([raised, log.take(/^warn/)], [[1n], [["warn: found hash mismatch", { ...first, ...second }]]]);
});

test("a store that cannot be hashed fails the periodic and the initial check", async () => {
  const failing = [{ error: "compacted" }];
  await assert.rejects(periodic([], failing), /failed to hash the local key-value store: compacted/);
  await assert.rejects(checkBeforeServing(fixture([], failing).parts), /1 failed to fetch hash \(compacted\)/);
});

test("the compaction check ends at the newest revision that all members agree on, and never repeats it", async () => {
  const { parts, log, asked } = fixture([same], [own, { ...own, hashRevision: 15 }]);
  const check = new CompactHashCheck(parts);
  await check.run();

  assert.deepEqual(log.take(), [
    ["info: starting compact hash check", { "local-member-id": "1", timeout: "7s" }],
    [
      "info: successfully checked hash on whole cluster",
      { "number-of-peers-checked": 1, revision: 20, compactRevision: 10 },
    ],
    ["info: finished compaction hash check", { "number-of-hashes-checked": 1 }],
  ]);
  await check.run();
  assert.deepEqual(asked, [20]);
});

test("the compaction check tries older revisions while a peer's hash is missing, but not after a mismatch", async () => {
  const hashes = [own, { ...own, hashRevision: 15 }];
  assert.deepEqual((await compact([other], hashes)).asked, [20]);
  assert.deepEqual((await compact([], hashes)).asked, [20, 15]);
  assert.deepEqual((await compact([same, "unreachable"], hashes)).asked, [20, 15]);

  const { log } = await compact(["unreachable", { compactRevision: 9 }]);
  const skipped = (id: string, reason: string) => [
    "warn: Skipped peer's hash",
    { "number-of-peers": 2, "leader-id": "1", "peer-id": id, reason },
  ];
  assert.deepEqual(log.take(/^warn/), [
    skipped("2", "no response"),
    skipped("3", "the peer's CompactRevision 9 doesn't match leader's CompactRevision 10"),
    [
      "warn: skipped revision in compaction hash check; was not able to check all peers",
      { "number-of-peers-checked": 0, "number-of-peers": 2, revision: 20, compactRevision: 10 },
    ],
  ]);
});

test("the compaction check logs the accused members by hash, and all members if there is no majority", async () => {
  const leader = { "leader-id": "1", "leader-revision": 20, "leader-compact-revision": 10, "leader-hash": 7 };
  const mismatch = (hash: number, ids: string, hasQuorum: boolean) => [
    "error: Detected compaction hash mismatch",
    { ...leader, "peer-hash": hash, "peer-ids": ids, "quorum-exist": hasQuorum },
  ];
  assert.deepEqual((await compact([same, same, other, other])).log.take(/^error/), [mismatch(8, "4,5", true)]);

  const { log } = await compact([other]);
  assert.deepEqual(log.take(/cannot identify the corrupted members/)[0]?.[1], leader);
  assert.deepEqual(log.take(/^error/), [mismatch(7, "1", false), mismatch(8, "2", false)]);
});

test("the initial check fails for a different hash at the same compact revision, whatever the later peers say", async () => {
  const { parts, log } = fixture([other, { hash: 8, compactRevision: 9 }, same]);
  await assert.rejects(checkBeforeServing(parts), /^Error: 1 found data inconsistency with peers$/);

  assert.deepEqual(log.take(/found different hash values from remote peer/)[0]?.[1], {
    "local-member-id": "1",
    "local-member-revision": 20,
    "local-member-compact-revision": 10,
    "local-member-hash": 7,
    "remote-peer-id": "2",
    "remote-peer-endpoints": ["url"],
    "remote-peer-revision": 20,
    "remote-peer-compact-revision": 10,
    "remote-peer-hash": 8,
  });
});

test("the initial check passes with a warning for each peer whose hash cannot be compared", async () => {
  const { parts, log } = fixture([
    "futureRevision",
    "compacted",
    "otherCluster",
    "unreachable",
    { hash: 8, compactRevision: 9 },
  ]);
  await checkBeforeServing(parts);

  assert.deepEqual(log.take(/^info/), [
    ["info: starting initial corruption check", { "local-member-id": "1", timeout: "7s" }],
    ["info: initial corruption checking passed; no corruption", { "local-member-id": "1" }],
  ]);
  assert.deepEqual(log.takeTexts(), [
    "warn: cannot fetch hash from slow remote peer",
    "warn: cannot fetch hash from remote peer; local member is behind",
    "warn: cluster ID mismatch",
    "warn: found different compact revision values from remote peer",
  ]);
});

test("the initial check passes without a warning if every peer has the same hash", async () => {
  const { parts, log } = fixture([same, same]);

  await checkBeforeServing(parts);

  assert.deepEqual(log.take(/^warn/), []);
});
