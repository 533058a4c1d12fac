/** Computes a line diff of two texts, with the fewest removed and added lines. */

/** One line of a line diff. */
export interface ComparedLine {
  /** Whether the line is in both texts, only in the first, or only in the second. */
  readonly kind: "same" | "removed" | "added";
  readonly text: string;
}

/**
 * Maximum number of line pairs to compare. Beyond it, everything between the first and the last change counts as
 * replaced.
 */
const pairsMax = 4_000_000;

/** Returns the lines of both texts, with removed lines before the lines that replace them. */
export function compareLines(before: string, after: string): ComparedLine[] {
  const old = before.split("\n");
  const fresh = after.split("\n");
  const least = Math.min(old.length, fresh.length);
  let start = 0;
  while (start < least && old[start] === fresh[start]) start++;
  let end = 0;
  while (end < least - start && old.at(-1 - end) === fresh.at(-1 - end)) end++;
  const same = (lines: readonly string[]): ComparedLine[] => lines.map((text) => ({ kind: "same", text }));
  return [
    ...same(old.slice(0, start)),
    ...compareMiddle(old.slice(start, old.length - end), fresh.slice(start, fresh.length - end)),
    ...same(old.slice(old.length - end)),
  ];
}

function compareMiddle(old: readonly string[], fresh: readonly string[]): ComparedLine[] {
  const lines: ComparedLine[] = [];
  const lengths = old.length * fresh.length > pairsMax ? undefined : commonLengths(old, fresh);
  const width = fresh.length + 1;
  let left = 0;
  let right = 0;
  while (left < old.length || right < fresh.length) {
    const isSame = lengths !== undefined && left < old.length && right < fresh.length && old[left] === fresh[right];
    if (isSame) {
      lines.push({ kind: "same", text: old[left++]! });
      right++;
      continue;
    }
    const isRemoved =
      right === fresh.length ||
      (left < old.length &&
        (lengths === undefined || lengths[(left + 1) * width + right]! >= lengths[left * width + right + 1]!));
    lines.push(isRemoved ? { kind: "removed", text: old[left++]! } : { kind: "added", text: fresh[right++]! });
  }
  return lines;
}

/**
 * Returns a table that holds, for each pair of positions, the length of the longest common subsequence of the two
 * suffixes.
 */
function commonLengths(old: readonly string[], fresh: readonly string[]): Uint32Array {
  const width = fresh.length + 1;
  const lengths = new Uint32Array((old.length + 1) * width);
  for (let left = old.length - 1; left >= 0; left--)
    for (let right = fresh.length - 1; right >= 0; right--)
      lengths[left * width + right] =
        old[left] === fresh[right]
          ? lengths[(left + 1) * width + right + 1]! + 1
          : Math.max(lengths[(left + 1) * width + right]!, lengths[left * width + right + 1]!);
  return lengths;
}

/** A line, or a number of lines that are left out because nothing changed near them. */
export type ShownLine = ComparedLine | { readonly kind: "skipped"; readonly count: number };

/** Omits long runs of unchanged lines, except for some context around each change. */
export function aroundChanges(lines: readonly ComparedLine[], around = 3): ShownLine[] {
  const near = new Set<number>();
  for (const [at, { kind }] of lines.entries())
    if (kind !== "same") for (let by = -around; by <= around; by++) near.add(at + by);
  const shown: ShownLine[] = [];
  let count = 0;
  for (const [at, line] of lines.entries()) {
    if (!near.has(at)) {
      count++;
      continue;
    }
    if (count > 0) shown.push({ kind: "skipped", count });
    count = 0;
    shown.push(line);
  }
  if (count > 0) shown.push({ kind: "skipped", count });
  return shown;
}
