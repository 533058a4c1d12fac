/** Random changes to a store, and its whole content in a form that tests can compare. */
import { createHash } from "node:crypto";
import { type Backend, buckets, type Random } from "../../../ports/index.ts";

/** Stages puts and deletes in three buckets, with values of every layout. */
export function changeAtRandom(store: Pick<Backend, "put" | "delete">, random: Random): void {
  for (let count = 0; count < 40; count++) {
    const bucket = [buckets.key, buckets.key, buckets.v2, buckets.meta][random.below(4)]!;
    const key = Uint8Array.of(1, random.below(60));
    const size = random.below([50, 300, 300, 1500, 3000, 9000][random.below(6)]!);
    const start = random.below(256);
    if (random.below(6) === 0) store.delete(bucket, key);
    else
      store.put(
        bucket,
        key,
        Uint8Array.from({ length: size }, (_, at) => start + at),
      );
  }
}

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
