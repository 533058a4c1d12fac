/**
 * Injects faults into the WAL and snapshot files of a whole member that runs on `NodeDisk`. After every fault, each
 * acknowledged write must be readable, or the member must fail with an error that names the file and the repair. The
 * store is in memory and lags behind the WAL, so that it cannot mask lost entries. `WAL_FAULTS=all` damages every byte
 * instead of a sample.
 */
import assert from "node:assert/strict";
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { after, before, test } from "node:test";
import { KeyValue, PutRequest, RangeRequest } from "@etcd-ts/proto";
import { startMember } from "../../features/index.ts";
import { ended } from "../../lib/ended.ts";
import { waitMs } from "../../lib/wait.ts";
import type { Member, MemberOptions } from "../../member/index.ts";
import { baseOptions, text } from "../../member/testing/index.ts";
import { silentLogger } from "../../ports/index.ts";
import { LonelyNetwork, RecordedMetrics, SeededRandom } from "../../ports/testing/index.ts";
import { isFailure } from "../../state/mvcc/index.ts";
import { MemoryBackend, MemoryDisk } from "../../storage/backend/testing/index.ts";
import { NodeClock, NodeDisk } from "../index.ts";
import { FaultyFiles } from "../testing/faulty-files.ts";

const isExhaustive = process.env["WAL_FAULTS"] === "all";
const root = mkdtempSync(join(tmpdir(), "etcd-wal-faults-"));
let files: FaultyFiles;
let directories = 0;
/**
 * A logger that throws on the locked-directory warning. Startup waits for the lock forever, so a leaked lock would hang
 * the test.
 */
const log = {
  ...silentLogger,
  warn: (message: string) => assert.doesNotMatch(message, /^waiting for another process/),
};

before(async () => {
  files = await FaultyFiles.install(root);
});
after(() => {
  files.restore();
  rmSync(root, { recursive: true, force: true });
});

/** The test member's data directory and store, which survive a restart, and the keys of its acknowledged writes. */
interface Host {
  readonly dataDir: string;
  readonly store: MemoryDisk;
  readonly acknowledged: string[];
}

function newHost(from?: Host): Host {
  const dataDir = join(root, `${++directories}`);
  return { dataDir, store: from?.store.copy() ?? new MemoryDisk(), acknowledged: [...(from?.acknowledged ?? [])] };
}

function afterPowerCut(host: Host, random?: SeededRandom): Host {
  const left = newHost(host);
  files.copyAfterPowerCut(host.dataDir, { to: left.dataDir, random });
  return left;
}

/** Returns the value to write for a key. Even keys get whole sectors of zeros, which look like a torn WAL record. */
function valueFor(key: string): Uint8Array<ArrayBuffer> {
  return Number(key) % 2 === 0 ? new Uint8Array(1100) : text(key.repeat(100));
}

interface Run {
  readonly puts: number;
  readonly options?: Partial<MemberOptions>;
  /** Called before the member is stopped. */
  readonly atEnd?: () => void;
}

/**
 * Starts the member, checks its data, writes, and stops it as `main.ts` does; returns the error that it would exit
 * with.
 */
async function run(host: Host, { puts, options, atEnd }: Run): Promise<Error | undefined> {
  const ports = {
    clock: new NodeClock(),
    disk: new NodeDisk(),
    random: new SeededRandom(1),
    log,
    metrics: new RecordedMetrics(),
    peerClient: new LonelyNetwork(),
    openNetwork: () => new LonelyNetwork(),
    openBackend: () => new MemoryBackend({ disk: host.store }),
  };
  const small = { snapshotCount: 4, maxWals: 1, maxSnapshots: 2, walTuning: { segmentSizeBytes: 3072 } };
  const settings = { ...baseOptions, ...small, dataDir: host.dataDir, ...options };
  const member = await startMember(ports, settings, { onFatal() {}, onRemoved() {} }).catch((error: Error) => error);
  if (member instanceof Error) return member;
  try {
    await use(member, { host, puts });
    atEnd?.();
  } catch (error) {
    if (member.failure === undefined) throw error;
  } finally {
    await member.stop();
  }
  return member.failure;
}

async function use(member: Member, { host, puts }: { host: Host; puts: number }): Promise<void> {
  while (!member.isLeader && member.failure === undefined) await waitMs(new NodeClock(), 1);
  await ended((done) => member.linearizableRead(done));
  for (const key of host.acknowledged) assert.deepEqual(storedValue(member, key), valueFor(key), `key ${key} is lost`);
  for (let i = 0; i < puts; i++) {
    const key = `${host.acknowledged.length}`;
    const request = PutRequest.encode(PutRequest.create({ key: text(key), value: valueFor(key) }));
    await ended((done) => member.propose("put", request, (error) => done(error)));
    host.acknowledged.push(key);
  }
}

function storedValue({ store }: Member, key: string): Uint8Array | undefined {
  const result = store.range(RangeRequest.create({ key: text(key) }));
  assert.ok(!isFailure(result));
  return result.kvs[0] && Uint8Array.from(KeyValue.decode(result.kvs[0]).value);
}

