import assert from "node:assert/strict";
import { test } from "node:test";
import type { Snapshot } from "@etcd-ts/raft";
import { type Backend, buckets, silentLogger } from "../../ports/index.ts";
import { FakeClock, FakeDisk, RecordedMetrics, SeededRandom } from "../../ports/testing/index.ts";
import { encodeMember, Membership } from "../../state/membership/index.ts";
import { encodeRevisionKey, readAppliedIndex, readAppliedTerm, writeApplied } from "../../state/mvcc/index.ts";
import {
  recordAddedMember,
  recordAttributes,
  recordRemovedMember,
  snapshotRecords,
  V2Store,
} from "../../state/v2/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { readConfState } from "../requests/conf-state-record.ts";
import { membersIn } from "../start/members-in-tree.ts";
import { memberOf } from "../testing/scripted-peers.ts";
import { type BoltContent, boltFileOf } from "../testing/stored-files.ts";
import { encodeEtcdSnapshot } from "./etcd-snapshot.ts";
import { SnapshotInbox } from "./snapshot-inbox.ts";

const bytes = (value: string) => new TextEncoder().encode(value);
const clock = new FakeClock();
const learner = { id: 0xbn, name: "b", peerUrls: ["http://b:2380"], clientUrls: ["http://b:2379"], isLearner: true };
const confState = { voters: [0xan], votersOutgoing: [], learners: [0xbn], learnersNext: [], autoLeave: false };
const metadata = { index: 9, term: 3, confState };
const revision = encodeRevisionKey({ main: 2, sub: 0, tombstone: false });
const dir = "/data/member/snap";

/**
 * Returns a store with one v2 and one v3 key. Its learner and a removed member are only in the v2 tree, as 3.4 and 3.5
 * allow.
 */
async function createSent(): Promise<Backend> {
  const backend = new MemoryBackend();
  const v2 = V2Store.open({ backend });
  v2.apply(recordAddedMember(learner));
  v2.apply(recordAttributes(learner));
  v2.apply(recordAddedMember({ ...learner, id: 0xcn }));
  for (const request of recordRemovedMember(0xcn)) v2.apply(request);
  v2.apply({ ...recordAttributes(learner), path: "/1/key", val: "of v2" });
  backend.put(buckets.key, revision, bytes("of v3"));
  writeApplied(backend, metadata);
  await backend.commit();
  return backend;
}

/** Imports a snapshot as a Go member sends it, and returns the resulting store. */
async function installed(snapshot: Snapshot, content: AsyncIterable<Uint8Array>) {
  const disk = new FakeDisk({ random: new SeededRandom(1) });
  await disk.mkdir(dir);
  const inbox = new SnapshotInbox({ disk, log: silentLogger, clock, metrics: new RecordedMetrics(), dir });
  const backend = new MemoryBackend();
  const received = inbox.receive(snapshot, content).then(() => inbox.install(snapshot, backend));
  return { backend, received, left: () => disk.readdir(dir) };
}

async function sentParts(release: string) {
  const view = (await createSent()).view();
  const { data, content } = await encodeEtcdSnapshot({ view, clock, release, clusterVersion: release });
  return { snapshot: { data, metadata }, content };
}

test("a snapshot in etcd's format is imported with its v2 and v3 keys, members and log position", async () => {
  const { snapshot, content } = await sentParts("3.5.0");
  const { backend, received, left } = await installed(snapshot, content);
  await received;
  assert.deepEqual(backend.get(buckets.key, revision), bytes("of v3"));
  const found = V2Store.open({ backend }).read({ path: "/1/key", recursive: false, sorted: false, nowMs: 0 });
  assert.equal(found.event?.node.value, "of v2");
  const membership = new Membership({ backend });
  assert.deepEqual(membership.members, [learner]);
  assert.ok(membership.isRemoved(0xcn));
  assert.deepEqual([readAppliedIndex(backend), readAppliedTerm(backend)], [9, 3]);
  assert.deepEqual(readConfState(backend), confState);
  assert.deepEqual(await left(), []);
});

test("a database that is truncated, or ahead of its snapshot message, is rejected and deleted", async () => {
  const cut = await sentParts("3.5.0");
  const head = (async function* () {
    for await (const piece of cut.content) yield piece.subarray(0, piece.length - 1);
  })();
  const ahead = await sentParts("3.5.0");
  const early = { ...ahead.snapshot, metadata: { ...metadata, index: 8 } };
  for (const [snapshot, content, reason] of [
    [cut.snapshot, head, /the end of the file/],
    [early, ahead.content, /holds entry 9, its snapshot ends at 8/],
  ] as const) {
    const { received, left } = await installed(snapshot, content);
    await assert.rejects(received, reason);
    assert.deepEqual(await left(), []);
  }
});

/** Returns the store that a hand-built database and this v2 tree give. */
async function storeFrom(content: BoltContent, data: Uint8Array): Promise<Backend> {
  async function* file() {
    yield boltFileOf(content);
  }

  const { backend, received } = await installed({ data, metadata }, file());
  await received;
  return backend;
}

test("the members come from the tree before cluster version 3.6, and from then on from the database", async () => {
  const { snapshot } = await sentParts("3.5.0");
  const members = { a: encodeMember(memberOf(0xan)) };

  for (const [cluster, id] of [
    [{}, 0xbn],
    [{ clusterVersion: "3.5.0" }, 0xbn],
    [{ clusterVersion: "3.6.0" }, 0xan],
  ] as const) {
    const backend = await storeFrom({ cluster, members }, snapshot.data);

    const tree = membersIn(V2Store.open({ backend }));
    assert.deepEqual(
      tree.members.map((member) => member.id),
      [id],
    );
    assert.deepEqual(backend.get(buckets.membersRemoved, bytes("c")), id === 0xbn ? bytes("removed") : undefined);
  }
});

test("a database for Go etcd has its storage version, and closes its view once it is read", async (t) => {
  const view = (await createSent()).view();
  const close = t.mock.method(view, "close");
  const { content } = await encodeEtcdSnapshot({ view, clock, release: "3.6.0", clusterVersion: "3.6.0" });

  const pieces: Uint8Array[] = [];
  for await (const piece of content) pieces.push(piece.slice());

  assert.ok(Buffer.concat(pieces).includes("storageVersion3.6.0"));
  assert.equal(close.mock.callCount(), 1);
});

test("the tree for a receiver has the v2 keys only if its release supports them", async () => {
  const hasKeys = async (release: string) =>
    snapshotRecords((await sentParts(release)).snapshot.data).peek("/1/key") !== undefined;

  assert.deepEqual([await hasKeys("3.5.0"), await hasKeys("3.6.0")], [true, false]);
});
