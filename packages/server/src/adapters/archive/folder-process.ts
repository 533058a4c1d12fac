/**
 * A child process that runs the system calls of folder stores. A call on a hung network mount cannot be cancelled. In
 * the member's own process, such a call would take a thread from the pool that the WAL needs, and would block the exit,
 * because Node joins its threads on exit. In the child the call can be abandoned, and a child with many abandoned calls
 * is killed.
 */

import type { ChildProcess } from "node:child_process";
import { createOwnerCalls } from "../os/owner-calls.ts";
import { system } from "../system/system.ts";
import { createFolderCalls, type FolderRequest, type FolderResponse, serveFolderCalls } from "./folder-calls.ts";

const threadCount = 32;
const abandonedMax = threadCount / 2;
const idleMs = 60_000;

/**
 * Manages one child process that runs file system calls, and tracks its in-flight calls. The child does not keep the
 * parent's event loop alive.
 */
export class FolderProcess {
  /** Resolves with whether the child could be started. */
  readonly started: Promise<boolean>;
  hasExited = false;
  #child: ChildProcess | undefined;
  readonly #awaited = new Map<number, (response: FolderResponse) => void>();
  readonly #abandoned = new Set<number>();
  readonly #idleTimer = setTimeout(() => this.#retire(), idleMs).unref();
  #lastId = 0;
  #isRetired = false;

  constructor() {
    this.started = this.#start().catch(() => false);
  }

  /** Whether new calls must go to another child. A retired child is killed once no caller waits for it. */
  get isRetired(): boolean {
    return this.#isRetired;
  }

  /**
   * Runs a file system call in the child process; `started` must have resolved to true. Rejects when the signal aborts,
   * but the call may still take effect later.
   */
  call(request: Omit<FolderRequest, "id">, signal: AbortSignal): Promise<unknown> {
    return new Promise((resolve, reject) => {
      signal.throwIfAborted();
      const id = ++this.#lastId;
      const abandon = () => {
        this.#abandon(id);
        reject(signal.reason);
      };

      signal.addEventListener("abort", abandon, { once: true });
      this.#awaited.set(id, ({ result, error }) => {
        signal.removeEventListener("abort", abandon);
        if (error === undefined) resolve(result);
        else reject(Object.assign(new Error(error.message), { code: error.code }));
      });

      this.#idleTimer.refresh();
      this.#child?.send({ ...request, id }, (error) => error && this.#fail(id));
    });
  }

  async #start(): Promise<boolean> {
    const { spawn } = await import("node:child_process");
    const ownerCalls = `(${createOwnerCalls.toString()})(require("node:fs"))`;
    const calls = `(${createFolderCalls.toString()})(require("node:fs"), ${ownerCalls}, "${system.syncFlags}")`;
    const program = `(${serveFolderCalls.toString()})(require("node:fs"), ${calls})`;
    const child = spawn(process.execPath, ["--max-semi-space-size=1", "-e", program], {
      cwd: "/",
      env: { ...process.env, NODE_OPTIONS: "", UV_THREADPOOL_SIZE: String(threadCount), ELECTRON_RUN_AS_NODE: "1" },
      stdio: ["ignore", "ignore", "ignore", "ipc"],
      windowsHide: true,
      serialization: "advanced",
    });
    this.#child = child;

    return await new Promise((resolve) => {
      child.on("message", (message: FolderResponse | "started") => {
        if (message === "started") resolve(true);
        else this.#settle(message);
      });
      child.on("error", () => resolve(false));
      child.on("exit", () => {
        this.hasExited = true;
        for (const id of this.#awaited.keys()) this.#fail(id);
        resolve(false);
        // A child that failed to start is not retired until its idle timeout, so that the start is not attempted again
        // for every call.
        void this.started.then((hasStarted) => hasStarted && this.#retire());
      });
      child.unref();
      child.channel?.unref();
    });
  }

  #settle(response: FolderResponse): void {
    this.#awaited.get(response.id)?.(response);
    this.#awaited.delete(response.id);
    this.#abandoned.delete(response.id);
    if (this.#isRetired) this.#retire();
  }

  #fail(id: number): void {
    this.#settle({ id, error: { message: "the process that accesses the folder has exited", code: undefined } });
  }

  #abandon(id: number): void {
    this.#awaited.delete(id);
    this.#abandoned.add(id);
    if (this.#isRetired || this.#abandoned.size >= abandonedMax) this.#retire();
  }

  #retire(): void {
    this.#isRetired = true;
    clearTimeout(this.#idleTimer);

    if (this.#child?.pid === undefined) this.hasExited = true;
    else if (this.#awaited.size === 0) this.#child.kill("SIGKILL");
  }
}
