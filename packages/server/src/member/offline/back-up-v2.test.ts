// Tests what a v2 backup copies from a hand-built log, and how it treats a source that may be running.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ExtensionRequest, Request } from "@etcd-ts/proto";
import { ConfChangeType, type Entry, noBytes } from "@etcd-ts/raft";
import { type Bucket, DiskError } from "../../ports/index.ts";
import { RecordedLog } from "../../ports/testing/index.ts";
import { withLearnerLimit } from "../../state/apply/index.ts";
import { encodeConfigChangeContext } from "../../state/membership/index.ts";
import { writeApplied } from "../../state/mvcc/index.ts";
import { recordAttributes, recordIndexMarker, V2Store } from "../../state/v2/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { Wal } from "../../storage/wal/index.ts";
import type { Member } from "../member.ts";
import { BareHost, baseOptions, text } from "../testing/index.ts";
import { changeEntry, emptyEntry, v2Entry, v3Entry } from "../testing/log-entries.ts";
import { hostWithLog, openFileCount, storageOf, toolPortsOf } from "../testing/stored-files.ts";
import { backUpV2 } from "./back-up-v2.ts";

const to = { ...baseOptions, dataDir: "copy" };
const backUp = (host: BareHost, store = new MemoryBackend()) => {
  const everything = { start: noBytes, limit: 10_000 };
  const peekStore = (wanted: readonly Bucket[]) =>
    wanted.flatMap((bucket) => store.slice(bucket, everything).map((entry) => ({ bucket, ...entry })));
  const scratch = new MemoryBackend();
  return backUpV2(toolPortsOf(host), { from: baseOptions, to, scratch, ignoredKinds: ["quota"], peekStore });
};
const extension = (kind: string) => v3Entry("extension", ExtensionRequest.encode({ kind, payload: noBytes }));
const write = (name: string) => v2Entry("PUT", `/1/${name}`);

/** Backs up the host's member, cuts the power, and starts a member on the backup. */
async function restored(source: BareHost, store?: MemoryBackend): Promise<Member> {
  await backUp(source, store);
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

test("a v2 backup durably has the keys of the snapshot and of all writes after it, even beyond the commit index", async () => {
  const data = treeWith(Request.create({ method: "PUT", path: "/1/a" }));
  const entries = [write("a"), emptyEntry, write("b"), v3Entry("put"), write("c")];

  const { v2 } = await restored(await hostWithLog(entries, { commit: 4, snapshot: { index: 1, data } }));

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

test("a v2 backup judges a second learner by the limit in its entry", async () => {
  for (const limit of [1, 2]) {
    const additions = [1n, 2n, 3n].map((id) => withLearnerLimit(addition(id, { isLearner: id > 1n }), limit));

    const { v2 } = await restored(await hostWithLog([...additions, write("a")]));

    assert.equal(v2.peek("/1/a")?.modifiedIndex, 2 + limit);
  }
});

test("a v2 backup fails if a write follows a second learner whose verdict is recorded nowhere", async () => {
  const additions = [1n, 2n, 3n].map((id) => addition(id, { isLearner: id > 1n }));

  assert.equal(await backUp(await hostWithLog([write("a"), ...additions])), 4);
  await assert.rejects(backUp(await hostWithLog([...additions, write("a")])), /entry 3 adds a further learner/);
});

test("a v2 backup takes the keys from the store, so it needs neither a snapshot file's nor a replica's entries", async () => {
  const store = new MemoryBackend();
  V2Store.open({ backend: store }).apply(Request.create({ method: "PUT", path: "/1/a" }));
  writeApplied(store, { index: 2, term: 1 });
  await store.commit();
  const hostWith = (...tail: Entry[]) =>
    hostWithLog([emptyEntry, extension("replica"), ...tail], { snapshot: { index: 1, data: noBytes } });
  const keyCountOf = async (host: BareHost) => (await restored(host, store)).v2.peek("/1")?.nodes?.length;

  assert.equal(await keyCountOf(await hostWith(write("b"))), 2);
  assert.equal(await keyCountOf(await hostWith(extension("replica"))), 1);
  await assert.rejects(backUp(await hostWith(extension("replica"), write("b")), store), /"replica" entries/);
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
  for (const [host, message] of [
    [await hostWithLog([write("a")], { snapshot: { index: 1, data: noBytes } }), /snapshot file omits the v2 keys/],
    [await hostWithLog([extension("quota"), extension("replica")]), /the WAL has "replica" entries/],
  ] as const) {
    await assert.rejects(backUp(host), message);
    assert.equal(await host.disk.stat("copy"), undefined);
  }
});

test("a v2 backup skips a damaged snapshot file, and leaves it in place", async () => {
  const damaged = "m1.etcd/member/snap/0000000000000001-0000000000000009.snap";

  for (const source of ["stopped", "running", "Go etcd"]) {
    const host = await hostWithLog([write("a")]);
    if (source === "running") await storageOf(host);
    if (source === "Go etcd") await host.disk.remove("m1.etcd/LOCK");
    host.disk.place(damaged, text("damaged"));

    assert.equal(await backUp(host), 1);

    assert.notEqual(await host.disk.stat(damaged), undefined, source);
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
