/**
 * Keeps an incoming snapshot from filling the disk. A failed transfer is harmless, but a full disk would stop the
 * member: it fails the next backend commit, or the install of a snapshot that Raft has already accepted.
 */
import type { Disk } from "../../ports/index.ts";

const mebibyte = 1024 * 1024;
/** Disk space that is reserved for the WAL and for backend commits. */
const reserveBytes = 32 * mebibyte;
/** Number of received bytes between two checks of the free disk space. */
const checkBytes = 4 * mebibyte;
/**
 * Size of the installed store as a multiple of the snapshot's content. It is above 1 because pages are not completely
 * filled.
 */
const installFactor = 1.25;

/**
 * Passes snapshot content through; throws ENOSPC as soon as the disk lacks the space to install the data received.
 * `isCopied` is false when the content is written directly as a store, so that installing it needs no extra space.
 */
export async function* requireRoom(
  content: AsyncIterable<Uint8Array>,
  { disk, dir, isCopied = true }: { disk: Pick<Disk, "freeBytes">; dir: string; isCopied?: boolean },
): AsyncGenerator<Uint8Array> {
  let receivedBytes = 0;
  let nextCheckBytes = 0;
  const check = async () => {
    const neededBytes = (isCopied ? Math.ceil(receivedBytes * installFactor) : 0) + reserveBytes;
    const freeBytes = await disk.freeBytes(dir);
    nextCheckBytes = receivedBytes + checkBytes;
    if (freeBytes >= neededBytes) return;

    const message =
      `no space left on device: ${dir} has ${freeBytes} bytes free, ` + `the snapshot needs at least ${neededBytes}`;
    throw Object.assign(new Error(message), { code: "ENOSPC" });
  };

  for await (const chunk of content) {
    if (receivedBytes >= nextCheckBytes) await check();
    receivedBytes += chunk.length;
    yield chunk;
  }

  await check();
}
