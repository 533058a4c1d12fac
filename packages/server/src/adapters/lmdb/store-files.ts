/**
 * File operations on whole stores that are safe in a running member. None of them blocks the event loop, or keeps the
 * disk busy for long.
 */
import { open, rm } from "node:fs/promises";
import { dataFileOf } from "./environment.ts";

const truncateBytes = 64 * 1024 * 1024;

/** Syncs the data file of a store and its directory. */
export async function syncStore(directory: string): Promise<void> {
  await syncPath(dataFileOf(directory));
  await syncPath(directory);
}

/** Syncs a file or a directory. */
export async function syncPath(path: string): Promise<void> {
  const file = await open(path, "r");
  try {
    await file.sync();
  } finally {
    await file.close();
  }
}

/**
 * Removes a store that is no longer read, and calls `close` just before deleting its directory. Never rejects, because
 * the next startup removes any leftovers. A large file is first truncated in steps: freeing it all at once would delay
 * the WAL's fsyncs, and unmapping it would block the event loop.
 */
export async function removeStore(directory: string, close?: () => Promise<void> | undefined): Promise<void> {
  await shrink(dataFileOf(directory)).catch(() => {});
  await close?.()?.catch(() => {});
  await rm(directory, { recursive: true, force: true }).catch(() => {});
}

async function shrink(path: string): Promise<void> {
  const file = await open(path, "r+");
  try {
    // Never truncate the start of the file: LMDB still needs the meta pages when it closes.
    for (let { size } = await file.stat(); size > 2 * truncateBytes; size -= truncateBytes) {
      await file.truncate(size - truncateBytes);
    }
  } finally {
    await file.close();
  }
}
