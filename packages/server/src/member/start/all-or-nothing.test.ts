/**
 * Restore, v2 backup, import and export are interrupted at every file operation: by a kill, by a power cut that loses
 * unsynced writes, and by an I/O error (a v2 backup only by a power cut).
 * Afterwards the old state or the new one is intact, and running the operation again completes it.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { BoltFile } from "@etcd-ts/bbolt";
import { LeaseGrantRequest, Request } from "@etcd-ts/proto";
import { diskErrorCodes } from "../../ports/index.ts";
import {
  type DiskOperation,
  FakeDisk,
  PowerCutError,
  RecordedMetrics,
  SeededRandom,
} from "../../ports/testing/index.ts";
import { isFailure } from "../../state/mvcc/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { readDatabase } from "../../storage/bolt/index.ts";
import type { Member } from "../member.ts";
import type { MemberOptions } from "../member-options.ts";
import { backUpV2 } from "../offline/back-up-v2.ts";
import { exportStore } from "../offline/export-store.ts";
import { restoreMember } from "../offline/restore-member.ts";
import { BareHost, baseOptions, put, StoreVersions } from "../testing/index.ts";

const versions = new StoreVersions();
const { dataDir } = baseOptions;
const store = `${dataDir}/member/store`;
const snap = `${dataDir}/member/snap`;
/**
 * The options of every member in this file. The version is 3.4, because an export keeps v2 keys only for releases up to
 * 3.5.
 */
const settings = {
  version: "3.4.23",
  snapshotCount: 5,
  snapshotCatchupEntries: 1,
  walTuning: { segmentSizeBytes: 8192 },
};

function hostOn(disk: FakeDisk, storePath = store): BareHost {
  const host = new BareHost();
  host.disk = disk;
  host.openBackend = () => versions.open(host.disk, storePath);
  return host;
}

const emptyDisk = () => new FakeDisk({ random: new SeededRandom(1) });
/** Returns a copy of a fake disk with all its writes, and powers off the original. */
const copyOf = (disk: FakeDisk) => disk.cutPower({ survival: "all", fault: () => undefined });
const portsOf = ({ clock, disk, log, random, openBackend }: BareHost) => ({
  clock,
  disk,
  log,
  random,
  openBackend,
  metrics: new RecordedMetrics(),
  extensions: [],
});

async function stateOf({ store: keys, lessor, v2 }: Member) {
  const hashed = await keys.hashKv(0);
  assert.ok(!isFailure(hashed));
  const tree = v2.read({ path: "/1", recursive: true, sorted: true, nowMs: 0 }).event?.node.nodes ?? [];
  const v3 = { hash: hashed.hash, revision: keys.currentRevision, leases: lessor.leases() };
  return { v3, v2: tree.map(({ key, value }) => [key, value]) };
}

/**
 * Starts a member on a copy of the disk; returns its state and the disk, or the error message if the start is refused.
 */
async function startedOn(disk: FakeDisk, options: Partial<MemberOptions> = {}) {
  const host = hostOn(copyOf(disk), `${options.dataDir ?? dataDir}/member/store`);
  try {
    return { state: await stateOf(await host.start({ ...settings, ...options })), disk: host.disk };
  } catch (error) {
    return { refusal: (error as Error).message };
  }
}

/** Returns the disk of a stopped member with keys of both APIs, a lease and a log that begins at a snapshot. */
async function stoppedMember() {
  const host = hostOn(emptyDisk());
  const member = await host.start(settings);
  await host.done((done) => void member.published().then(() => done()));
  await host.done((done) => member.propose("leaseGrant", LeaseGrantRequest.encode({ id: 7n, ttl: 600 }), done));
  for (let at = 0; at < 6; at++) {
    await put(host, member, `k${at}`);
    await host.done((done) => member.proposeV2(Request.create({ method: "PUT", path: `/1/k${at}`, val: "v" }), done));
  }
  const state = await stateOf(member);
  await member.stop();
  return { disk: host.disk, state };
}

