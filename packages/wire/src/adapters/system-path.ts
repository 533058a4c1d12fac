/** Passes file names that are not UTF-8 to the system. */

/**
 * Returns a path for `node:fs`. The lone surrogates U+DC80 to U+DCFF stand for bytes that are not UTF-8, as in the
 * arguments of `etcdctl`. Node would write each as U+FFFD, and so name another file.
 */
export function systemPath(path: string): string | Buffer {
  const parts = path.split(/([\udc80-\udcff])/u);
  if (parts.length === 1) return path;
  return Buffer.concat(parts.map((part, at) => (at % 2 ? Buffer.of(part.charCodeAt(0) - 0xdc00) : Buffer.from(part))));
}
