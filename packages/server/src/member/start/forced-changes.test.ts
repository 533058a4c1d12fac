// Tests which entries a forced start keeps and which changes it appends, on logs that are built by hand.
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  ConfChangeType,
  type ConfState,
  decodeConfChange,
  type Entry,
  emptyConfState,
  MemoryStorage,
  noBytes,
} from "@etcd-ts/raft";
import { RecordedLog } from "../../ports/testing/index.ts";
import { decodeCommittedChange } from "../../state/apply/index.ts";
import {
  addressHash,
  encodeConfigChangeContext,
  encodeMember,
  generationConfChange,
  witnessConfChange,
} from "../../state/membership/index.ts";
import type { Wal, WalBatch } from "../../storage/wal/index.ts";
import { entriesAfter } from "../cluster/judge-removal.ts";
import { changeEntry, emptyEntry, raftLogOf } from "../testing/log-entries.ts";
import { memberOf, membershipOf } from "../testing/scripted-peers.ts";
import { type ForcedStart, forceNewCluster } from "./force-new-cluster.ts";

const terms = { id: 7n, loss: "unknown" } as const;
const witnessed = { membership: membershipOf({ voters: [1n, 2n, 3n], hasWitness: true }) };
const removal = (nodeId: bigint) => changeEntry({ type: ConfChangeType.removeNode, nodeId, context: noBytes });
const setWitness = changeEntry(witnessConfChange({ type: "set", id: 9n, url: "file:///witness", onlyFirst: false }));
const removeWitness = changeEntry(witnessConfChange({ type: "remove" }));

function describeChange(entry: Entry): string {
  const { generation, witness, raft } = decodeCommittedChange(entry);
  if (generation !== undefined) return `generation after ${generation.index}, commit ${generation.commit}`;
  if (witness !== undefined) return `${witness.change.type} witness`;
  return `${["add", "remove", "update"][raft.changes[0]!.type]} ${raft.changes[0]!.nodeId}`;
}

/** Forces member 1, whose entries follow index 10. Returns the changes that it appends, and its log lines. */
async function force(
  entries: readonly Entry[],
  log: Parameters<typeof raftLogOf>[1] = {},
  start: Partial<ForcedStart> = {},
) {
  const logger = new RecordedLog();
  const changes: string[] = [];
  const append = (batch: WalBatch, done: () => void) => {
    assert.equal(batch.mustSync, true);
    changes.push(...(batch.entries as Entry[]).map(describeChange));
    done();
  };

  const storage = {
    identity: { memberId: 1n, clusterId: 0xcn },
    raftLog: raftLogOf(entries, log),
    wal: { append } as Wal,
  };
  await forceNewCluster({
    storage,
    terms,
    membership: membershipOf(storage.raftLog.initialState().confState),
    maxLearners: 1,
    appliedIndex: 10,
    peerUrls: ["http://m1:2380"],
    log: logger,
    ...start,
  });
  return { changes, lines: logger.take() };
}

test("the number of discarded entries is logged", async () => {
  const { changes, lines } = await force([emptyEntry, removal(1n), emptyEntry], { commit: 11 });

  assert.deepEqual(changes, ["generation after 11, commit 11", "remove 2", "remove 3"]);
  assert.deepEqual(lines, [
    ["info: discarding uncommitted WAL entries", { "commit-index": 11, "number-of-discarded-entries": 2 }],
    ["info: forcing restart member", { "cluster-id": "c", "local-member-id": "1", "commit-index": 14 }],
  ]);
  assert.equal((await force([])).lines.length, 1);
});

test("uncommitted entries are kept, because they may have been acknowledged", async () => {
  const kept = "generation after 11, commit 10";

  assert.equal((await force([emptyEntry])).changes[0], kept);
  assert.equal((await force([emptyEntry], { voters: [1n, 2n] })).changes[0], kept);
  assert.deepEqual((await force([emptyEntry], {}, witnessed)).changes.slice(0, 2), [kept, "remove witness"]);
});

test("an uncommitted removal of the member itself ends the kept entries, but that of another member does not", async () => {
  const pair = { voters: [1n, 2n] };
  assert.deepEqual((await force([removal(1n), emptyEntry], pair)).changes, [
    "generation after 10, commit 10",
    "remove 2",
  ]);
  assert.deepEqual((await force([removal(2n)], pair)).changes, []);
});

test("a change of the witness in the log counts only if the store has not applied it", async () => {
  const removesWitness = async (entry: Entry, start: Partial<ForcedStart>) =>
    (await force([entry], { commit: 11 }, start)).changes.includes("remove witness");

  assert.equal(await removesWitness(setWitness, {}), true);
  assert.equal(await removesWitness(setWitness, { appliedIndex: 11 }), false);
  assert.equal(await removesWitness(removeWitness, witnessed), false);
});

test("a repeated attempt neither begins its generation nor removes a member again", async () => {
  const generation = (id: bigint) =>
    changeEntry(
      generationConfChange({
        id,
        index: 10,
        term: 1,
        commit: 10,
        loss: "unknown",
        survivorId: 1n,
        survivorAddress: 1n,
      }),
    );

  assert.deepEqual((await force([generation(7n), removal(2n)], { commit: 12 })).changes, ["remove 3"]);
  assert.equal((await force([generation(6n), removal(2n)], { commit: 12 })).changes.length, 2);
});

