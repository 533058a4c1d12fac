/** Formats file errors in Go's wording. */

/** Formats a file error as Go does: `open x: no such file or directory`. */
export function fileErrorText(error: Error & { readonly syscall?: string; readonly path?: string }): string {
  const words = /^E[A-Z]+: ([^,]+),/.exec(error.message)?.[1];
  return words === undefined || error.path === undefined ? error.message : `${error.syscall} ${error.path}: ${words}`;
}
