/** Reads the encryption keys of an archive. */
import { open, stat } from "node:fs/promises";
import type { ArchiveKeys } from "./sealed-store.ts";

const keyBytesMin = 32;
const keyBytesMax = 16_384;
const advice = 'create one with "openssl rand -hex 32"';

/**
 * Reads the encryption keys from a comma-separated list of files. A pipe is read only once; regular files are read
 * again on each reload.
 */
export async function readKeyFiles(list: string): Promise<ArchiveKeys> {
  const statOf = (path: string) => stat(path).catch(() => undefined);
  const listed = list
    .split(",")
    .map((path) => path.trim())
    .filter((path) => path !== "");
  const paths = listed.length === 0 || (await statOf(list)) !== undefined ? [list] : listed;
  const isFile = await Promise.all(paths.map(async (path) => (await statOf(path))?.isFile() === true));
  const keys = await Promise.all(paths.map(readKeyFile));
  return {
    keys,
    reload: () => Promise.all(paths.map(async (path, at) => (isFile[at] ? await readKeyFile(path) : keys[at]!))),
  };
}

/**
 * Returns the key material of a file. That is the whole content, except for ASCII text: there CRLF becomes LF, and a
 * byte order mark and surrounding whitespace are removed, so that the key stays the same after an editor or a secret
 * manager has saved it. Throws if the file is unreadable, too short or too long.
 */
export async function readKeyFile(path: string): Promise<Uint8Array> {
  const bytes = await readStart(path).catch((error: Error) => {
    throw new Error(`cannot read the backup key file: ${error.message}`);
  });
  if (bytes.length > keyBytesMax) throw new Error(`backup key file ${path} is too large for a key: ${advice}`);

  const text = bytes.toString(bytes[0] === 0xff && bytes[1] === 0xfe ? "utf16le" : "utf8").trim();
  const key = /^[ -~\t\r\n]*$/.test(text) ? Buffer.from(text.replaceAll("\r\n", "\n")) : bytes;
  if (key.length >= keyBytesMin) return key;

  throw new Error(
    `backup key file ${path} holds ${key.length} bytes, but a key needs at least ${keyBytesMin}: ${advice}`,
  );
}

/** Reads up to `keyBytesMax + 1` bytes, so that the caller can detect an oversized file. The file may be a pipe. */
async function readStart(path: string): Promise<Buffer> {
  const file = await open(path);
  try {
    const bytes = Buffer.alloc(keyBytesMax + 1);
    for (let size = 0; ; ) {
      const { bytesRead } = await file.read(bytes, size, bytes.length - size, null);
      size += bytesRead;
      if (bytesRead === 0 || size === bytes.length) return bytes.subarray(0, size);
    }
  } finally {
    await file.close();
  }
}
