/** Keeps a quota from stopping a rollback halfway. A quota counts the keys below its prefix, and the bytes of keys and values. */
import type { KeyValue, quotapb } from "@etcd-ts/proto";
import { goQuote } from "../../text/index.ts";
import { compareBytes, type KeyChange } from "./plan-rollback.ts";

const bytesOf = (kv: KeyValue | undefined): number => (kv === undefined ? 0 : kv.key.length + kv.value.length);
const growthOf = {
  keys: ({ current, target }: KeyChange) => Number(target !== undefined) - Number(current !== undefined),
  bytes: ({ current, target }: KeyChange) => bytesOf(target) - bytesOf(current),
};

/** Returns the changes with those that free space first, so that no step uses more of any quota than the result does. */
export function shrinkingFirst(changes: readonly KeyChange[]): KeyChange[] {
  const grows = (change: KeyChange) => Number(growthOf.bytes(change) > 0);
  return changes.toSorted((left, right) => grows(left) - grows(right));
}

/** Describes the first quota that would reject one of the changes, in the order of `shrinkingFirst`, if there is any. */
export function exceededQuota(
  changes: readonly KeyChange[],
  quotas: readonly quotapb.PrefixQuota[],
): string | undefined {
  for (const { prefix, maxKeys, maxBytes, usedKeys, usedBytes } of quotas) {
    const below = changes.filter(({ key }) => compareBytes(key.subarray(0, prefix.length), prefix) === 0);
    for (const [unit, used, max] of [
      ["keys", usedKeys, maxKeys],
      ["bytes", usedBytes, maxBytes],
    ] as const) {
      const growths = below.map(growthOf[unit]);
      const total = growths.reduce((sum, growth) => sum + growth, used);
      if (max > 0 && total > max && growths.some((growth) => growth > 0))
        return `prefix ${goQuote(prefix)} would hold ${total} ${unit}, and its quota is ${max}`;
    }
  }
  return undefined;
}
