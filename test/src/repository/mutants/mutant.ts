/** Mutants, their stable IDs, and the seeded draw. */
import { createHash } from "node:crypto";

/** One small change to one source file. */
export interface Mutant {
  /** Depends on the file, the line's text and the change, so it survives edits of other lines. */
  readonly id: string;
  /** The number that activates the mutant in its instrumented build. */
  readonly number: number;
  /** The source file, relative to the repository's root. */
  readonly file: string;
  readonly line: number;
  readonly mutator: string;
  readonly original: string;
  readonly replacement: string;
}

const mutatedFolder = /^packages\/(raft\/src|server\/src\/(member|storage\/wal|state\/lease))\//;

/** Returns whether a path, relative to the repository's root, is production code that the suite mutates. */
export function isMutated(path: string): boolean {
  return mutatedFolder.test(path) && path.endsWith(".ts") && !/\.test\.ts$|\/testing\//.test(path);
}

/** Returns a short hash of some texts. */
export function digest(...texts: readonly (string | number)[]): string {
  return createHash("sha256").update(texts.join("\0")).digest("hex").slice(0, 10);
}

/** Returns a uniform sample without repetition. A smaller `count` gives a prefix of the same draw. */
export function draw(mutants: readonly Mutant[], { seed, count }: { seed: number; count: number }): Mutant[] {
  return mutants
    .map((mutant) => ({ mutant, lot: digest(seed, mutant.id) }))
    .sort((a, b) => (a.lot < b.lot ? -1 : 1))
    .slice(0, count)
    .map(({ mutant }) => mutant);
}

/** Returns one line with a mutant's ID, place and change. */
export function describeMutant({ id, file, line, original, replacement }: Mutant): string {
  return `${id} ${file}:${line}: ${shorten(original)} => ${shorten(replacement)}`;
}

function shorten(code: string): string {
  const line = code.replace(/\s+/g, " ");
  return line.length > 80 ? `${line.slice(0, 77)}...` : line;
}
