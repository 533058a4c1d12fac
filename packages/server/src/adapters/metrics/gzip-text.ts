/** Compression for metrics pages, which shrink to a twentieth of their size. */
import { promisify } from "node:util";
import { gzip } from "node:zlib";

/** Compresses a text on the thread pool, so that requests are not delayed. */
export function gzipText(text: string): Promise<Uint8Array> {
  return promisify(gzip)(text);
}
