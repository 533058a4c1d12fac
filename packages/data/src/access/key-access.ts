/** Computes with the keys that lists of permissions allow, however those lists divide them into ranges. */
import { compareBytes } from "../keys/index.ts";
import { isEffective, type Permission, permissionText, readWrite, zeroKey } from "./access.ts";

/** A half-open interval of keys, which has no end if `end` is undefined. */
interface Interval {
  readonly start: Uint8Array;
  end: Uint8Array | undefined;
}

/** Returns the access that both lists allow. Equal access gives equal results. */
export function commonAccess(first: readonly Permission[], second: readonly Permission[]): Permission[] {
  const common: Permission[] = [];
  for (const permType of [0, 1] as const) {
    const ones = intervalsOf(first, permType).reverse();
    const others = intervalsOf(second, permType).reverse();

    while (ones.length > 0 && others.length > 0) {
      const one = ones.at(-1)!;
      const other = others.at(-1)!;
      const key = compare(one.start, other.start) > 0 ? one.start : other.start;
      const { end } = (compare(one.end, other.end) < 0 ? ones : others).pop()!;
      if (compare(key, end) < 0) common.push({ permType, key, rangeEnd: end ?? zeroKey });
    }
  }
  return common;
}

/** Returns whether `held` allows everything that `needed` does. */
export function coversAccess(held: readonly Permission[], needed: readonly Permission[]): boolean {
  const neededOf = (permissions: readonly Permission[]) => commonAccess(permissions, needed).map(permissionText).join();
  return neededOf(held) === neededOf(needed);
}

/** Returns the keys that may be read (0) or written (1), as sorted intervals that do not touch. */
function intervalsOf(permissions: readonly Permission[], type: 0 | 1): Interval[] {
  const sorted = permissions
    .filter((one) => isEffective(one) && (one.permType === type || one.permType === readWrite))
    .map(intervalOf)
    .sort((a, b) => compare(a.start, b.start));

  const merged: Interval[] = [];
  for (const interval of sorted) {
    const last = merged.at(-1);
    if (last === undefined || compare(last.end, interval.start) < 0) merged.push(interval);
    else if (compare(last.end, interval.end) < 0) last.end = interval.end;
  }
  return merged;
}

function intervalOf({ key, rangeEnd }: Permission): Interval {
  if (rangeEnd.length === 0) return { start: key, end: Uint8Array.from([...key, 0]) };
  return { start: key, end: compareBytes(rangeEnd, zeroKey) === 0 ? undefined : rangeEnd };
}

function compare(a: Interval["end"], b: Interval["end"]): number {
  return a === undefined || b === undefined ? Number(a === undefined) - Number(b === undefined) : compareBytes(a, b);
}
