import assert from "node:assert/strict";
import { test } from "node:test";
import { type Entry, noBytes } from "@etcd-ts/raft";
import { encodeExtension } from "../../state/apply/index.ts";
import { formatLineage, type Generation, generationConfChange } from "../../state/membership/index.ts";
import { changeEntry, emptyEntry, raftLogOf, v2Entry, v3Entry } from "../testing/log-entries.ts";
import { generationsOf, hasWritesBeyond, judgeRemoval } from "./judge-removal.ts";

const put = v3Entry("put");

/** Returns a generation that member 2 began after entry 10. */
function generation(id: bigint, fields: Partial<Generation> = {}): Generation {
  return { id, index: 10, term: 1, commit: 10, loss: "unknown", survivorId: 2n, survivorAddress: 1n, ...fields };
}

function history(entries: readonly Entry[], generations: readonly Generation[] = []) {
  return { raftLog: raftLogOf(entries), appliedIndex: 10, membership: { generations } };
}

test("a member believes its removal from a peer of its own generation or of none, but not of an earlier one", () => {
  const own = history([put], [generation(0xan)]);

  assert.deepEqual(judgeRemoval(own, undefined), { action: "leave" });
  assert.deepEqual(judgeRemoval(own, formatLineage([generation(0xan)])), { action: "leave" });
  assert.deepEqual(judgeRemoval(own, formatLineage([])), { action: "ignore" });
});

test("a member waits for an operator if its generation and the peer's are rivals, even without writes", () => {
  const shared = generation(0xan);
  const own = history([], [shared, generation(0xbn)]);
  const reason = "a quorum recovery began generation c at commit index 10, and another began this member's, b";

  assert.deepEqual(judgeRemoval(own, formatLineage([shared, generation(0xcn)])), { action: "wait", reason });
});

test("a member leaves for a later generation only if that has all its writes, or their loss was accepted", () => {
  const unknown = formatLineage([generation(0xan)]);
  const reason =
    "a quorum recovery began generation a at commit index 10, " +
    "and this member has client writes that the recovered cluster lacks";

  assert.deepEqual(judgeRemoval(history([]), unknown), { action: "leave" });
  assert.deepEqual(judgeRemoval(history([put]), unknown), { action: "wait", reason });
  assert.equal(judgeRemoval(history([put]), formatLineage([generation(0xan, { loss: "accepted" })])).action, "leave");
});

test("an accepted loss no longer counts once an operator has overruled any of the missed recoveries", () => {
  const lineage = formatLineage([generation(0xan, { loss: "accepted" }), generation(0xbn, { survivorId: 3n })]);
  const verdict = judgeRemoval(history([put]), lineage, [3n]);

  assert.ok(verdict.action === "wait");
  assert.match(verdict.reason, /lacks; an operator has kept this member's history before/);
  assert.equal(judgeRemoval(history([put]), lineage, [4n]).action, "leave");
});

test("a member's generations include those in its log that it has not applied", () => {
  const [applied, logged] = [0xan, 0xbn].map((id) => generation(id)) as [Generation, Generation];
  const removal = changeEntry({ type: 1, nodeId: 3n, context: noBytes });
  const entries = [changeEntry(generationConfChange(applied)), changeEntry(generationConfChange(logged)), put, removal];

  assert.deepEqual(generationsOf({ ...history(entries, [applied]), appliedIndex: 11 }), [applied, logged]);
});

test("only entries that change a client's data count as writes", () => {
  const isWrite = (entry: Entry) => hasWritesBeyond(history([entry]), generation(1n));
  const extension = (kind: string) => v3Entry("extension", encodeExtension(kind, noBytes));
  const reads = [
    "range",
    "authenticate",
    "authStatus",
    "authUserGet",
    "authUserList",
    "authRoleGet",
    "authRoleList",
  ] as const;
  const upkeep = [
    "compaction",
    "alarm",
    "leaseCheckpoint",
    "clusterVersionSet",
    "clusterMemberAttrSet",
    "downgradeInfoSet",
  ] as const;

  for (const field of [...reads, ...upkeep]) assert.equal(isWrite(v3Entry(field)), false, field);
  for (const field of ["put", "txn", "leaseGrant", "authUserAdd"] as const) assert.equal(isWrite(v3Entry(field)), true);
  assert.deepEqual([extension("autopilot-settings"), extension("quota")].map(isWrite), [false, true]);
  assert.deepEqual([emptyEntry, changeEntry({ type: 1, nodeId: 3n, context: noBytes })].map(isWrite), [false, false]);

  const v2 = [v2Entry("QGET", "/1/a"), v2Entry("SYNC", ""), v2Entry("PUT", "/0/version"), v2Entry("PUT", "/1/a")];
  assert.deepEqual(v2.map(isWrite), [false, false, false, true]);
});

test("writes up to the branch point are shared if the terms match there, and otherwise only up to its commit index", () => {
  const own = history([put, emptyEntry]);

  assert.equal(hasWritesBeyond(own, generation(1n, { index: 11 })), false);
  assert.equal(hasWritesBeyond(own, generation(1n, { index: 99 })), false);
  assert.equal(hasWritesBeyond(own, generation(1n, { index: 11, term: 2 })), true);
  assert.equal(hasWritesBeyond(own, generation(1n, { index: 12, term: 2, commit: 11 })), false);
});

test("after a lossless recovery, only writes that are known to be committed count", () => {
  const lossless = generation(1n, { loss: "none" });

  assert.equal(hasWritesBeyond(history([put]), lossless), false);
  assert.equal(hasWritesBeyond({ ...history([put]), appliedIndex: 11 }, lossless), true);
  assert.equal(hasWritesBeyond({ raftLog: raftLogOf([put], { commit: 11 }), appliedIndex: 10 }, lossless), true);
});

test("a member whose log no longer shows all its entries after the branch point is assumed to have writes", () => {
  assert.equal(hasWritesBeyond(history([]), generation(1n, { index: 9, commit: 9 })), true);
  assert.equal(hasWritesBeyond({ ...history([]), appliedIndex: 11 }, generation(1n)), true);
  assert.equal(hasWritesBeyond({ ...history([emptyEntry]), appliedIndex: 11 }, generation(1n)), false);
});
