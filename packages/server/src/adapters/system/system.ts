/** Chooses the calls of this operating system, and builds durable file operations on them. */
import { closeSync, fsyncSync, openSync, readdirSync, renameSync } from "node:fs";
import { open, rename } from "node:fs/promises";
import { type } from "node:os";
import { sleep } from "../os/real-timers.ts";
import { linux } from "./linux.ts";
import { macos } from "./macos.ts";
import type { SystemCalls } from "./system-calls.ts";
import { windows } from "./windows.ts";

/** The calls of this system. Those for macOS are plain BSD, and so are the best guess for any other. */
export const system: SystemCalls = { Linux: linux, Windows_NT: windows }[type()] ?? macos;

/** The names of this system and its processor, as Node spells them. */
export const platform = { os: process.platform, arch: process.arch } as const;

/** A virus scanner or a reader may hold a file for a moment. PostgreSQL repeats a rename as often and as long. */
const renameRetry = { triesMax: 100, pauseMs: 100, codes: ["EPERM", "EBUSY"] };

/** Returns the number of open file descriptors of this process; 0 if it is unknown. */
export function usedDescriptors(): number {
  try {
    return system.descriptorFolder === undefined ? 0 : readdirSync(system.descriptorFolder).length;
  } catch {
    return 0;
  }
}

/** Makes a file's content or a directory's entries durable. */
export async function syncPath(path: string): Promise<void> {
  const file = await open(path, system.syncFlags);
  await file.sync().finally(() => file.close());
}

/** Does what `syncPath` does, and blocks meanwhile. */
export function syncPathNow(path: string): void {
  const descriptor = openSync(path, system.syncFlags);
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

/** Renames a file or a directory atomically. The new name is durable once its directory is synced. */
export async function renamePath(from: string, to: string): Promise<void> {
  for (let tries = 1; ; tries++) {
    try {
      return await rename(from, to);
    } catch (error) {
      throwUnlessHeld(error, tries);
      await sleep(renameRetry.pauseMs);
    }
  }
}

/** Does what `renamePath` does, and blocks meanwhile. */
export function renamePathNow(from: string, to: string): void {
  for (let tries = 1; ; tries++) {
    try {
      return renameSync(from, to);
    } catch (error) {
      throwUnlessHeld(error, tries);
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, renameRetry.pauseMs);
    }
  }
}

function throwUnlessHeld(error: unknown, tries: number): void {
  const isHeld = system.protectsOpenFiles && renameRetry.codes.includes((error as NodeJS.ErrnoException).code ?? "");
  if (!isHeld || tries === renameRetry.triesMax) throw error;
}
