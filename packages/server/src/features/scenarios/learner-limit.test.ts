// Tests that members and copies agree on a learner, whatever their flags, also if its entry is of an earlier release.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Request } from "@etcd-ts/proto";
import { ConfChangeType, decodeConfChange, type Entry, EntryType, type RawNode } from "@etcd-ts/raft";
import { changeEntry, memberOf } from "../../member/testing/index.ts";
import { decodeCommittedChange } from "../../state/apply/index.ts";
import { encodeMember } from "../../state/membership/index.ts";
import { recordAttributes } from "../../state/v2/index.ts";
import { FakeCluster, MemoryArchive } from "../testing/index.ts";

/** Returns the entry with which Go etcd and release 1.3 add a learner. */
function oldAddition(nodeId: bigint): Entry {
  const context = encodeMember(memberOf(nodeId, { isLearner: true }));
  return changeEntry({ type: ConfChangeType.addLearnerNode, nodeId, context });
}

/** Returns a primary that began its backup with a limit of 1, and then got three old additions under a limit of 2. */
async function grownPrimary() {
  const archive = new MemoryArchive();
  const cluster = new FakeCluster();
  const schedule = { intervalMs: 200, snapshotIntervalMs: 1e9, retentionMs: 1e9 };
  cluster.morePorts = () => ({ backup: { ...schedule, store: archive.connect() } });
  await cluster.found(1);
  await cluster.until(() => archive.names(".segment").length > 0);
  const checkpoints = archive.names(".checkpoint");

  const host = cluster.hosts[0]!;
  await cluster.finish(host.member!.stop());
  host.options = { maxLearners: 2 };
  const member = await cluster.run(host);
  await cluster.finish(member.published());

  for (const id of [2n, 3n, 4n]) {
    (member.log.replicatedLog as unknown as RawNode).proposeConfChange(decodeConfChange(oldAddition(id).data)!);
    await cluster.pass(200);
  }

  const write = async (request: Request) => {
    member.proposeV2(request, () => {});
    await cluster.pass(2000);
  };
  await write(Request.create({ method: "PUT", path: "/1/k" }));
  assert.deepEqual(archive.names(".checkpoint"), checkpoints);
  return { archive, member, startLearner: () => write(recordAttributes(memberOf(3n))) };
}

/** Rewrites an archive as release 1.3 would have uploaded it: without verdicts. */
async function removeVerdicts(archive: MemoryArchive): Promise<void> {
  const { timeline } = (await archive.timelines())[0]!;
  const withoutVerdict = (entry: Entry) => {
    const change = entry.type === EntryType.normal ? undefined : decodeCommittedChange(entry).change;
    const isLearner = change?.type === "add" && change.member.isLearner;
    return isLearner ? { ...entry, data: oldAddition(change.member.id).data } : entry;
  };

  for (const info of await timeline.listSegments(0)) {
    const segment = await timeline.read(info);
    await timeline.store.delete(info.name);
    await timeline.append({ ...segment, entries: segment.entries.map(withoutVerdict) }, info.revision);
  }
}

async function replicaOf(archive: MemoryArchive) {
  const cluster = new FakeCluster();
  cluster.morePorts = () => ({ replicaSource: { open: async () => archive.connect(), timeline: undefined } });
  await cluster.found(1);

  const member = cluster.hosts[0]!.member!;
  await cluster.until(() => member.v2.hasKeys);
  await cluster.pass(1000);
  return { cluster, member };
}

test("members with different limits all follow that of the member which took the request", async () => {
  const cluster = await new FakeCluster({ strictReconfigCheck: false }).found(3);
  const host = cluster.hosts[0]!;
  await cluster.finish(host.member!.stop());
  host.options = { maxLearners: 2 };
  const member = await cluster.run(host);
  await cluster.finish(member.published());

  for (const name of ["a", "b", "c"])
    await cluster.finish(member.cluster.changes.add({ peerUrls: [`http://${name}:2380`], isLearner: true }));
  await cluster.pass(500);

  for (const one of cluster.hosts) assert.equal(one.member!.membership.learners.length, 2);
});

test("the backup records the verdict on an addition that states no limit", async () => {
  const { archive, member } = await grownPrimary();
  assert.equal(member.membership.learners.length, 2);

  assert.equal((await archive.restore()).state.v2.index, member.v2.index);
  assert.equal((await replicaOf(archive)).member.v2.index, member.v2.index);
  assert.deepEqual(archive.warnings, []);
});

test("in an archive without verdicts, the start of a learner proves that it was added", async () => {
  const { archive, member, startLearner } = await grownPrimary();
  await startLearner();
  await removeVerdicts(archive);

  assert.equal((await archive.restore()).state.v2.index, member.v2.index);
  assert.equal((await replicaOf(archive)).member.v2.index, member.v2.index);
});

test("without such proof a restore warns, verification fails, and a replica that turns out wrong reports it and keeps running", async () => {
  const { archive, startLearner } = await grownPrimary();
  await removeVerdicts(archive);
  await archive.restore();
  assert.match(archive.warnings.join(), /adds a further learner.*v2 keys and users may be lost/);
  await assert.rejects(archive.verify(), /adds a further learner/);

  const { cluster, member } = await replicaOf(archive);
  await startLearner();
  await cluster.until(() => member.extensions.replica.record?.isDiverged === true);
  assert.deepEqual(cluster.hosts[0]!.ends, []);
});

test("the last voter cannot be removed, even without the strict checks", async () => {
  const cluster = await new FakeCluster({ strictReconfigCheck: false }).found(1);
  const member = cluster.hosts[0]!.member!;

  const outcome = await cluster.finish(member.cluster.changes.remove(member.memberId));

  assert.match(String(outcome), /cannot remove the last voting member/);
  assert.equal(member.membership.voters.length, 1);
});
