/** Finds what a user may have meant by a mistyped command or flag. */

/** Returns the names that start with `typed` or differ from it in at most two letters, sorted. */
export function similarNames(typed: string, names: Iterable<string>): string[] {
  const wanted = typed.toLowerCase();
  return [...names].filter((name) => name.startsWith(wanted) || distance(wanted, name.toLowerCase()) <= 2).sort();
}

/** Returns a line that suggests flags for the name of an unknown one, or "" if there is no such name or suggestion. */
export function suggestFlags(typed: string | undefined, flags: Iterable<{ readonly name: string }>): string {
  if (typed === undefined) return "";

  const others = Array.from(flags, ({ name }) => name).filter((name) => name !== typed);
  const similar = similarNames(typed.replaceAll("_", "-"), others);
  return similar.length === 0 ? "" : `Did you mean --${similar.join(" or --")}?\n`;
}

/** Returns the Levenshtein distance between two words. */
function distance(one: string, other: string): number {
  let row = Array.from({ length: other.length + 1 }, (_, at) => at);
  for (let i = 1; i <= one.length; i++) {
    const next = [i];
    for (let j = 1; j <= other.length; j++) {
      const change = row[j - 1]! + (one[i - 1] === other[j - 1] ? 0 : 1);
      next.push(Math.min(change, row[j]! + 1, next[j - 1]! + 1));
    }
    row = next;
  }
  return row[other.length]!;
}
