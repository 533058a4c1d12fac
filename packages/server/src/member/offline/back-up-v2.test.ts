// Tests what a v2 backup copies from a hand-built log, and how it treats a source that may be running.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ExtensionRequest, membershippb, Request } from "@etcd-ts/proto";
import { ConfChangeType, encodeConfChange, noBytes } from "@etcd-ts/raft";
import { DiskError } from "../../ports/index.ts";
import { RecordedLog } from "../../ports/testing/index.ts";
import { encodeConfigChangeContext } from "../../state/membership/index.ts";
import { recordAttributes, recordIndexMarker, V2Store } from "../../state/v2/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { Wal } from "../../storage/wal/index.ts";
import type { Member } from "../member.ts";
import { BareHost, baseOptions, text } from "../testing/index.ts";
import { changeEntry, emptyEntry, v2Entry, v3Entry } from "../testing/log-entries.ts";
import { hostWithLog, openFileCount, storageOf, toolPortsOf } from "../testing/stored-files.ts";
import { backUpV2 } from "./back-up-v2.ts";

const to = { ...baseOptions, dataDir: "copy" };
const backUp = (host: BareHost, warn?: (message: string) => void) =>
  backUpV2(toolPortsOf(host), { from: baseOptions, to, scratch: new MemoryBackend(), ignoredKinds: ["quota"], warn });
const write = (name: string) => v2Entry("PUT", `/1/${name}`);

/** Backs up the host's member, cuts the power, and starts a member on the backup. */
async function restored(source: BareHost, warn?: (message: string) => void): Promise<Member> {
  await backUp(source, warn);
  const host = new BareHost();
  host.disk = source.disk.cutPower({ survival: "none" });
  return host.start({ dataDir: "copy", forceNewCluster: true });
}

function treeWith(request: Request): Uint8Array {
  const v2 = V2Store.open({ backend: new MemoryBackend() });
  v2.apply(request);
  return v2.encodeSnapshot();
}

function addition(id: bigint, { isLearner }: { isLearner: boolean }) {
  const member = { id, name: "", peerUrls: [`http://m${id}:2380`], clientUrls: [], isLearner };
  const type = isLearner ? ConfChangeType.addLearnerNode : ConfChangeType.addNode;
  return changeEntry({ type, nodeId: id, context: encodeConfigChangeContext({ member, isPromote: false }) });
}

test("a v2 backup durably has the keys of the snapshot and of the committed writes after it", async () => {
  const data = treeWith(Request.create({ method: "PUT", path: "/1/a" }));
  const entries = [write("a"), emptyEntry, write("b"), v3Entry("put"), write("c"), write("uncommitted")];

  const { v2 } = await restored(await hostWithLog(entries, { commit: 5, snapshot: { index: 1, data } }));

  assert.deepEqual(
    v2
      .peek("/1")
      ?.nodes?.map(({ key }) => key)
      .sort(),
    ["/1/a", "/1/b", "/1/c"],
  );
});

for (const [when, snapshotCount] of [
  ["without a snapshot", 1000],
  ["after a snapshot and a restart", 2],
] as const) {
  test(`a v2 backup ${when} keeps the writes that depend on the v2 index`, async () => {
    const host = new BareHost();
    const first = await host.start({ snapshotCount });
    await host.pass(2000);
    await first.stop();
    const member = await host.start();
    const send = (request: Partial<Request>) => host.done((done) => member.proposeV2(Request.create(request), done));

    await send({ method: "PUT", path: "/1/swapped", val: "old" });
    await send({ method: "PUT", path: "/1/swapped", val: "new", prevIndex: member.v2.index });
    await send({ method: "POST", path: "/1/queue", val: "job" });
    await send({ method: "DELETE", path: member.v2.peek("/1/queue")!.nodes![0]!.key });
    const { modifiedIndex } = member.v2.peek("/1/swapped")!;
    await member.stop();

    const { v2, membership, memberId } = await restored(host);
    assert.equal(v2.peek("/1/swapped")?.value, "new");
    assert.equal(v2.peek("/1/swapped")?.modifiedIndex, modifiedIndex);
    assert.deepEqual(v2.peek("/1/queue")?.nodes ?? [], []);
    assert.deepEqual(
      membership.members.map(({ id }) => id),
      [memberId],
    );
  });
}

