/** Reads etcd's database file, the format of snapshots and of Go etcd's `member/snap/db`. */
import { BoltCorruptionError, BoltFile } from "@etcd-ts/bbolt";
import { DecodeError, encodeText, KeyValue } from "@etcd-ts/proto";
import { crc32c } from "@node-rs/crc32";
import { commandError, type DataFile, type DataFiles } from "../ports/index.ts";
import { fileErrorText, textOf } from "../text/index.ts";

/**
 * Opens a database file, passes it to `use`, and closes it. Throws an ExitError if the file cannot be opened or is
 * corrupt.
 */
export async function readingDatabase<T>(
  files: DataFiles,
  path: string,
  use: (database: BoltFile, file: DataFile) => Promise<T>,
): Promise<T> {
  const file = await files.open(path).catch((error: Error) => {
    throw commandError(fileErrorText(error).replace(/^open /, "stat "));
  });
  try {
    return await use(await BoltFile.open(file), file);
  } catch (error) {
    if (!isDamage(error)) throw error;
    throw commandError(`snapshot file integrity check failed: ${error.message}`);
  } finally {
    await file.close();
  }
}

/** Returns whether an error means that a database file is damaged. */
export function isDamage(error: unknown): error is Error {
  return error instanceof BoltCorruptionError || error instanceof DecodeError;
}

/** A summary of a database file's content. */
export interface DatabaseStatus {
  /** The hash of all bucket names, keys and values in the file. */
  readonly hash: number;
  readonly revision: number;
  readonly totalKey: number;
  readonly totalSize: number;
  /** The storage version of the file; empty before 3.6. */
  readonly version: string;
}

/** Reads and validates a whole file, and returns its summary. */
export async function statusOf(database: BoltFile): Promise<DatabaseStatus> {
  await database.check();
  let hash = 0;
  let revision = 0;
  const live = new Set<string>();
  for await (const buckets of database.root.slices()) {
    for (const bucket of buckets) {
      hash = crc32c(bucket.key, hash);
      const isKeys = textOf(bucket.key) === "key";
      for await (const entries of database.root.open(bucket).slices()) {
        for (const { key, value } of entries) {
          hash = crc32c(value, crc32c(key, hash));
          if (!isKeys) continue;
          const record = revisionOf(key);
          revision = record.main;
          const name = textOf(KeyValue.decode(value).key);
          if (record.isTombstone) live.delete(name);
          else live.add(name);
        }
      }
    }
  }

  const meta = await database.bucket("meta");
  const version = await meta?.get(encodeText("storageVersion"));
  const totalSize = database.pageCount * database.pageSizeBytes;
  return { hash, revision, totalKey: live.size, totalSize, version: version === undefined ? "" : textOf(version) };
}

/** The main revision and the tombstone mark, decoded from a key of the `key` bucket. */
interface RecordRevision {
  readonly main: number;
  readonly isTombstone: boolean;
}

const plainBytes = 17;

function revisionOf(key: Uint8Array): RecordRevision {
  if (key.length !== plainBytes && key.length !== plainBytes + 1) {
    throw commandError(`snapshot file integrity check failed: a revision of ${key.length} bytes`);
  }

  const main = new DataView(key.buffer, key.byteOffset, key.byteLength).getBigUint64(0);
  if (main > Number.MAX_SAFE_INTEGER) {
    const reason = `the file holds revision ${main}, and this release supports revisions up to 2^53 - 1`;
    throw commandError(`${reason}: use the etcdutl of Go's etcd`);
  }

  return { main: Number(main), isTombstone: key.length > plainBytes };
}

/**
 * Validates a file without using a checksum: checks the page structure, and that every record of the `key` bucket
 * decodes.
 */
export async function checkStructure(database: BoltFile): Promise<void> {
  await database.check();
  for await (const entries of (await database.bucket("key"))?.slices() ?? []) {
    for (const { value } of entries) KeyValue.decode(value);
  }
}

/** The hash that HashKV would return, with the hashed revision and the compaction revision. */
export interface KeysHash {
  readonly hash: number;
  readonly hashRevision: number;
  readonly compactRevision: number;
}

/**
 * Hashes the keys up to a revision (0 for the latest), as a running member does. At or below the compaction revision,
 * only the versions that are visible at the hashed revision are included.
 */
export async function hashKeys(database: BoltFile, wanted: number): Promise<KeysHash> {
  const meta = await database.bucket("meta");
  const compactions = await Promise.all(
    ["scheduledCompactRev", "finishedCompactRev"].map((name) => meta?.get(encodeText(name))),
  );
  const compacted = Math.max(0, ...compactions.map((value) => (value === undefined ? 0 : revisionOf(value).main)));
  let last = Math.max(1, compacted);
  for await (const { main } of recordsOf(database)) last = Math.max(last, main);
  if (wanted > last) throw commandError("mvcc: required revision is a future revision");
  if (wanted > 0 && wanted < compacted) {
    throw commandError("mvcc: required revision has been compacted");
  }

  const revision = wanted === 0 ? last : wanted;
  const seen = compacted === 0 ? undefined : await visibleRecords(database, { revision, compacted });
  let hash = crc32c(encodeText("key"));
  for await (const { main, name, key, value } of recordsOf(database)) {
    if (main > revision) break;
    if (main > compacted || seen?.get(name) === textOf(key)) hash = crc32c(value, crc32c(key, hash));
  }

  return { hash, hashRevision: revision, compactRevision: compacted === 0 ? -1 : compacted };
}

interface StoredRecord extends RecordRevision {
  /** The user key that the record belongs to. */
  readonly name: string;
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

async function* recordsOf(database: BoltFile): AsyncGenerator<StoredRecord> {
  const bucket = await database.bucket("key");
  if (bucket === undefined) return;
  for await (const entries of bucket.slices()) {
    for (const { key, value } of entries) {
      yield { ...revisionOf(key), name: textOf(KeyValue.decode(value).key), key, value };
    }
  }
}

/**
 * Returns the `newestRecords` at `revision`. If no key exists at `revision`, returns those at the compaction revision
 * instead.
 */
async function visibleRecords(
  database: BoltFile,
  at: { revision: number; compacted: number },
): Promise<Map<string, string>> {
  const atRevision = await newestRecords(database, at.revision);
  return atRevision.size > 0 ? atRevision : newestRecords(database, at.compacted);
}

/**
 * Returns a map from each user key that exists at `revision` to the backend key of its newest record up to that
 * revision.
 */
async function newestRecords(database: BoltFile, revision: number): Promise<Map<string, string>> {
  const newest = new Map<string, string>();
  for await (const { main, isTombstone, name, key } of recordsOf(database)) {
    if (main > revision) break;
    if (isTombstone) newest.delete(name);
    else newest.set(name, textOf(key));
  }
  return newest;
}
