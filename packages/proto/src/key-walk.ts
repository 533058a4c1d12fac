/**
 * Defines the result of `Browse.List`, for the server's key index and for every reader that has only sorted keys. Such
 * a reader passes each key to `KeyWalk.step`, which says what the key contributes and which keys need not be read.
 */
import { binaryBytes, binaryText, compareBytes } from "./bytes.ts";
import type { browsepb } from "./generated/index.ts";
import { keysBelow, prefixEnd } from "./prefix-end.ts";

/** The greatest length of a pattern and a delimiter together, which bounds the work for one key. */
const patternBytesMax = 1_024;

/** Returns the error with which a listing is refused, if any. Elsewhere `**` spans segments, so it would mislead. */
export function patternProblem({
  pattern,
  delimiter,
}: Pick<browsepb.BrowseRequest, "pattern" | "delimiter">): "patternTooLong" | "patternDoubleStar" | undefined {
  if (pattern.length + delimiter.length > patternBytesMax) return "patternTooLong";
  return binaryText(pattern).includes("**") ? "patternDoubleStar" : undefined;
}

/** The verdict on one key. */
export interface WalkStep {
  /** Whether the key itself is listed. */
  readonly isListed: boolean;
  /** The folder to list, which has this key and all others before `until`. */
  readonly folder?: Uint8Array;
  /** If set, the range end before which no further key is listed. It may lie beyond the walk's range. */
  readonly until?: Uint8Array;
}

const listed: WalkStep = { isListed: true };
const ignored: WalkStep = { isListed: false };

/** The rules of one listing. It has no state, so a reader may resume at any key. */
export class KeyWalk {
  /** The keys that remain to be examined. Its start may lie beyond its end. */
  readonly range: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array };
  /** All keys that the listing can reveal, for which a user needs read permission. */
  readonly scope: KeyWalk["range"];
  readonly #prefixLength: number;
  readonly #delimiter: string;
  /** For each segment of the pattern, the texts between its stars. Empty without a pattern. */
  readonly #segments: readonly (readonly string[])[];

  constructor(request: Pick<browsepb.BrowseRequest, "prefix" | "delimiter" | "pattern" | "from">) {
    const pattern = binaryText(request.pattern);
    this.#prefixLength = request.prefix.length;
    this.#delimiter = binaryText(request.delimiter);

    const segments = this.#delimiter === "" ? [pattern] : pattern.split(this.#delimiter);
    this.#segments = pattern === "" ? [] : segments.map((segment) => segment.split("*"));

    this.scope = keysBelow(binaryBytes(binaryText(request.prefix) + pattern.split("*", 1)[0]));
    this.range = compareBytes(request.from, this.scope.key) > 0 ? { ...this.scope, key: request.from } : this.scope;
  }

  /** Returns the verdict on a key of `range`. */
  step(bytes: Uint8Array): WalkStep {
    const key = binaryText(bytes);
    if (this.#segments.length > 0) return this.#match(key);

    const end = this.#segmentEnd(key, this.#prefixLength);
    if (end === undefined) return listed;
    const folder = binaryBytes(key.slice(0, end + this.#delimiter.length));
    return { isListed: false, folder, until: prefixEnd(folder) };
  }

  #match(key: string): WalkStep {
    const skipBelow = (length: number) => ({ isListed: false, until: prefixEnd(binaryBytes(key.slice(0, length))) });

    for (let depth = 0, start = this.#prefixLength; ; depth++) {
      const pieces = this.#segments[depth]!;
      const isLast = depth === this.#segments.length - 1;
      const isLiteral = pieces.length === 1;

      // Of the keys that share the earlier segments, only those that continue with `head` can match.
      const head = isLiteral && !isLast ? pieces[0] + this.#delimiter : pieces[0]!;
      const rest = key.slice(start);
      if (rest < head) return { isListed: false, until: binaryBytes(key.slice(0, start) + head) };
      if (isLiteral && isLast) return { ...skipBelow(start), isListed: rest === head };
      if (!rest.startsWith(head)) return skipBelow(start);

      const end = this.#segmentEnd(key, start);
      const isMatch = matches(key.slice(start, end), pieces);
      if (end === undefined) return isMatch && isLast ? listed : ignored;

      start = end + this.#delimiter.length;
      if (!isMatch || isLast) return skipBelow(start);
    }
  }

  #segmentEnd(key: string, start: number): number | undefined {
    const at = this.#delimiter === "" ? -1 : key.indexOf(this.#delimiter, start);
    return at < 0 ? undefined : at;
  }
}

/** Returns whether a segment consists of the pieces, with anything between them. It never backtracks. */
function matches(segment: string, pieces: readonly string[]): boolean {
  if (pieces.length === 1) return segment === pieces[0];
  if (!segment.startsWith(pieces[0]!)) return false;

  let at = pieces[0]!.length;
  for (const piece of pieces.slice(1, -1)) {
    at = segment.indexOf(piece, at);
    if (at < 0) return false;
    at += piece.length;
  }
  return segment.slice(at).endsWith(pieces.at(-1)!);
}
