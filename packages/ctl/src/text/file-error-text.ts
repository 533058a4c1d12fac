/** Formats file errors in Go's wording. */

/** Node has no name for EDQUOT, whose number is 122 on Linux and 69 on macOS. */
const quotaErrors: readonly unknown[] = [-122, -69];

/** Formats a file error as Go does: `open x: no such file or directory`. */
export function fileErrorText(error: Error & Partial<{ syscall: string; path: string; errno: number }>): string {
  const { errno, syscall, path, message } = error;
  if (quotaErrors.includes(errno)) return `${syscall}${path === undefined ? "" : ` ${path}`}: disk quota exceeded`;

  const words = /^E[A-Z]+: ([^,]+),/.exec(message)?.[1];
  return words === undefined || path === undefined ? message : `${syscall} ${path}: ${words}`;
}
