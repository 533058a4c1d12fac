/**
 * Reads etcd's database file as the content of a backend: keys, leases, users and roles, alarms and the cluster
 * version. The member list and the applied log position are left out, because they belong to the cluster that the file
 * came from. Data in an unknown bucket is an error.
 */

import { BoltCorruptionError, type BoltEntry, type BoltFile } from "@etcd-ts/bbolt";
import { decodeText } from "@etcd-ts/proto";
import { compareBytes } from "../../lib/bytes.ts";
import { shortenedKey } from "../../lib/shortened-key.ts";
import {
  type BackendEntry,
  type Bucket,
  backendKeyBytesMax,
  buckets,
  type PairSlice,
  SlicedPairs,
} from "../../ports/index.ts";
import { extensionRecordsIn } from "./extension-records.ts";
import { importedSizePair } from "./imported-size.ts";

const { alarm, auth, authRoles, authUsers, cluster, key, lease, members, membersRemoved, meta } = buckets;
const wholeBuckets: readonly Bucket[] = [alarm, auth, authRoles, authUsers, cluster, key, lease];
const knownBuckets: readonly string[] = [...wholeBuckets, members, membersRemoved, meta, "test"];
const compactions = ["finishedCompactRev", "scheduledCompactRev"] as const;

/**
 * The highest revision that can be imported. It leaves room for a billion more revisions below 2^53, above which
 * numbers lose precision.
 */
const revisionMax = BigInt(Number.MAX_SAFE_INTEGER - 1e9);
const revisionBytes = 17;
/** The size of the header of a bbolt page, and of each element in it. */
const headerBytes = 16;

/** Thrown for a database file whose structure is intact, but whose content this server cannot import. */
export class UnsupportedDatabaseError extends Error {
  override readonly name = "UnsupportedDatabaseError";
}

/**
 * Reads the key-value pairs of a bbolt file bucket by bucket, in key order. Extension records are kept only if they are
 * under one of `extensionPrefixes`. Throws `BoltCorruptionError` or `UnsupportedDatabaseError`.
 */
export function readDatabase(file: BoltFile, extensionPrefixes: readonly string[]): SlicedPairs {
  return new SlicedPairs(slicesIn(file, extensionPrefixes));
}

async function* slicesIn(file: BoltFile, extensionPrefixes: readonly string[]): AsyncGenerator<PairSlice> {
  await checkBuckets(file);
  let usedBytes = 0;
  for (const name of wholeBuckets) {
    const named: BackendEntry[] = [];
    for await (const entries of (await file.bucket(name))?.slices() ?? []) {
      usedBytes += Math.ceil(leafBytes(name, entries) / file.pageSizeBytes) * file.pageSizeBytes;
      // Keys are sorted, so the last one has the highest revision.
      if (name === key && entries.length > 0) checkRevision(entries.at(-1)!.key);
      if (name === authRoles || name === authUsers) for (const entry of entries) named.push(copyOf(entry));
      else yield { bucket: name, entries };
    }
    if (named.length > 0) yield { bucket: name, entries: underStoreKeys(name, named) };
  }
  if (extensionPrefixes.length > 0) yield { bucket: meta, entries: await extensionRecordsIn(file, extensionPrefixes) };
  const notes = await file.bucket(meta);
  for (const name of compactions) {
    const noted = new TextEncoder().encode(name);
    const value = await notes?.get(noted);
    if (value === undefined) continue;
    checkRevision(value);
    yield { bucket: meta, entries: [{ key: noted, value }] };
  }
  yield { bucket: meta, entries: [importedSizePair(Math.min(usedBytes, file.pageCount * file.pageSizeBytes))] };
}

function copyOf(entry: BackendEntry): BackendEntry {
  return { key: new Uint8Array(entry.key), value: new Uint8Array(entry.value) };
}

/**
 * Returns user or role records under their backend keys, sorted by key. A key may be a shortened name, but each record
 * holds the full name.
 */
function underStoreKeys(bucket: Bucket, entries: readonly BackendEntry[]): BackendEntry[] {
  const names = new Set<string>();
  const taken = new Set<string>();
  const limits = { bytesMax: backendKeyBytesMax, isTaken: (stored: Uint8Array) => taken.has(stored.join()) };
  const keyed = entries.map(({ key: name, value }) => {
    const text = decodeText(name);
    if (names.has(text)) {
      const kind = bucket === authRoles ? "role" : "user";
      const reason = `two ${kind} names are not valid UTF-8 and both read as ${JSON.stringify(text.slice(0, 100))}`;
      throw new UnsupportedDatabaseError(`${reason}: delete one ${kind} with Go's etcd first`);
    }
    names.add(text);
    const stored = shortenedKey(name, limits);
    if (stored.length === backendKeyBytesMax) taken.add(stored.join());
    return { key: stored, value };
  });
  return keyed.sort((a, b) => compareBytes(a.key, b.key));
}

/** Throws if an unknown bucket holds data. Such a bucket comes from a newer release, or its name is corrupt. */
async function checkBuckets({ root }: BoltFile): Promise<void> {
  for await (const found of root.slices()) {
    for (const bucket of found) {
      const name = decodeText(bucket.key);
      if (!bucket.isBucket) throw new BoltCorruptionError({ ...bucket, expected: "a bucket", found: "a value" });
      if (knownBuckets.includes(name)) continue;
      for await (const entries of root.open(bucket).slices()) {
        if (entries.length === 0) continue;
        const reason = `the database has data in the unknown bucket ${JSON.stringify(name)}, which would be lost`;
        throw new UnsupportedDatabaseError(`${reason}: the file is damaged, or from a newer release`);
      }
    }
  }
}

/** Returns the size in bytes of a leaf page with these entries. Throws for an entry that etcd never writes. */
function leafBytes(bucket: Bucket, entries: readonly BoltEntry[]): number {
  let bytes = headerBytes;
  for (const { key: name, value, isBucket, offset } of entries) {
    if (isBucket) throw new BoltCorruptionError({ offset, expected: `a value in ${bucket}`, found: "a bucket" });
    if (bucket === key && name.length !== revisionBytes && name.length !== revisionBytes + 1) {
      throw new BoltCorruptionError({ offset, expected: "a revision", found: `a key of ${name.length} bytes` });
    }
    bytes += headerBytes + name.length + value.length;
  }
  return bytes;
}

function checkRevision(bytes: Uint8Array): void {
  if (bytes.length < revisionBytes) {
    throw new UnsupportedDatabaseError(`the database has a revision of ${bytes.length} bytes: the file is damaged`);
  }
  const revision = new DataView(bytes.buffer, bytes.byteOffset, bytes.length).getBigUint64(0);
  if (revision <= revisionMax) return;
  throw new UnsupportedDatabaseError(
    `the database holds revision ${revision}, and this server accepts revisions up to ${revisionMax}: ` +
      "run it with Go's etcd and copy the keys with `etcdctl make-mirror`",
  );
}
