/**
 * File operations on whole stores that are safe in a running member. None of them blocks the event loop, or keeps the
 * disk busy for long.
 */

import { open, rm } from "node:fs/promises";
import { dirname } from "node:path";
import { renamePath, syncPath, system } from "../system/system.ts";
import { dataFileOf, type Environment, openEnvironment } from "./environment.ts";

const truncateBytes = 64 * 1024 * 1024;

/** Syncs the data file of a store and its directory. */
export async function syncStore(directory: string): Promise<void> {
  await syncPath(dataFileOf(directory));
  await syncPath(directory);
}

/**
 * Durably renames the directory of an open store, and returns its environment. Every step that can fail for lack of
 * space or descriptors comes before the rename, unless the system must close the store for it. A later failure leaves
 * it unknown which store a restart would open, and also goes to `onUnknown`.
 */
export async function moveStore(
  store: Environment,
  { from, to }: { readonly from: string; readonly to: string },
  onUnknown: (failure: Error) => void,
): Promise<Environment> {
  const parent = await open(dirname(to), system.syncFlags);
  try {
    if (system.protectsOpenFiles) await store.root.close();
    await renamePath(from, to);
    try {
      await parent.sync();
      return system.protectsOpenFiles ? openEnvironment(to, store.packedLeaves) : { ...store, file: dataFileOf(to) };
    } catch (cause) {
      const failure = new Error(`fsync of ${dirname(to)}, or opening the new store in it, failed`, { cause });
      onUnknown(failure);
      throw failure;
    }
  } finally {
    await parent.close();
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
