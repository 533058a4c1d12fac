/**
 * Compares the public names (such as exports, flags and metrics) of a release with those of the working tree. Both
 * lists are read from the builds themselves.
 */
import assert from "node:assert/strict";
import { type Release, workingTree } from "./releases.ts";

/** The names of everything of one kind that a build offers, such as its flags. */
export type Surface = readonly string[];

/** The names that the changelog lists as removed since the last release, each with an upgrade step. */
const removed = [
  /^etcdutl (rejoin|recover-quorum)\b/,
  /^etcd-ts\/proto (type )?EMPTY_BYTES$/,
  /^etcd-ts\/wire\/node (type )?(ProxyFallback|isUnreachable)\b/,
  /^client \/dashboard\/api\/(children|deletion)$/,
  /^peer \/(dashboard\/member|raft\/(health|doctor|space|witness))$/,
];

/** Throws unless `now` contains every name in `before`. Returns the number of distinct names in `before`. */
export function expectKept(before: Surface, now: Surface): number {
  const offered = new Set(before);
  const remaining = new Set(now);
  const gone = [...offered].filter((name) => !remaining.has(name) && !removed.some((one) => one.test(name)));

  assert.ok(offered.size > 0, "the release was misread: it offers nothing");
  assert.ok(gone.length === 0, `gone since the release:\n${gone.join("\n")}`);
  return offered.size;
}

/**
 * Returns a check that throws if the working tree lacks a name that `read` finds in a release. On success, the check
 * returns the number of names, followed by `unit`.
 */
export function surfaceCheck(
  unit: string,
  read: (root: string) => Promise<Surface>,
): (release: Release) => Promise<string> {
  let current: Promise<Surface> | undefined;

  return async ({ root }) => {
    current ??= read(workingTree);
    const [before, now] = await Promise.all([read(root), current]);
    return `${expectKept(before, now)} ${unit}`;
  };
}
