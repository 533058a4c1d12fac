/**
 * Reads whole buckets of a store that another process may be writing. It takes no lock, so it cannot disturb that
 * process, which may reuse pages during the read. The checksums of the records and of the manifest reveal that.
 */
import { keyString } from "../../lib/key-string.ts";
import { type BackendPair, type Bucket, StoreCorruptionError } from "../../ports/index.ts";
import { DataFileReader } from "./file/index.ts";
import { decodeValue } from "./record-decoder.ts";
import { bodyDatabases, storedChecksum } from "./record-format.ts";
import { currentDataFile } from "./store-directory.ts";
import { readManifest } from "./verify-store.ts";

const attemptsMax = 5;

/** Returns the records of these buckets as of one commit, or none if the store is missing, corrupt or too busy. */
export function peekBuckets(path: string, wanted: readonly Bucket[]): BackendPair[] {
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    try {
      return DataFileReader.with(currentDataFile(path), { overlappingSync: false }, (reader) => {
        const { sums } = readManifest(reader);
        return wanted.flatMap((bucket) => readBucket(reader, bucket, sums[bucket]));
      });
    } catch (error) {
      if (!(error instanceof StoreCorruptionError) && (error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    }
  }
  return [];
}

function readBucket(reader: DataFileReader, bucket: Bucket, expectedSum: number): BackendPair[] {
  const bodies = new Map<string, Uint8Array>();
  reader.walk(bodyDatabases[bucket], (key, body) => void bodies.set(keyString(key), new Uint8Array(body)));

  const pairs: BackendPair[] = [];
  let sum = 0;
  reader.walk(bucket, (key, head) => {
    const value = decodeValue(head, { bucket, key, bodyOf: () => bodies.get(keyString(key)) });
    if (value === undefined) throw reader.corrupt(`checksum mismatch in bucket "${bucket}"`);

    pairs.push({ bucket, key: new Uint8Array(key), value: new Uint8Array(value) });
    sum = (sum + storedChecksum(head)) >>> 0;
  });

  if (sum !== expectedSum) throw reader.corrupt(`the checksums of bucket "${bucket}" do not match the manifest`);
  return pairs;
}