test("a member that its log does not know adds itself first, and gets its URLs after all others are removed", async () => {
  const { changes } = await force([emptyEntry], { voters: [3n, 4n, 2n] });
  assert.deepEqual(changes, [
    "add 1",
    "generation after 11, commit 10",
    "remove 2",
    "remove 3",
    "remove 4",
    "update 1",
  ]);
});

test("a member whose addition was refused, or that the log removes, is not removed", async () => {
  const context = encodeMember({ ...memberOf(2n), id: 3n });
  const refused = changeEntry({ type: ConfChangeType.addNode, nodeId: 3n, context });
  const wanted = ["generation after 12, commit 11", "remove 2"];

  assert.deepEqual((await force([refused, emptyEntry], { voters: [1n, 2n], commit: 11 })).changes, wanted);
  assert.deepEqual((await force([removal(3n), emptyEntry], { commit: 11 })).changes, wanted);
});

test("a member with a new address updates its URLs last", async () => {
  const { changes } = await force([], { voters: [1n, 2n] }, { terms: { ...terms, hasNewAddress: true } });
  assert.deepEqual(changes, ["generation after 10, commit 10", "remove 2", "update 1"]);
});

test("a recovery that claims to lose nothing must keep the whole log", async () => {
  const lossless = { terms: { ...terms, loss: "none" } } as const;
  await force([emptyEntry], { commit: 11 }, lossless);
  await assert.rejects(force([removal(1n)], {}, lossless), /a recovery without loss keeps the whole log/);
});

/** Forces member 1 on a log with this configuration, and returns the entries after 10. */
async function forceIn(confState: Partial<ConfState>, entries: Entry[] = [], start: Partial<ForcedStart> = {}) {
  const raftLog = new MemoryStorage();
  raftLog.applySnapshot({
    data: noBytes,
    metadata: { index: 10, term: 1, confState: { ...emptyConfState(), ...confState } },
  });
  raftLog.append(entries.map((entry, at) => ({ ...entry, index: 11 + at })));
  raftLog.setHardState({ term: 1, vote: 0n, commit: 0 });
  const wal = { append: (_batch: WalBatch, done: () => void) => done() } as Wal;
  const storage = { identity: { memberId: 1n, clusterId: 0xcn }, raftLog, wal };
  const facts = {
    membership: membershipOf(confState),
    maxLearners: 1,
    appliedIndex: 0,
    peerUrls: ["http://m1:2380"],
    log: new RecordedLog(),
  };

  await forceNewCluster({ storage, terms, ...facts, ...start });

  return entriesAfter(raftLog, 10);
}

test("a log that begins in a joint configuration cannot be forced", async () => {
  await assert.rejects(forceIn({ voters: [1n], votersOutgoing: [2n] }), /in the middle of a membership change/);
});

test("a learner is promoted before the voters are removed", async () => {
  const entries = await forceIn({ voters: [2n], learners: [1n] });

  assert.deepEqual(entries.map(describeChange), ["generation after 10, commit 10", "add 1", "remove 2"]);
});

test("a learner is no third voter, and an update of a member does not change its standing", async () => {
  const update = changeEntry({ type: ConfChangeType.updateNode, nodeId: 1n, context: encodeMember(memberOf(1n)) });

  const entries = await forceIn({ voters: [1n, 2n], learners: [3n] }, [update]);

  assert.deepEqual(entries.map(describeChange), ["update 1", "generation after 11, commit 10", "remove 2", "remove 3"]);
});

test("a member that its log does not know is added as an unstarted voter without URLs, and then gets them", async () => {
  const unstarted = (peerUrls: string[]) => memberOf(1n, { name: "", peerUrls, clientUrls: [] });

  const [added, , , moved] = await forceIn({ voters: [2n] });

  assert.deepEqual(
    [added, moved].map((entry) => new TextDecoder().decode(decodeConfChange(entry!.data)!.context)),
    [
      encodeConfigChangeContext({ member: unstarted([]), isPromote: false }),
      encodeMember(unstarted(["http://m1:2380"])),
    ].map((context) => new TextDecoder().decode(context)),
  );
});

test("a single member begins a generation only to change its old witnesses, and names itself as its origin", async () => {
  assert.deepEqual(await forceIn({ voters: [1n] }, []), []);

  const [entry] = await forceIn({ voters: [1n] }, [], { terms: { ...terms, oldWitness: { type: "clear" } } });

  const { survivorId, survivorAddress } = decodeCommittedChange(entry!).generation!;
  assert.deepEqual([survivorId, survivorAddress], [1n, addressHash(["http://m1:2380"])]);
});

test("an uncommitted change of the witness is kept like any other entry", async () => {
  const { changes } = await force([setWitness], { voters: [1n, 2n] });

  assert.deepEqual(changes, ["generation after 11, commit 10", "remove witness", "remove 2"]);
});
