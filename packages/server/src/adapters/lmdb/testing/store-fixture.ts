/** Test helpers that make random changes to a store, and hash its whole content so that tests can compare it. */
import { createHash } from "node:crypto";
import { KeyValue } from "@etcd-ts/proto";
import { type Backend, buckets, type Random } from "../../../ports/index.ts";

/** Stages puts and deletes in three buckets, with values of every layout. */
export function changeAtRandom(store: Pick<Backend, "put" | "delete">, random: Random): void {
  for (let count = 0; count < 40; count++) {
    const bucket = [buckets.key, buckets.key, buckets.v2, buckets.meta][random.below(4)]!;
    const key = Uint8Array.of(1, random.below(60));
    const size = random.below([50, 300, 300, 1500, 3000, 9000][random.below(6)]!);
    const start = random.below(256);
    const kind = random.below(6);
    const value = Uint8Array.from({ length: size }, (_, at) => (kind === 1 ? (start + at) % 7 : start + at));
    if (kind === 0) store.delete(bucket, key);
    else store.put(bucket, key, kind <= 3 ? KeyValue.encode(KeyValue.create({ key, value, version: 1 })) : value);
  }
}

/** Thresholds that make a store of any size behave like a large one. */
export const alwaysLarge = { largeFromBytes: 0, compressionFromBytes: 0 } as const;

/** Returns a hash of all records; throws unless `get` finds each of them too. */
export function contentOf(store: Pick<Backend, "slice" | "get">): string {
  const hash = createHash("sha256");
  for (const bucket of Object.values(buckets)) {
    for (const { key, value } of store.slice(bucket, { start: new Uint8Array(0), limit: 10_000 })) {
      hash.update(`${bucket} ${key.join()} ${value.length} `).update(value).update(store.get(bucket, key)!);
    }
  }
  return hash.digest("hex");
}
