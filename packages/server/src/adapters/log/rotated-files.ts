/**
 * Finds and reads the files that a log was rotated into, by the member or by logrotate, plain or compressed with gzip.
 */
import { open, readdir, stat } from "node:fs/promises";
import { basename, dirname, extname, join } from "node:path";
import { pipeline, type Readable } from "node:stream";
import { constants, createGunzip } from "node:zlib";
import { unlessMissing } from "../unless-missing.ts";

const gzipSuffix = ".gz";
const readBytes = 256 * 1024;
/**
 * Matches a rotation suffix after the whole file name: `audit.log.1`, or `audit.log-20260131` with logrotate's
 * `dateext`.
 */
const afterName = /^[._-]\d[\d._T-]*(\.backup)?$/;
/**
 * Matches a rotation suffix that precedes the file extension: the member's own timestamp, or the number or date that
 * logrotate inserts with its `extension` option.
 */
const beforeExtension = /^(\.\d+|-\d{4}[\d.T-]{4,})$/;

/** Returns the paths of the rotated files in the log's directory, newest first, without any `.gz` suffix. */
export async function rotatedFilesOf(path: string): Promise<string[]> {
  const folder = dirname(path);
  const name = basename(path);
  const extension = extname(path);
  const stem = basename(path, extension);
  const isRotated = (other: string) =>
    (other.startsWith(name) && afterName.test(other.slice(name.length))) ||
    (other.startsWith(stem) &&
      other.endsWith(extension) &&
      beforeExtension.test(other.slice(stem.length, other.length - extension.length)));

  // While a file is being compressed it exists with and without `.gz`, and only the plain file is complete.
  const plainNames = new Set((await readdir(folder)).map((one) => one.replace(/\.gz$/, "")));
  const files = await Promise.all(
    [...plainNames].filter(isRotated).map(async (one) => {
      const file = join(folder, one);
      const found = await stat(file).catch(() => stat(file + gzipSuffix).catch(() => undefined));
      return { file, changedMs: found?.mtimeMs ?? 0 };
    }),
  );
  return files.sort((a, b) => b.changedMs - a.changedMs || (a.file < b.file ? 1 : -1)).map(({ file }) => file);
}

/**
 * Yields the text of the file at `path`, or else of `path.gz`, in chunks of whole lines. Yields nothing if neither
 * exists.
 */
export async function* piecesOf(path: string): AsyncGenerator<string> {
  const stream = await openText(path);
  if (stream === undefined) return;

  let rest = "";
  for await (const chunk of stream.setEncoding("utf8")) {
    const text = rest + (chunk as string);
    const end = text.lastIndexOf("\n") + 1;
    rest = text.slice(end);
    if (end > 0) yield text.slice(0, end);
  }
}

async function openText(path: string): Promise<Readable | undefined> {
  const plain = await unlessMissing(open(path));
  if (plain !== undefined) return plain.createReadStream({ highWaterMark: readBytes });
  const compressed = await unlessMissing(open(path + gzipSuffix));
  if (compressed === undefined) return undefined;
  // A file truncated by a crash is read up to the truncation. Errors reach the reader through the last stream.
  const gunzip = createGunzip({ chunkSize: readBytes, finishFlush: constants.Z_SYNC_FLUSH });
  return pipeline(compressed.createReadStream(), gunzip, () => {});
}
