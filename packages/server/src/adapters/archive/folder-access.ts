/**
 * Provides folder stores with file system calls that can be abandoned if they hang. All stores of a process share one
 * `FolderProcess`.
 */

import * as fs from "node:fs";
import { Semaphore } from "../../lib/semaphore.ts";
import { createOwnerCalls } from "../os/owner-calls.ts";
import { isGuardingOwners } from "../os/owner-guard.ts";
import { system } from "../system/system.ts";
import { createFolderCalls, type FolderCalls, type FolderRequest } from "./folder-calls.ts";
import { FolderProcess } from "./folder-process.ts";

/**
 * The maximum number of child processes. A limit is needed, because a hung mount can keep even a killed one from
 * exiting.
 */
const processesMax = 16;
const localCalls = createFolderCalls(fs, createOwnerCalls(fs), system.syncFlags);
/**
 * Limits the concurrency of in-process file system calls, which are used if no child can be started, as in a sandbox.
 * The limit keeps two of libuv's four threads free for the WAL.
 */
const localTurns = new Semaphore({ runningMax: 2, waitingMax: 64, tooMany: () => new Error("it does not respond") });
const creating: readonly (keyof FolderCalls)[] = ["writeFile", "makeFolder"];
const changing: readonly (keyof FolderCalls)[] = [...creating, "rename", "unlink", "removeEmptyFolder", "removeAll"];
/** The child processes that may still be running, newest last. */
let processes: FolderProcess[] = [];

/**
 * Returns file system calls that reject once `signal` aborts. The caller must keep the event loop alive while a call is
 * in flight.
 */
export function folderCallsUntil(signal: AbortSignal): FolderCalls {
  const names = Object.keys(localCalls) as (keyof FolderCalls)[];
  const run = isGuardingOwners() ? guardedCall : call;
  const calls = names.map((name) => [name, (...args: unknown[]) => run({ name, args }, signal)]);
  return Object.fromEntries(calls) as FolderCalls;
}

/** Makes a call for a tool that runs as root; see `owner-guard.ts`. */
async function guardedCall(request: Omit<FolderRequest, "id">, signal: AbortSignal): Promise<unknown> {
  const args = request.args.slice(0, 1);
  if (changing.includes(request.name)) await call({ name: "refuseForeignLinks", args }, signal);

  const result = await call(request, signal);
  if (creating.includes(request.name)) await call({ name: "inheritOwner", args }, signal);
  return result;
}

async function call(request: Omit<FolderRequest, "id">, signal: AbortSignal): Promise<unknown> {
  signal.throwIfAborted();
  const child = currentProcess();
  if (await child.started) return await child.call(request, signal);

  return await localTurns.run(async () => {
    signal.throwIfAborted();
    return await (Reflect.apply(localCalls[request.name], localCalls, request.args) as Promise<unknown>);
  });
}

function currentProcess(): FolderProcess {
  const newest = processes.at(-1);
  if (newest !== undefined && !newest.isRetired) return newest;

  processes = processes.filter(({ hasExited }) => !hasExited);
  if (processes.length >= processesMax)
    throw new Error(`${processesMax} processes are blocked on a hung mount; unmount it with "umount -f"`);

  const next = new FolderProcess();
  processes.push(next);
  return next;
}
