/** Matches the elements of an array before and after a function has filtered, sorted, extended or edited it. */
import { isSame, type Snapshot } from "./snapshot.ts";

/**
 * The maximum number of comparisons for matching edited array elements. Matching compares every unmatched old element
 * with every unmatched new one.
 */
const comparisonsMax = 4_000_000;

/** The element of the old array that an element of the new array came from. */
export interface Match {
  readonly origin: Snapshot;
  /** Whether the match is uncertain: the element could also be a new one that replaces `origin`. */
  readonly isGuess: boolean;
}

/**
 * Returns an array with the match in `before` for each element of `after`, or undefined for a new element.
 * Returns undefined instead of an array if matching would take more than `comparisonsMax` comparisons.
 */
export function matchElements(
  before: readonly Snapshot[],
  after: readonly Snapshot[],
): (Match | undefined)[] | undefined {
  const origins = findUncopied(before, after);
  const taken = new Set(origins);
  const candidates = new Set(before.filter((element) => !taken.has(element) && element.kind !== "scalar"));
  if (candidates.size * origins.filter((origin) => origin === undefined).length > comparisonsMax) return undefined;

  const matches = after.map((element, index) => {
    const origin = origins[index];
    if (origin !== undefined) return { origin, isGuess: false };
    return matchCopy(element, { candidates, inPlace: before[index], isShorter: after.length < before.length });
  });

  // Discard an uncertain match if its element in `before` is already matched with certainty to another element.
  const edited = new Set(matches.map((match) => (match?.isGuess === false ? match.origin : undefined)));
  return matches.map((match) => (match?.isGuess === true && edited.has(match.origin) ? undefined : match));
}

/**
 * Returns the old element for each new one: the identical object, else an equal element at the same index, else any
 * equal element, unless that equality may be chance. An element without a match gets undefined.
 */
function findUncopied(before: readonly Snapshot[], after: readonly Snapshot[]): (Snapshot | undefined)[] {
  const objects = new Map(before.filter(({ kind }) => kind !== "scalar").map((element) => [element.value, element]));
  const origins = after.map(({ value }) => objects.get(value));

  const taken = new Set(origins);
  for (const [index, element] of before.entries()) {
    if (origins[index] !== undefined || taken.has(element) || !isSame(element, after[index])) continue;
    origins[index] = element;
    taken.add(element);
  }

  // Match moved elements by content. Such a match can be wrong, because an edited copy can equal another old element by
  // chance, for example when every counter in an array is incremented.
  const moved = new Map<string, Snapshot[]>();
  for (const element of before.filter((one) => !taken.has(one)).reverse()) {
    const equals = moved.get(element.fingerprint) ?? [];
    equals.push(element);
    moved.set(element.fingerprint, equals);
  }
  const all = after.map((element, index) => origins[index] ?? moved.get(element.fingerprint)?.pop());
  const mayBeChance = after.length === before.length && all.includes(undefined);
  return all.map((origin, index) => (mayBeChance && origin?.kind !== "scalar" ? origins[index] : origin));
}

/**
 * Finds the old array element that `element` is an edited copy of. The match is certain for the old element at the same
 * index, if the two share a field and no other candidate is more similar (or as similar, if the array has shrunk). Any
 * other match is a guess.
 */
function matchCopy(
  element: Snapshot,
  { candidates, inPlace, isShorter }: { candidates: Set<Snapshot>; inPlace: Snapshot | undefined; isShorter: boolean },
): Match | undefined {
  let rival: Snapshot | undefined;
  let rivalCount = 0;
  for (const candidate of candidates) {
    const count = candidate === inPlace ? 0 : countEqualFields(element, candidate);
    if (count <= rivalCount) continue;
    rival = candidate;
    rivalCount = count;
  }

  if (inPlace === undefined || !candidates.has(inPlace)) return rival && { origin: rival, isGuess: true };

  const count = countEqualFields(element, inPlace);
  const isEdit = count > rivalCount || (count > 0 && count === rivalCount && !isShorter);
  return isEdit ? { origin: inPlace, isGuess: false } : { origin: rival ?? inPlace, isGuess: true };
}

function countEqualFields(one: Snapshot, other: Snapshot): number {
  let count = 0;
  for (const [name, field] of one.children) count += Number(isSame(field, other.children.get(name)));
  return count;
}
