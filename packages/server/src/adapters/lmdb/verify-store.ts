/**
 * Verifies a data file before LMDB maps it: the structure of every tree, and that each bucket has exactly the records that the manifest
 * accounts for. It reads every branch and leaf page and the start of every overflow value. Values are verified when they are read.
 */
import { DataFileReader } from "./file/index.ts";
import { type ChecksumSums, decodeManifest, manifestDatabase } from "./manifest.ts";
import { allBuckets, bodiesOf, headerBytes, storedChecksum } from "./record-format.ts";

/**
 * Throws `StoreCorruptionError` when records are damaged or lost. `isWritable` is false when only LMDB's free list or meta pages are
 * damaged, which copying the records into a new file repairs.
 */
export function verifyStore(file: string): { readonly isWritable: boolean } {
  return DataFileReader.with(file, { overlappingSync: false }, (reader) => {
    let sums: ChecksumSums | undefined;
    reader.walk(manifestDatabase, (_, value) => {
      sums = decodeManifest(value);
    });
    if (sums === undefined) throw reader.corrupt("checksum mismatch in the manifest");
    for (const bucket of allBuckets) {
      let sum = 0;
      const add = (_: Uint8Array, head: Uint8Array) => {
        sum = (sum + storedChecksum(head)) >>> 0;
      };
      reader.walk(bucket, add, { valueBytesMax: headerBytes });
      if (sum !== sums[bucket]) throw reader.corrupt(`the checksums of bucket "${bucket}" do not match the manifest`);
      reader.walk(bodiesOf(bucket), () => {}, { valueBytesMax: 0 });
    }
    return { isWritable: reader.isWritable() };
  });
}