test("a v2 backup counts a second learner in the v2 index only if the log shows that it was accepted", async () => {
  const additions = [1n, 2n, 3n].map((id) => addition(id, { isLearner: id > 1n }));
  const memberAttributes = { name: "m3", clientUrls: [] };
  const published = membershippb.ClusterMemberAttrSetRequest.encode({ memberId: 3n, memberAttributes });
  const removal = { type: ConfChangeType.removeNode, nodeId: 3n, context: noBytes };
  const forcedRemoval = changeEntry(removal);

  for (const [later, index] of [
    [emptyEntry, 3],
    [v3Entry("clusterMemberAttrSet", published), 4],
    [{ ...emptyEntry, data: Request.encode(recordAttributes({ id: 3n, ...memberAttributes })) }, 4],
    [{ ...forcedRemoval, data: encodeConfChange({ ...removal, id: 7n }) }, 4],
    [forcedRemoval, 3],
  ] as const) {
    const warnings: string[] = [];
    const { v2 } = await restored(await hostWithLog([...additions, write("a"), later]), (text) => warnings.push(text));

    assert.equal(warnings.join().includes("refused the learner at http://m3:2380"), index === 3);
    assert.equal(v2.peek("/1/a")?.modifiedIndex, index);
  }
});

test("a v2 backup replays the restart of a member that is not in the tree, as in a 0.x cluster", async () => {
  const snapshot = { index: 1, data: treeWith(Request.create({ method: "PUT", path: "/1/a" })) };
  const published = { ...emptyEntry, data: Request.encode(recordAttributes({ id: 1n, name: "m1", clientUrls: [] })) };

  const { v2 } = await restored(await hostWithLog([write("a"), published, write("b")], { snapshot }));

  assert.equal(v2.peek("/1/b")?.modifiedIndex, 2);
});

test("a member that starts on a v2 backup without --force-new-cluster names that flag", async (t) => {
  const host = await hostWithLog([write("a")]);
  await backUp(host);
  host.log = new RecordedLog();
  const warn = t.mock.method(host.log, "warn");

  await host.begin({ dataDir: "copy" });

  assert.match(warn.mock.calls.map((call) => call.arguments[0]).join(), /restart with --force-new-cluster/);
});

test("a v2 backup repeats the jump of the v2 index after a migration from etcd 3.6", async () => {
  const snapshot = { index: 1, data: treeWith(recordIndexMarker("shared")) };

  const { v2 } = await restored(await hostWithLog([emptyEntry, emptyEntry, write("a")], { snapshot }));

  assert.equal(v2.peek("/1/a")?.modifiedIndex, 7);
});

test("a v2 backup fails and writes nothing if the snapshot file and the log cannot reproduce the keys", async () => {
  const extension = (kind: string) => v3Entry("extension", ExtensionRequest.encode({ kind, payload: noBytes }));

  for (const [host, message] of [
    [await hostWithLog([write("a")], { snapshot: { index: 1, data: noBytes } }), /snapshot file omits the v2 keys/],
    [await hostWithLog([extension("quota"), extension("replica")]), /the WAL has "replica" entries/],
  ] as const) {
    await assert.rejects(backUp(host), message);
    assert.equal(await host.disk.stat("copy"), undefined);
  }
});

test("a v2 backup sets a damaged snapshot file aside only if the member is known to be stopped", async () => {
  const damaged = "m1.etcd/member/snap/0000000000000001-0000000000000009.snap";

  for (const source of ["stopped", "running", "Go etcd"]) {
    const host = await hostWithLog([write("a")]);
    if (source === "running") await storageOf(host);
    if (source === "Go etcd") await host.disk.remove("m1.etcd/LOCK");
    host.disk.place(damaged, text("damaged"));

    assert.equal(await backUp(host), 1);

    assert.equal((await host.disk.stat(damaged)) === undefined, source === "stopped", source);
    if (source !== "running") assert.equal(openFileCount(host.disk), 0);
  }
});

test("a v2 backup fails if the source cannot be locked for any reason but a running member", async (t) => {
  for (const error of [
    new DiskError("EIO", { operation: "lock", path: "LOCK" }),
    Object.assign(new Error("no error of the disk"), { code: "ENOENT" }),
  ]) {
    const host = await hostWithLog([write("a")]);
    t.mock.method(host.disk, "lockDirectory", () => Promise.reject(error), { times: 1 });

    await assert.rejects(backUp(host), error);
  }
});

test("a v2 backup of a running member succeeds if a later read of its log does", async (t) => {
  const host = await hostWithLog([write("a")]);
  await storageOf(host);
  const removed = new DiskError("ENOENT", { operation: "open", path: "wal" });
  t.mock.method(Wal, "read", () => Promise.reject(removed), { times: 9 });

  assert.equal(await backUp(host), 1);
});
