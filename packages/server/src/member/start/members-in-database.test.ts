import assert from "node:assert/strict";
import { test } from "node:test";
import { type Backend, silentLogger } from "../../ports/index.ts";
import { FakeClock, FakeDisk, RecordedMetrics, SeededRandom } from "../../ports/testing/index.ts";
import { Membership } from "../../state/membership/index.ts";
import { writeApplied } from "../../state/mvcc/index.ts";
import { indexMarkerPath, V2Store } from "../../state/v2/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { encodeEtcdSnapshot } from "../snapshot/etcd-snapshot.ts";
import { SnapshotInbox } from "../snapshot/snapshot-inbox.ts";
import { membersIn } from "./members-in-tree.ts";

const learner = { id: 0xbn, name: "b", peerUrls: ["http://b:2380"], clientUrls: ["http://b:2379"], isLearner: true };
const confState = { voters: [], votersOutgoing: [], learners: [0xbn], learnersNext: [], autoLeave: false };
const snapshot = { data: new Uint8Array(0), metadata: { index: 9, term: 3, confState } };

/** Sends a store as etcd 3.8 does, as a database without a v2 tree; returns the receiver's store. */
async function transfer(sent: Backend): Promise<Backend> {
  const clock = new FakeClock();
  const dir = "/data/member/snap";
  V2Store.open({ backend: sent });
  writeApplied(sent, snapshot.metadata);
  await sent.commit();
  const { content } = await encodeEtcdSnapshot({ view: sent.view(), clock, release: "3.8.0", clusterVersion: "3.7.0" });
  const disk = new FakeDisk({ random: new SeededRandom(1) });
  await disk.mkdir(dir);
  const inbox = new SnapshotInbox({ disk, log: silentLogger, clock, metrics: new RecordedMetrics(), dir });
  const backend = new MemoryBackend();
  await inbox.receive(snapshot, content, { isDatabase: true });
  await inbox.install(snapshot, backend);
  return backend;
}

test("the members and the cluster version are read from the database of an etcd 3.8 snapshot, which has no v2 tree", async () => {
  const sent = new MemoryBackend();
  const members = new Membership({ backend: sent });
  members.apply({ type: "add", member: { ...learner, id: 0xcn } });
  members.apply({ type: "remove", id: 0xcn });
  members.apply({ type: "add", member: learner });
  members.setClusterVersion("3.7.0");
  const backend = await transfer(sent);
  const membership = new Membership({ backend });
  assert.deepEqual(membership.members, [learner]);
  assert.deepEqual([membership.isRemoved(0xcn), membership.clusterVersion], [true, "3.7.0"]);
  assert.deepEqual(membersIn(V2Store.open({ backend })), { members: [learner], removed: [0xcn] });
  assert.equal(V2Store.open({ backend }).peek(indexMarkerPath)?.value, "local");
});

test("an etcd 3.8 snapshot whose database lists no members is rejected", async () => {
  await assert.rejects(transfer(new MemoryBackend()), /lists no members/);
});
