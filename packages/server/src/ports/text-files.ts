/** Reads and replaces small text files through the disk port. */
import { dirname } from "node:path";
import { decodeDocument, encodeText } from "@etcd-ts/proto";
import { ended } from "../lib/ended.ts";
import type { Disk } from "./disk.ts";

const sizeBytesMax = 1 << 20;

/** Returns the content of a file, up to 1 MiB, or undefined if it does not exist. */
export async function readTextFile(disk: Disk, path: string): Promise<string | undefined> {
  if ((await disk.stat(path)) === undefined) return undefined;
  const file = await disk.open(path, "read");
  try {
    const bytes = new Uint8Array(Math.min(await file.sizeBytes(), sizeBytesMax));
    return decodeDocument(bytes.subarray(0, await file.read(bytes, 0)));
  } finally {
    await file.close();
  }
}

/** Creates or replaces a file atomically and durably, through `<path>.tmp`. The directory must exist. */
export async function replaceTextFile(disk: Disk, { path, text }: { path: string; text: string }): Promise<void> {
  await disk.remove(`${path}.tmp`);
  const file = await disk.open(`${path}.tmp`, "create");
  try {
    await ended((done) => file.write([encodeText(text)], 0, done));
    await file.sync();
  } finally {
    await file.close();
  }
  await disk.rename(`${path}.tmp`, path);
  await disk.syncDirectory(dirname(path));
}
