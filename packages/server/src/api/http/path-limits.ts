/**
 * Limits on key paths in every API before v3. The v2 tree keeps a node for each path segment, and a snapshot stores
 * each node with its whole path, so one long and deep path would cost far more than the request that names it.
 */

/** Maximum number of segments in a path. */
const pathNamesMax = 1000;
/** Maximum length of a path in characters. */
const pathCharsMax = 16_384;

/** Returns an error message if a path is too long or has too many segments, and otherwise undefined. */
export function pathProblem(path: string): string | undefined {
  if (path.length > pathCharsMax) return "path is too long";
  // Check the length first to avoid the split: a short path cannot have too many segments.
  return path.length >= pathNamesMax && path.split("/").length > pathNamesMax
    ? "path has too many segments"
    : undefined;
}
