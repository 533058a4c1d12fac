/**
 * Paths of the v2 tree: absolute, names joined by single slashes, no `.` or `..`, no slash at the end. Names may hold
 * anything else. A name that begins with `_` is hidden, and so is everything below it.
 */

/** The root directories for members, for client keys, and for users and roles. */
export const namespaces = { members: "/0", keys: "/1", auth: "/2" } as const;

/** The node whose value is "true" while v2 authentication is enabled. */
export const authEnabledPath: string = `${namespaces.auth}/enabled`;

/** Normalizes a path as Go's `path.Clean` does, and makes it start with a slash. */
export function cleanPath(path: string): string {
  if (isPlainlyClean(path) || (path.startsWith("/") && !/\/\.{0,2}(?:\/|$)/.test(path))) return path;
  const kept: string[] = [];
  for (const name of path.split("/")) {
    if (name === "" || name === ".") continue;
    if (name === "..") kept.pop();
    else kept.push(name);
  }
  return `/${kept.join("/")}`;
}

/**
 * A fast check that returns true for most normalized paths, and never for others. Its four substring searches take a
 * tenth of the time of a regular expression.
 */
function isPlainlyClean(path: string): boolean {
  return path.startsWith("/") && !path.endsWith("/") && !path.includes("//") && !path.includes("/.");
}

/** Returns the path of a child by its name. */
export function childPath(parent: string, name: string): string {
  return parent === "/" ? `/${name}` : `${parent}/${name}`;
}

/** Returns the parent directory of `path`. The root is its own parent. */
export function parentPath(path: string): string {
  const at = path.lastIndexOf("/");
  return at <= 0 ? "/" : path.slice(0, at);
}

/** Returns the last component of a path, or an empty string for the root. */
export function nameOf(path: string): string {
  return path.slice(path.lastIndexOf("/") + 1);
}

/** Returns whether listings of the parent leave this node out. */
export function isHiddenName(name: string): boolean {
  return name.startsWith("_");
}

/** Returns whether `key` is hidden from a watcher of `watched`. Only hidden names below the watched path count. */
export function isHiddenBelow(watched: string, key: string): boolean {
  if (watched.length > key.length) return false;
  return `/${key.slice(watched.length)}`.replaceAll("//", "/").includes("/_");
}

/** Compares keys as Go sorts them: by the bytes of their UTF-8 form. */
export function compareKeys(left: string, right: string): number {
  const length = Math.min(left.length, right.length);
  for (let i = 0; i < length; i++) {
    const a = left.charCodeAt(i);
    const b = right.charCodeAt(i);
    if (a !== b) return codeUnitRank(a) - codeUnitRank(b);
  }
  return left.length - right.length;
}

/**
 * Ranks UTF-16 code units in code point order: surrogates encode the highest characters, but their own codes are below
 * U+E000.
 */
function codeUnitRank(unit: number): number {
  if (unit < 0xd800) return unit;
  return unit < 0xe000 ? unit + 0x2000 : unit - 0x800;
}
