/**
 * One open LMDB environment: a directory with a data file that has been verified or has just been written.
 *
 * Commits use LMDB's standard protocol: write the pages, fdatasync, then write the meta page synchronously. lmdb's
 * `overlappingSync` option is off, because it publishes a transaction before its fsync and syncs again on close, which
 * corrupts the file if the first fsync has failed.
 */

import { closeSync, openSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import type { Database, DatabaseOptions, RootDatabase, Transaction } from "lmdb";
import { type Bucket, buckets, DiskError, diskErrorCodes, StoreCorruptionError } from "../../ports/index.ts";
import { withRealImmediate } from "../os/real-timers.ts";
import { freeBytesAt } from "../system/free-space.ts";
import { loadAddon } from "../system/load-addon.ts";
import { metaPages } from "./file/index.ts";
import type { KeyLeaves } from "./leaf-packing.ts";
import { databaseNames, decodeManifest, type Manifest, manifestDatabase, manifestKey } from "./manifest.ts";
import { allBuckets, bodyDatabases, pageBytes } from "./record-format.ts";

/**
 * One LMDB database. The type is redeclared because lmdb's own types leave out the options of `getBinaryFast` and
 * `put`.
 */
type Bytes = Omit<Database<Uint8Array, Uint8Array>, "getBinaryFast" | "put"> & {
  put(key: Uint8Array, value: Uint8Array, options?: { readonly append: boolean }): Promise<boolean>;
  getBinaryFast(key: Uint8Array, options?: { readonly transaction?: Transaction }): Uint8Array | undefined;
};
/** The root database; lmdb's types leave out `isOperational`. */
type Root = RootDatabase<Uint8Array, Uint8Array> & { isOperational(): boolean };

/** An open environment with its databases by name. */
export interface Environment {
  readonly root: Root;
  readonly databases: ReadonlyMap<string, Bytes>;
  /**
   * Map from a bucket to a second handle to its main database. Scans use that handle because it does not copy values:
   * see `openLending`.
   */
  readonly lending: ReadonlyMap<string, Database<Uint8Array, Uint8Array>>;
  /** Path of the data file, for error messages. */
  readonly file: string;
  /** The leaves that bucket "key" would have in a defragmented file. Every write updates it. */
  readonly packedLeaves: KeyLeaves;
}

interface TreeStats {
  readonly treeBranchPageCount: number;
  readonly treeLeafPageCount: number;
  readonly overflowPages: number;
}
interface FileStats extends TreeStats {
  readonly lastPageNumber: number;
  readonly free: TreeStats;
}

/** The lmdb library. It is loaded when the first store on disk is opened, so in-memory members never load it. */
let lmdb: typeof import("lmdb") | undefined;
const encodings = { keyEncoding: "binary", encoding: "binary" } as const;
/** Number of file descriptors that LMDB needs: it opens its lock file once and its data file twice. */
const descriptorsNeeded = 3;
/**
 * Maximum number of LMDB read transactions. Each open view can take one, and the callers' limits add up to more than
 * the default 126.
 */
const maxReaders = 1024;
/**
 * Maximum numbers of free list entries that lmdb keeps in memory. It searches them linearly for each page: with its
 * defaults of 50,000 and 75,000, a put took 300 µs instead of 18 µs after a large compaction.
 */
const freeListLimits = { maxFreeSpaceToLoad: 8000, maxFreeSpaceToRetain: 12_000 } as const;
/** Disk space that must stay free in addition to the bytes of a write, for branch pages and for other writers. */
const spareBytes = 16 * 1024 * 1024;

/** Returns the path of the data file in an environment's directory. */
export function dataFileOf(directory: string): string {
  return join(directory, "data.mdb");
}

/** Returns the page counts of a database and of its file. */
export function statsOf(database: Pick<Bytes, "getStats">): FileStats {
  return database.getStats() as FileStats;
}

/** Returns the number of pages of a tree. */
export function pagesOf(stats: TreeStats): number {
  return stats.treeBranchPageCount + stats.treeLeafPageCount + stats.overflowPages;
}

/**
 * Returns the manifest as of a read transaction, by default the latest commit. Throws `StoreCorruptionError` when it is
 * damaged.
 */
export function manifestOf({ databases, file }: Environment, within: { transaction?: Transaction } = {}): Manifest {
  const found = databases.get(manifestDatabase)!.getBinaryFast(manifestKey, within);
  const manifest = decodeManifest(found && new Uint8Array(found.buffer, found.byteOffset, found.length));
  if (manifest === undefined) throw new StoreCorruptionError(file, "checksum mismatch in the manifest");
  return manifest;
}

/** Returns the last key of a bucket as of the latest commit. */
export function lastKeyOf({ databases }: Environment, bucket: Bucket): Uint8Array | undefined {
  const [lastKey] = databases.get(bucket)!.getKeys({ reverse: true, limit: 1 });
  return lastKey && Uint8Array.from(lastKey);
}

/** Returns the size of the pages that are not free. */
export function bytesInUseOf({ root, databases }: Environment): number {
  const stats = statsOf(root);
  let pages = metaPages + pagesOf(stats) + pagesOf(stats.free);
  for (const database of databases.values()) pages += pagesOf(statsOf(database));
  return pages * pageBytes;
}

/** Returns the size of the leaves of bucket "key" that a defragmentation would save, as of the latest commit. */
export function sparseBytesOf({ databases, packedLeaves }: Environment): number {
  const { heads, bodies } = keyLeavesOf(databases);
  const saved = (pages: number, packed: number) => Math.max(0, pages - Math.max(0, packed));
  return Math.floor(saved(heads, packedLeaves.heads) + saved(bodies, packedLeaves.bodies)) * pageBytes;
}

function keyLeavesOf(databases: Environment["databases"]): KeyLeaves {
  const leavesOf = (name: string) => statsOf(databases.get(name)!).treeLeafPageCount;
  return { heads: leavesOf(buckets.key), bodies: leavesOf(bodyDatabases[buckets.key]) };
}

/**
 * Opens an environment whose data file exists; writes nothing to that file. Without `packedLeaves`, the file is taken
 * to have no holes.
 */
export function openEnvironment(directory: string, packedLeaves?: KeyLeaves): Environment {
  const file = dataFileOf(directory);
  assertOpenable(directory);
  lmdb ??= loadAddon("lmdb", () =>
    withRealImmediate(() => createRequire(import.meta.url)("lmdb") as typeof import("lmdb")),
  );
  const options = {
    ...encodings,
    ...freeListLimits,
    noSubdir: false,
    maxDbs: databaseNames.length,
    maxReaders,
    overlappingSync: false,
  };
  const root = lmdb.open<Uint8Array, Uint8Array>(directory, options) as Root;
  const open = (name: string): [string, Bytes] => [name, root.openDB({ ...encodings, name }) as unknown as Bytes];
  // Open all handles now, because opening one later would block the event loop until the commit in flight is synced.
  const opened = root.transactionSync(() => ({
    root,
    file,
    databases: new Map(databaseNames.map(open)),
    lending: new Map(allBuckets.map((bucket) => [bucket, openLending(root, bucket)])),
  }));
  return { ...opened, packedLeaves: packedLeaves ?? keyLeavesOf(opened.databases) };
}

/**
 * Throws the system error (EMFILE, EACCES, EROFS) if LMDB would be unable to open its files. This check comes first
 * because the lmdb library crashes when an open fails.
 */
function assertOpenable(directory: string): void {
  const descriptors: number[] = [];
  try {
    descriptors.push(openSync(join(directory, "lock.mdb"), "a+", 0o600));
    while (descriptors.length < descriptorsNeeded) descriptors.push(openSync(dataFileOf(directory), "r+"));
  } finally {
    for (const descriptor of descriptors) closeSync(descriptor);
  }
}

/** Rejects with ENOSPC unless the file system has at least `bytes` plus `spareBytes` free. */
export async function assertSpace(
  path: string,
  { bytes, operation }: { bytes: number; operation: string },
): Promise<void> {
  if ((await freeBytesAt(path)) >= bytes + spareBytes) return;
  throw new DiskError(diskErrorCodes.noSpace, { operation, path });
}

/**
 * Opens a second, read-only handle for scans. The keys and values that it returns are views of lmdb's buffers, which
 * are valid only until the next entry is read, and cost a fifth as much as copies. Opening the handle takes LMDB's
 * write lock.
 */
function openLending(root: RootDatabase<Uint8Array, Uint8Array>, name: string): Database<Uint8Array, Uint8Array> {
  const keys = new Lender();
  const values = new Lender();
  return root.openDB<Uint8Array, Uint8Array>(name, {
    keyEncoder: {
      readKey: (source: Uint8Array, start: number, end: number) => keys.view(source, start, end - start),
      writeKey: (key: Uint8Array, target: Uint8Array, start: number) => {
        target.set(key, start);
        return start + key.length;
      },
    },
    encoder: {
      encode: () => {
        throw new Error("a read-only handle is written to");
      },
      // `source` is a buffer that is larger than the value, whatever `source.length` says, so take only the first
      // `length` bytes.
      decode: (source: Uint8Array, length: number) => values.view(source, 0, length),
    },
  } as DatabaseOptions);
}

/**
 * Creates views of a buffer. It reuses the previous view if the buffer, offset and length are the same, since
 * neighbouring entries often have the same size.
 */
class Lender {
  #source: Uint8Array | undefined;
  #start = 0;
  #view: Uint8Array = new Uint8Array(0);

  view(source: Uint8Array, start: number, length: number): Uint8Array {
    if (this.#source !== source || this.#start !== start || this.#view.length !== length) {
      this.#source = source;
      this.#start = start;
      this.#view = new Uint8Array(source.buffer, source.byteOffset + start, length);
    }
    return this.#view;
  }
}