function runExport(host: BareHost): Promise<unknown> {
  const options = { dataDir, walDir: undefined, dropsV2: false };
  return exportStore(portsOf(host), { options, backend: host.openBackend() });
}

/** Returns a copy of the disk without the etcd-ts store, so that only the files that Go etcd reads remain. */
async function withoutStore(disk: FakeDisk): Promise<FakeDisk> {
  const copy = copyOf(disk);
  await copy.remove(store);
  return copyOf(copy);
}

async function goMember() {
  const { disk, state } = await stoppedMember();
  const host = hostOn(copyOf(disk));
  await runExport(host);
  return { disk: await withoutStore(host.disk), state };
}

/**
 * The ways to interrupt an operation. A partial power cut keeps a random part of the unsynced writes; a plain power cut
 * keeps none.
 */
const interruptions = ["a kill", "a power cut", "a partial power cut", "an I/O error"] as const;

interface Outcome {
  readonly disk: FakeDisk;
  /** How the operation ended. "failed" means that it reported the I/O error. */
  readonly end: "crashed" | "failed" | "done";
}

/**
 * Calls `run` repeatedly, interrupted at its first file operation, then at its second, and so on. Yields each resulting
 * disk.
 */
async function* interrupted(
  before: FakeDisk,
  { by, run }: { by: (typeof interruptions)[number]; run(host: BareHost): Promise<unknown> },
): AsyncGenerator<Outcome> {
  for (let at = 1, isReached = true; isReached; at++) {
    assert.ok(at < 1000, "the operation ends");
    // Inject no fault into a WAL append. Such a failure stops the member, and the WAL's own tests cover it.
    const fault = ({ kind, path }: DiskOperation) =>
      disk.operationCount === at && !(path.endsWith(".wal") && ["write", "datasync"].includes(kind))
        ? diskErrorCodes.io
        : undefined;
    const disk: FakeDisk = before.cutPower({ survival: "all", fault, random: new SeededRandom(at) });
    if (by !== "an I/O error") disk.cutPowerAt(at);
    const running = run(hostOn(disk)).then(
      () => "done" as const,
      (error) => {
        if (error instanceof PowerCutError) return "crashed" as const;
        assert.match(String(error), /EIO/);
        return "failed" as const;
      },
    );
    const end = await Promise.race([running, disk.whenOff.then(() => "crashed" as const)]);
    isReached = disk.operationCount >= at;
    assert.ok(isReached || (end === "done" && at > 10));
    // Skip a crash at an open, lock or close. These do not change the disk, so the crash at the next operation covers
    // the same state.
    if (end === "crashed" && /^(open|lock|close) .*\n$/.test(disk.trace().split(/^/m).at(-1)!)) continue;
    const survival = ({ "a power cut": "none", "a partial power cut": "mixed" } as const)[by as never];
    yield { disk: disk.cutPower({ survival: survival ?? "all", fault: () => undefined }), end };
  }
}

/** Returns the files below a directory. */
async function filesIn(disk: FakeDisk, path: string): Promise<string[]> {
  const found = await disk.stat(path);
  if (found?.kind !== "directory") return found === undefined ? [] : [path];
  return (await Promise.all((await disk.readdir(path)).map((name) => filesIn(disk, `${path}/${name}`)))).flat();
}

interface Layout {
  readonly title: string;
  readonly walDir: string | undefined;
  /** Paths of the files that exist before the restore, such as those in a volume's lost+found. */
  readonly volumes: readonly string[];
  readonly ends: readonly (typeof interruptions)[number][];
}

const layouts: readonly Layout[] = [
  { title: "a new directory", walDir: undefined, volumes: [], ends: ["a partial power cut", "an I/O error"] },
  { title: "a new directory with --wal-dir", walDir: "fast/wal", volumes: [], ends: ["a power cut"] },
  {
    title: "two volumes",
    walDir: "fast",
    volumes: [`${dataDir}/lost+found/#1`, "fast/lost+found/#1"],
    ends: ["a kill", "a partial power cut"],
  },
];