for (const [code, repair] of [
  ["EIO", /Check the disk/],
  ["ENOSPC", /Free disk space/],
] as const) {
  test(`${code} from any one write or fsync loses no acknowledged write, even if a restart and a power cut follow`, async () => {
    const failed = new Set<string>();
    for (let target = 1; ; target++) {
      const host = newHost();
      let count = 0;
      let operation = "";
      files.hook = (each) => {
        // Fail only operations on WAL and snapshot files, and not those on the lock file or the data directory itself.
        if (!/\/member\/(wal|snap)/.test(each) || ++count !== target) return undefined;
        operation = each;
        return code;
      };
      const error = (await run(host, { puts: 6 })) ?? (await run(host, { puts: 1 }));
      files.hook = () => undefined;
      if (operation === "") break;
      if (error !== undefined) {
        failed.add(operation.replace(/ .*\/member\/(wal|snap).*/, " $1"));
        assert.ok(error.message.includes(`${host.dataDir}/member/`), `${operation}: ${error.message}`);
        assert.match(error.message, repair, operation);
      }
      let left = host;
      const atEnd = () => {
        left = afterPowerCut(host);
      };
      assert.equal(await run(host, { puts: 2, options: { snapshotCount: 1000 }, atEnd }), undefined, operation);
      assert.equal(await run(left, { puts: 0 }), undefined, operation);
    }
    for (const kind of ["write wal", "sync wal", "rename wal"]) assert.ok(failed.has(kind), `no ${kind} has failed`);
  });
}

test("a power cut before any write or fsync loses no acknowledged write, even if random unsynced sectors survive", async () => {
  const host = newHost();
  const random = new SeededRandom(3);
  const cuts: [string, Host][] = [];
  files.hook = (operation) => {
    cuts.push([operation, afterPowerCut(host, cuts.length % 3 === 0 ? undefined : random)]);
    return undefined;
  };
  assert.equal(await run(host, { puts: 12 }), undefined);
  files.hook = () => undefined;
  assert.ok(cuts.length > 50, `${cuts.length} operations`);
  for (const [operation, left] of cuts) assert.equal(await run(left, { puts: 1 }), undefined, operation);
});

/**
 * Returns a stopped member and the names of its WAL and snapshot files. Its store lacks the last writes, as after a
 * crash.
 */
async function writtenHost(): Promise<{ host: Host; names: string[] }> {
  const written = newHost();
  const namesIn = (dir: string) => readdirSync(join(written.dataDir, dir)).map((name) => `${dir}/${name}`);
  // Write until the first WAL segment is purged, because only then is the snapshot file needed. The timing depends on
  // the disk.
  do assert.equal(await run(written, { puts: 12, options: { maxSnapshots: 1 } }), undefined);
  while (namesIn("member/wal").some((name) => name.startsWith("member/wal/0000000000000000-")));
  const store = written.store.copy();
  assert.equal(await run(written, { puts: 7, options: { snapshotCount: 1000 } }), undefined);
  return { host: { ...written, store }, names: [...namesIn("member/wal"), ...namesIn("member/snap")] };
}

/** A function that yields corrupted versions of a file, where undefined stands for a deleted file. */
type Damage = (bytes: Buffer, random: SeededRandom) => Iterable<Buffer | undefined>;

function* positions(bytes: Buffer, { random, count }: { random: SeededRandom; count: number }): Iterable<number> {
  const usedBytes = bytes.findLastIndex((byte) => byte !== 0) + 1;
  const step = isExhaustive ? 1 : Math.ceil(usedBytes / count);
  for (let at = 0; at < usedBytes; at += step) yield Math.min(usedBytes - 1, at + random.below(step));
}

const damages: Record<string, Damage> = {
  *"a flipped bit"(bytes, random) {
    for (const at of positions(bytes, { random, count: 20 })) {
      const flipped = Buffer.from(bytes);
      flipped[at]! ^= 1 << random.below(8);
      yield flipped;
    }
  },
  *"a truncation"(bytes, random) {
    for (const at of [0, ...positions(bytes, { random, count: 8 })]) yield bytes.subarray(0, at);
  },
  *"a zeroed sector"(bytes) {
    for (let at = 0; at < bytes.length; at += 512)
      yield Buffer.from(bytes).fill(0, at, Math.min(at + 512, bytes.length));
  },
  "the loss": () => [undefined],
};

for (const [what, damage] of Object.entries(damages)) {
  test(`${what} of any WAL or snapshot file is harmless, or fails with an error that names the path and the repair`, async () => {
    const { host, names } = await writtenHost();
    const random = new SeededRandom(5);
    const refused = new Set<string>();
    for (const name of names) {
      for (const bytes of damage(readFileSync(join(host.dataDir, name)), random)) {
        const copy = newHost(host);
        const path = join(copy.dataDir, name);
        cpSync(host.dataDir, copy.dataDir, { recursive: true });
        if (bytes === undefined) rmSync(path);
        else writeFileSync(path, bytes);
        const error = await run(copy, { puts: 0, options: { snapshotCount: 1000 } });
        rmSync(copy.dataDir, { recursive: true });
        if (error === undefined) continue;
        refused.add(name.slice(name.lastIndexOf(".")));
        // A segment that is missing, or truncated between two records, is detected through the adjacent segments, so
        // the error names only the directory.
        const named = name.endsWith(".snap") || what === "a flipped bit" ? path : dirname(path);
        assert.ok(error.message.includes(named), `${name}: ${error.message}`);
        assert.match(error.message, /etcdctl member remove.*etcdutl snapshot restore/);
      }
    }
    assert.deepEqual([...refused].sort(), [".snap", ".wal"]);
  });
}

test("--force-new-cluster starts on a truncated log, and the member restarts without the flag afterwards", async () => {
  const { host, names } = await writtenHost();
  const path = join(host.dataDir, names.findLast((name) => name.endsWith(".wal"))!);
  writeFileSync(path, readFileSync(path).subarray(0, 100));
  assert.match(String(await run(host, { puts: 0 })), /expected synced records up to offset/);
  // Expect only the first 12 writes: they are in the store, whereas later ones may be lost with the truncated segment.
  host.acknowledged.length = 12;
  assert.equal(await run(host, { puts: 1, options: { forceNewCluster: true } }), undefined);
  assert.equal(await run(host, { puts: 1 }), undefined);
});
