// Tests what a v2 backup copies from a hand-built log, and how it treats a source that may be running.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ConfChangeType, noBytes } from "@etcd-ts/raft";
import { DiskError } from "../../ports/index.ts";
import { Wal } from "../../storage/wal/index.ts";
import { type BareHost, baseOptions, text } from "../testing/index.ts";
import { changeEntry, emptyEntry, v2Entry, v3Entry } from "../testing/log-entries.ts";
import { hostWithLog, openFileCount, storageOf, toolPortsOf } from "../testing/stored-files.ts";
import { backUpV2 } from "./back-up-v2.ts";
import { openDatabase } from "./import-database.ts";
import { openStorage } from "./open-storage.ts";

const to = { ...baseOptions, dataDir: "copy" };
const backUp = (host: BareHost) => backUpV2(toolPortsOf(host), { from: baseOptions, to });
const write = (name: string) => v2Entry("PUT", `/1/${name}`);

test("a v2 backup durably has the snapshot and the committed v2 writes after it, without gaps", async () => {
  const removal = changeEntry({ type: ConfChangeType.removeNode, nodeId: 2n, context: noBytes });
  const entries = [write("a"), write("b"), emptyEntry, write("c"), removal, v3Entry("put"), write("d"), write("e")];
  const host = await hostWithLog(entries, { commit: 7, snapshot: { index: 2, data: text("tree") } });

  assert.equal(await backUp(host), 4);

  host.disk = host.disk.cutPower({ survival: "none" });
  const { raftLog, snapshot, snapshots } = await openStorage(toolPortsOf(host), to, () => assert.fail("no WAL"));
  const copied = raftLog.entries(3, raftLog.lastIndex() + 1, Infinity);
  assert.ok(typeof copied !== "string");
  assert.deepEqual(
    copied.map(({ data }) => [...data]),
    ["c", "d"].map((name) => [...write(name).data]),
  );
  assert.deepEqual({ ...raftLog.initialState().hardState }, { term: 1, vote: 1n, commit: 4 });
  assert.equal(new TextDecoder().decode(await snapshots.readData(snapshot!)), "tree");
  assert.equal((await openDatabase(host.disk, "copy/member/snap/db"))?.appliedIndex, 4);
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
