import assert from "node:assert/strict";
import { test } from "node:test";
import { raftpb, snappb, type walpb } from "@etcd-ts/proto";
import type { DiskOperation } from "../../ports/testing/index.ts";
import { updateCrc32c } from "./crc32c.ts";
import { SnapshotFiles } from "./snapshot-files.ts";
import { type WalFakes, walFakes } from "./testing/wal-fixture.ts";

const dir = "member/snap";
const confState = { voters: [1n, 2n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };

function snapshotOf(index: number, term = 1): raftpb.Snapshot {
  return { data: Uint8Array.of(1, 2, index), metadata: { confState, index, term } };
}

/** Returns the snapshot without its data, as `loadNewest` does. */
function withoutData(snapshot: raftpb.Snapshot): raftpb.Snapshot {
  return { ...snapshot, data: new Uint8Array(0) };
}

async function* piecesOf(...pieces: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* pieces;
}

function known(...snapshots: raftpb.Snapshot[]): walpb.Snapshot[] {
  return snapshots.map(({ metadata: { index, term } }) => ({ index, term, confState }));
}

async function setUp(
  fault?: (operation: DiskOperation) => "EIO" | undefined,
): Promise<WalFakes & { files: SnapshotFiles }> {
  const fakes = walFakes(() => (fault === undefined ? {} : { fault }));
  await fakes.disk.mkdir(dir);
  await fakes.disk.syncDirectory("member");
  return { ...fakes, files: new SnapshotFiles(fakes, { dir }) };
}

test("a saved snapshot survives a power cut", async () => {
  const { disk, files, ...rest } = await setUp();
  await files.save(snapshotOf(5));
  const after = disk.cutPower({ survival: "none" });
  assert.deepEqual(await after.readdir(dir), ["0000000000000001-0000000000000005.snap"]);
  const found = await new SnapshotFiles({ ...rest, disk: after }, { dir }).loadNewest(known(snapshotOf(5)));
  assert.deepEqual(found, withoutData(snapshotOf(5)));
  assert.deepEqual(
    await new SnapshotFiles({ ...rest, disk: after }, { dir }).readData(snapshotOf(5)),
    snapshotOf(5).data,
  );
});

test("a power cut at any operation of save() leaves the old snapshot or the new one", async () => {
  for (let operation = 1; operation <= 6; operation++) {
    const { disk, files, ...rest } = await setUp();
    await files.save(snapshotOf(5));
    disk.cutPowerAt(disk.operationCount + operation);
    await Promise.race([files.save(snapshotOf(9)), disk.whenOff]);
    const after = new SnapshotFiles({ ...rest, disk: disk.cutPower() }, { dir });
    const found = await after.loadNewest(known(snapshotOf(5), snapshotOf(9)));
    assert.ok(found?.metadata.index === 5 || found?.metadata.index === 9);
  }
});

test("loadNewest() loads the newest snapshot that the WAL records", async () => {
  const { files } = await setUp();
  for (const snapshot of [snapshotOf(5), snapshotOf(9), snapshotOf(7, 2)]) await files.save(snapshot);
  assert.deepEqual(await files.loadNewest(known(snapshotOf(5), snapshotOf(9))), withoutData(snapshotOf(9)));
  assert.deepEqual(
    await files.loadNewest(known(snapshotOf(5), snapshotOf(9), snapshotOf(7, 2))),
    withoutData(snapshotOf(7, 2)),
  );
  assert.equal(await files.loadNewest([]), undefined);
});

test("loadNewest() renames a corrupt snapshot file to .broken, and loads the previous snapshot", async () => {
  const { disk, files } = await setUp();
  await files.save(snapshotOf(5));
  await files.save(snapshotOf(9));
  const name = "0000000000000001-0000000000000009.snap";
  disk.flip(`${dir}/${name}`, { position: 12, mask: 4 });
  assert.deepEqual(await files.loadNewest(known(snapshotOf(5), snapshotOf(9))), withoutData(snapshotOf(5)));
  assert.deepEqual(await disk.readdir(dir), ["0000000000000001-0000000000000005.snap", `${name}.broken`]);
});

test("a snapshot file with any flipped bit is rejected, unless it is one of three unused bits (etcd-io/etcd#14102)", async () => {
  const { disk, files } = await setUp();
  await files.save(snapshotOf(9));
  const path = `${dir}/0000000000000001-0000000000000009.snap`;
  const bytes = disk.contents(path);
  for (let bit = 0; bit < bytes.byteLength * 8; bit++) {
    const damaged = bytes.slice();
    damaged[bit >>> 3]! ^= 1 << (bit & 7);
    disk.place(path, damaged);
    // The checksum's varint has three unused bits, which the decoder ignores.
    const expected = bit >= 44 && bit < 47 ? withoutData(snapshotOf(9)) : undefined;
    assert.deepEqual(await files.loadNewest(known(snapshotOf(9))), expected, `bit ${bit}`);
  }
});

test("loadNewest() renames an empty snapshot file to .broken, removes temporary files, and leaves other files alone", async () => {
  const { disk, files } = await setUp();
  disk.place(`${dir}/0000000000000001-0000000000000009.snap`, new Uint8Array(0));
  disk.place(`${dir}/0000000000000001-000000000000000a.snap.tmp`, Uint8Array.of(1));
  disk.place(`${dir}/db`, Uint8Array.of(1));
  assert.equal(await files.loadNewest(known(snapshotOf(9))), undefined);
  assert.deepEqual(await disk.readdir(dir), ["0000000000000001-0000000000000009.snap.broken", "db"]);
});

test("save() rejects and leaves no file behind if the sync fails", async () => {
  const { disk, files } = await setUp(({ kind }) => (kind === "sync" ? "EIO" : undefined));
  await assert.rejects(files.save(snapshotOf(5)), { code: "EIO" });
  assert.deepEqual(await disk.readdir(dir), []);
});

test("prune() keeps the newest files only", async () => {
  const { disk, files } = await setUp();
  for (const index of [5, 6, 7, 8]) await files.save(snapshotOf(index));
  await files.prune(2);
  assert.deepEqual(await disk.readdir(dir), [
    "0000000000000001-0000000000000007.snap",
    "0000000000000001-0000000000000008.snap",
  ]);
});

const tree = [new Uint8Array(300).fill(1), new Uint8Array(0), new Uint8Array(70_000).fill(2)];

test("saveStream() writes a valid snapshot file whose data is the concatenated pieces", async () => {
  const { disk, files } = await setUp();
  await files.saveStream(snapshotOf(9).metadata, piecesOf(...tree));
  const snapshot = await files.loadNewest(known(snapshotOf(9)));
  assert.deepEqual(snapshot, withoutData(snapshotOf(9)));
  const data = Uint8Array.from(tree.flatMap((piece) => [...piece]));
  assert.deepEqual(await files.readData(snapshot!), data);
  // Decode the file as any other reader of this format would.
  const outer = snappb.Snapshot.decode(disk.contents(`${dir}/0000000000000001-0000000000000009.snap`));
  assert.equal(updateCrc32c(0, outer.data, 0, outer.data.length), outer.crc);
  assert.deepEqual(raftpb.Snapshot.decode(outer.data), { ...snapshotOf(9), data });
});

test("loadNewest() rejects a file from saveStream() if any one bit is flipped, except for three unused bits", async () => {
  const { disk, files } = await setUp();
  const path = `${dir}/0000000000000001-0000000000000009.snap`;
  await files.saveStream(snapshotOf(9).metadata, piecesOf(Uint8Array.of(1, 2, 3)));
  const bytes = disk.contents(path);
  for (let bit = 0; bit < bytes.byteLength * 8; bit++) {
    const damaged = bytes.slice();
    damaged[bit >>> 3]! ^= 1 << (bit & 7);
    disk.place(path, damaged);
    const expected = bit >= 44 && bit < 47 ? withoutData(snapshotOf(9)) : undefined;
    assert.deepEqual(await files.loadNewest(known(snapshotOf(9))), expected, `bit ${bit}`);
  }
});

test("saveStream() rejects and leaves no file behind if its data stream throws", async () => {
  const { disk, files } = await setUp();
  async function* failing(): AsyncGenerator<Uint8Array> {
    yield new Uint8Array(10);
    throw new Error("given up");
  }
  await assert.rejects(files.saveStream(snapshotOf(9).metadata, failing()), /given up/);
  assert.deepEqual(await disk.readdir(dir), []);
});

test("a power cut at any operation of saveStream() leaves the old snapshot or the new one", async () => {
  for (let operation = 1, isSaved = false; !isSaved; operation++) {
    const { disk, files, ...rest } = await setUp();
    await files.save(snapshotOf(5));
    disk.cutPowerAt(disk.operationCount + operation);
    const saving = files.saveStream(snapshotOf(9).metadata, piecesOf(...tree));
    isSaved = await Promise.race([saving.then(() => true), disk.whenOff.then(() => false)]);
    const after = new SnapshotFiles({ ...rest, disk: disk.cutPower() }, { dir });
    const found = await after.loadNewest(known(snapshotOf(5), snapshotOf(9)));
    assert.ok(found?.metadata.index === 9 || (!isSaved && found?.metadata.index === 5));
  }
});

test("a snapshot file counts as recorded only if both its index and its term match", async () => {
  const { files } = await setUp();
  await files.save(snapshotOf(5));
  assert.equal(await files.loadNewest(known(snapshotOf(5, 2), snapshotOf(6))), undefined);
});

test("pruning is durable and never removes the newest file, and no snapshot is empty", async () => {
  const { disk, files } = await setUp();
  for (const index of [5, 6]) await files.save(snapshotOf(index));
  await assert.rejects(files.save(snapshotOf(0)), /a snapshot covers at least one entry/);
  await assert.rejects(files.prune(0), /the newest snapshot file is always kept/);

  await files.prune(1);
  assert.deepEqual(await disk.cutPower({ survival: "none" }).readdir(dir), ["0000000000000001-0000000000000006.snap"]);
});

test("files whose names only contain that of a snapshot are neither loaded, pruned nor removed", async () => {
  const { disk, files } = await setUp();
  const name = "0000000000000001-0000000000000009.snap";
  const others = [`0${name}`, `${name}.db`, `${name.slice(0, 17)}${name.slice(18)}`, `x${name}.tmp`];
  for (const other of others) disk.place(`${dir}/${other}`, Uint8Array.of(1));

  await files.prune(1);
  assert.equal(await files.loadNewest(), undefined);
  assert.deepEqual(await disk.readdir(dir), others.sort());
});

test("a snapshot that is larger than the buffer for its checksum is read back whole", async () => {
  const { files } = await setUp();
  const data = new Uint8Array(2 ** 20 + 100).fill(3);
  await files.saveStream(snapshotOf(9).metadata, piecesOf(data));

  assert.equal(Buffer.compare(await files.readData(snapshotOf(9)), data), 0);
});
