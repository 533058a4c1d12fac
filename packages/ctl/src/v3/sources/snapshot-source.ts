/**
 * Reads keys from a snapshot file in place. The file is ordered by revision, so a read scans it once, and holds the
 * names and file positions of the keys in the range, but not their values.
 */
import { type BoltBucket, BoltFile } from "@etcd-ts/bbolt";
import { binaryText, compareBytes } from "@etcd-ts/data";
import { KeyValue, leasepb } from "@etcd-ts/proto";
import { blockBytes, checksumBytes, type DataFile, type InputFile } from "../../ports/index.ts";
import { bytesOf } from "../../text/index.ts";
import { isInRange, type KeyRange, type Source } from "./source.ts";

/** The size in bytes of a revision key in the backend. The key of a tombstone has one more byte. */
const revisionBytes = 17;
/** bbolt's magic number, which follows the header of the first page. */
const boltMagic = { position: 16, bytes: Uint8Array.of(0xed, 0xda, 0x0c, 0xed) };

interface Extent {
  readonly offset: number;
  readonly length: number;
}

/** Returns whether a file has bbolt's magic number, as an etcd snapshot does. */
export async function isSnapshot(file: DataFile): Promise<boolean> {
  const found = new Uint8Array(boltMagic.bytes.length);
  await file.read(found, boltMagic.position);
  return compareBytes(found, boltMagic.bytes) === 0;
}

/** Verifies a snapshot file, and opens it at the given revision, or by default at its latest revision. */
export async function openSnapshot(
  file: InputFile,
  options: { readonly revision: number | undefined; warn(message: string): void },
): Promise<Source> {
  if ((await file.sizeBytes()) % blockBytes !== 0) await verifyChecksum(file);
  else options.warn("the snapshot has no SHA-256 checksum, so damaged values cannot be detected");

  const database = await BoltFile.open(file);
  const records = await database.bucket("key");
  const leases = await database.bucket("lease");
  if (records === undefined) throw new Error("the file is a bbolt database, but not one of etcd");

  const { first, last } = await revisionsOf(database, records);
  const { revision = last } = options;
  if (revision < first || revision > last) {
    throw new Error(`the snapshot has revisions ${first} to ${last}, and not ${revision}`);
  }

  return {
    revision,
    async *read(range) {
      const extents = await locateKeys(records, { range, revision });
      for (const name of [...extents.keys()].sort()) {
        const { offset, length } = extents.get(name)!;
        const bytes = new Uint8Array(length);
        await file.read(bytes, offset);
        yield KeyValue.decode(bytes);
      }
    },
    async ttlOf(id) {
      const key = new Uint8Array(8);
      new DataView(key.buffer).setBigInt64(0, id);
      const stored = await leases?.get(key);
      return stored === undefined ? 0 : leasepb.Lease.decode(stored).ttl;
    },
  };
}

async function verifyChecksum(file: InputFile): Promise<void> {
  const contentBytes = (await file.sizeBytes()) - checksumBytes;
  const stored = new Uint8Array(checksumBytes);
  if (contentBytes <= 0 || contentBytes % blockBytes !== 0)
    throw new Error("the snapshot is cut off, or was appended to");

  await file.read(stored, contentBytes);
  if (compareBytes(stored, await file.sha256(contentBytes)) !== 0) {
    throw new Error("the snapshot is corrupt: it does not match its SHA-256 checksum");
  }
}

/** Returns the range of revisions that can be read. */
async function revisionsOf(database: BoltFile, records: BoltBucket): Promise<{ first: number; last: number }> {
  const meta = await database.bucket("meta");
  let first = 1;
  for (const name of ["scheduledCompactRev", "finishedCompactRev"]) {
    const stored = await meta?.get(bytesOf(name));
    if (stored !== undefined) first = Math.max(first, revisionOf(stored));
  }

  let last = first;
  for await (const entries of records.slices()) {
    if (entries.length > 0) last = Math.max(last, revisionOf(entries.at(-1)!.key));
  }
  return { first, last };
}

/**
 * Returns a map from each key of `range` that exists at `revision` to its record's file position. The map's keys sort
 * in byte order.
 */
async function locateKeys(
  records: BoltBucket,
  { range, revision }: { range: KeyRange; revision: number },
): Promise<Map<string, Extent>> {
  const extents = new Map<string, Extent>();
  for await (const entries of records.slices()) {
    for (const { key: recordName, value, offset } of entries) {
      if (revisionOf(recordName) > revision) return extents;
      const { key } = KeyValue.decode(value);
      if (key.length === 0 || !isInRange(key, range)) continue;

      if (recordName.length > revisionBytes) extents.delete(binaryText(key));
      else extents.set(binaryText(key), { offset, length: value.length });
    }
  }
  return extents;
}

function revisionOf(bytes: Uint8Array): number {
  return Number(new DataView(bytes.buffer, bytes.byteOffset, bytes.length).getBigUint64(0));
}
