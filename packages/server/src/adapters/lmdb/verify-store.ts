/**
 * Verifies a data file before LMDB maps it: the structure of every tree, and that each bucket has exactly the records
 * that the manifest accounts for. It reads every branch and leaf page. Values are verified when they are read.
 */
import { statSync } from "node:fs";
import { buckets } from "../../ports/index.ts";
import { DataFileReader, type OverflowCheck } from "./file/index.ts";
import { type KeyLeaves, LeafCounter } from "./leaf-packing.ts";
import { decodeManifest, type Manifest, manifestDatabase } from "./manifest.ts";
import { allBuckets, bodyDatabases, headerBytes, storedChecksum } from "./record-format.ts";

/** Settings of the verification of a store file. */
export interface VerifyOptions {
  /**
   * Minimum file size at which the check of the "key" bucket's overflow pages is deferred, and returned as
   * `pendingCheck`.
   */
  readonly largeFromBytes: number;
}

/** The result of successfully verifying a data file, from which no record is missing. */
export interface Verified {
  /**
   * Whether LMDB can write to the file. False if the records are intact but the free list or meta pages are corrupt;
   * copying the records into a new file repairs that.
   */
  readonly isWritable: boolean;
  readonly pendingCheck: OverflowCheck | undefined;
  /** The leaves that bucket "key" would have in a defragmented file. */
  readonly packedLeaves: KeyLeaves;
}

/** Verifies a file. Throws `StoreCorruptionError` when records are damaged or lost. */
export function verifyStore(file: string, { largeFromBytes }: VerifyOptions): Verified {
  return DataFileReader.with(file, { overlappingSync: false }, (reader) => {
    const manifest = readManifest(reader);
    // Uncommitted records are deleted as soon as the store opens, so the check of their pages cannot be deferred.
    const defers = statSync(file).size >= largeFromBytes && manifest.uncommittedFrom === undefined;
    const pendingCheck = defers ? reader.overflowCheck() : undefined;

    const heads = new LeafCounter();
    const bodies = new LeafCounter();
    for (const bucket of allBuckets) {
      const isKey = bucket === buckets.key;
      let sum = 0;
      const add = (key: Uint8Array, head: Uint8Array, isOverflow: boolean) => {
        sum = (sum + storedChecksum(head)) >>> 0;
        if (isKey) heads.add(key, head, isOverflow);
      };
      reader.walk(bucket, add, { valueBytesMax: headerBytes });
      if (sum !== manifest.sums[bucket]) {
        throw reader.corrupt(`the checksums of bucket "${bucket}" do not match the manifest`);
      }
      const deferred = isKey ? pendingCheck : undefined;
      reader.walk(bodyDatabases[bucket], isKey ? bodies.add : () => {}, { valueBytesMax: 0, deferred });
    }

    const packedLeaves = { heads: heads.pages, bodies: bodies.pages };
    return { isWritable: reader.isWritable(), pendingCheck, packedLeaves };
  });
}

/** Returns the manifest of a data file. Throws `StoreCorruptionError` if it is damaged. */
export function readManifest(reader: DataFileReader): Manifest {
  let manifest: Manifest | undefined;
  reader.walk(manifestDatabase, (_, value) => {
    manifest = decodeManifest(value);
  });
  if (manifest === undefined) throw reader.corrupt("checksum mismatch in the manifest");
  return manifest;
}
