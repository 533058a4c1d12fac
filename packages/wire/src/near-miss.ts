/** Recognizes a misspelled name of a field or an option, for the server and the client. */

/**
 * Returns whether `typed` can hardly mean anything but `name`, which is strict enough to refuse a request. Apart from
 * case and separators, it has one letter swapped, dropped, added or wrong, or it has the same words in another length,
 * as `mod_rev`, `previousValue` and `leaseID` do.
 */
export function isNearMiss(typed: string, name: string): boolean {
  if (typed.length > 2 * name.length + 4) return false;

  const letters = lettersOf(typed);
  return isOneEditApart(letters, lettersOf(name)) || (letters.length > 3 && wordPatternOf(name).test(letters));
}

function lettersOf(name: string): string {
  return name.toLowerCase().replace(/[_ -]/g, "");
}

function isOneEditApart(one: string, other: string): boolean {
  let at = 0;
  while (at < one.length && one[at] === other[at]) at++;

  const endsAlike = (skipped: number, otherSkipped: number) =>
    one.slice(at + skipped) === other.slice(at + otherSkipped);
  const isSwap = one[at] === other[at + 1] && one[at + 1] === other[at];
  return endsAlike(1, 1) || endsAlike(1, 0) || endsAlike(0, 1) || (isSwap && endsAlike(2, 2));
}

const wordPatterns = new Map<string, RegExp>();

/** Matches the words of a name, each cut to three letters or more. All but the last may also be longer. */
function wordPatternOf(name: string): RegExp {
  const known = wordPatterns.get(name);
  if (known !== undefined) return known;

  const words = name.split(/_|(?<=[a-z])(?=[A-Z])/).map((word, at, { length }) => {
    const cuts = Array.from(word, (_, end) => word.slice(0, Math.max(3, end)));
    return `(?:${cuts.join("|")}|${word}${at < length - 1 ? "[a-z]*" : "(?:id)?"})`;
  });
  const pattern = new RegExp(`^${words.join("")}$`, "i");
  wordPatterns.set(name, pattern);
  return pattern;
}