for (const { title, walDir, volumes, ends } of layouts) {
  for (const by of ends) {
    test(`a restore into ${title} that is interrupted by ${by} never leaves a member with partial data, and can be rerun`, async () => {
      const source = await goMember();
      const file = await BoltFile.open(await source.disk.open(`${snap}/db`, "read"));
      const options = { ...baseOptions, walDir, revisionBump: 0 };
      const run = (host: BareHost) => restoreMember(portsOf(host), options, readDatabase(file, []));
      const before = emptyDisk();
      for (const path of volumes) before.place(path, Uint8Array.of(1));
      let refusals = 0;
      for await (const { disk, end } of interrupted(before, { by, run })) {
        const { state, refusal } = await startedOn(disk, { walDir });
        if (state !== undefined && state.v3.revision > 1) assert.deepEqual(state.v3, source.state.v3);
        else {
          assert.notEqual(end, "done");
          // Only a disk without any trace of the restore may start a new cluster.
          if (refusal === undefined) assert.deepEqual((await filesIn(copyOf(disk), ".")).length, volumes.length);
          else assert.match(refusal, /the restore into data-dir "m1.etcd" has not finished/, `refusal ${++refusals}`);
          const again = hostOn(copyOf(disk));
          await run(again);
          assert.deepEqual(
            (await startedOn(again.disk.cutPower({ survival: "none" }), { walDir })).state?.v3,
            source.state.v3,
          );
          for (const path of volumes) assert.ok(await copyOf(again.disk).stat(path), `${path} is kept`);
        }
      }
      assert.ok(refusals > 0);
    });
  }
}

for (const by of ["a partial power cut"] as const) {
  test(`a v2 backup that is interrupted by ${by} never leaves a copy that starts with keys missing, and can be run again`, async () => {
    const source = await stoppedMember();
    const [from, to] = [dataDir, "copy"].map((dir) => ({ dataDir: dir, walDir: undefined }));
    const run = (host: BareHost) => backUpV2(portsOf(host), { from: from!, to: to!, scratch: new MemoryBackend() });
    const forced = { dataDir: "copy", forceNewCluster: true };
    for await (const { disk, end } of interrupted(source.disk, { by, run })) {
      const isUntouched = (await filesIn(copyOf(disk), "copy")).length === 0;
      const { state, refusal = "" } = isUntouched ? {} : await startedOn(disk, forced);
      if (state !== undefined) assert.deepEqual(state.v2, source.state.v2);
      else {
        assert.notEqual(end, "done");
        if (!isUntouched) assert.match(refusal, /has not finished/);
        const again = hostOn(copyOf(disk));
        await run(again);
        assert.deepEqual((await startedOn(again.disk, forced)).state?.v2, source.state.v2);
      }
    }
  });
}

for (const by of interruptions) {
  test(`an import that is interrupted by ${by} is completed by the next start, which removes Go etcd's database file`, async () => {
    const source = await goMember();
    const before = copyOf(source.disk);
    for (const name of ["0000000000000003.snap.db", "db.tmp.123"]) before.place(`${snap}/${name}`, Uint8Array.of(1));
    const run = async (host: BareHost) => void (await host.begin(settings));
    for await (const { disk } of interrupted(before, { by, run })) {
      const started = await startedOn(disk);
      assert.deepEqual(started.state ?? started.refusal, source.state);
      assert.deepEqual(
        (await started.disk!.readdir(snap)).filter((name) => name.includes("db")),
        [],
      );
    }
  });

  test(`an export that is interrupted by ${by} keeps the member intact, and leaves either a complete database for Go etcd or none`, async () => {
    const source = await stoppedMember();
    for await (const { disk, end } of interrupted(source.disk, { by, run: runExport })) {
      assert.deepEqual((await startedOn(disk)).state, source.state);
      const { state, refusal } = await startedOn(await withoutStore(disk));
      if (refusal === undefined || end === "done") assert.deepEqual(state, source.state);
      else assert.equal(await copyOf(disk).stat(`${snap}/db`), undefined);
      const again = hostOn(copyOf(disk));
      await runExport(again);
      assert.deepEqual((await startedOn(await withoutStore(again.disk))).state, source.state);
    }
  });
}
