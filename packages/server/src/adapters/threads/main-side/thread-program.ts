/**
 * Starts the program of an I/O thread. A thread may start months after the member, when an upgrade has replaced or
 * removed the installation. So the program is read once, when the member starts, and on Linux a thread loads nothing
 * from the installation.
 */
import { existsSync, openSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { Socket } from "node:net";
import { fileURLToPath } from "node:url";
import { MessageChannel, Worker } from "node:worker_threads";
import type { ThreadCommand, ThreadData, ThreadMessage } from "../thread-messages.ts";

/** The subset of Node's `Worker` API that `IoThread` uses, so that tests can replace it. */
export interface ThreadHandle {
  readonly performance?: { eventLoopUtilization(): { readonly active: number } };
  postMessage(command: ThreadCommand, transfer?: never[]): void;
  on(event: "message", listener: (message: ThreadMessage) => void): unknown;
  on(event: "error", listener: (error: Error) => void): unknown;
  on(event: "exit", listener: () => void): unknown;
  terminate(): unknown;
}

/** Starts one thread. May throw; a later failure is an `error` event, followed by `exit`. */
export type StartThread = (data: ThreadData) => ThreadHandle;

/**
 * The `Worker` options of an I/O thread. Its objects live for only one request, so a small young generation is enough.
 */
const workerOptions = { execArgv: [], resourceLimits: { maxYoungGenerationSizeMb: 12 } };

/** The only package that an I/O thread's bundle loads. The bundle needs only its native addon, not its JavaScript. */
const checksumPackage = "@node-rs/crc32";
const openFiles = "/proc/self/fd";

/** The script of a worker, which runs the bundle from memory as a CommonJS module. */
const bootstrap = `
  const { bundle, filename, addonFile } = require("node:worker_threads").workerData.program;

  function load(name) {
    if (name.startsWith("node:")) return require(name);
    if (name !== "${checksumPackage}" || addonFile === undefined) return require("node:module").createRequire(filename)(name);

    const addon = { exports: {} };
    process.dlopen(addon, addonFile);
    return addon.exports;
  }

  const run = require("node:vm").compileFunction(Buffer.from(bundle).toString(), ["require", "module", "__filename"], { filename });
  run(load, { exports: {} }, filename);
`;

/** Returns the function that starts threads. Throws if their program cannot be read. */
export function loadThreadProgram(): StartThread {
  // Unit tests run the compiled modules, without a bundle.
  if (!import.meta.url.endsWith(".cjs")) {
    const entry = new URL("../io-thread-main.js", import.meta.url);
    return (data) => new Worker(entry, { ...workerOptions, workerData: { data } });
  }

  const filename = fileURLToPath(new URL("io-thread.cjs", import.meta.url));
  const program = { filename, bundle: sharedCopyOf(readFileSync(filename)), addonFile: retainChecksumAddon() };
  return (data) => new Worker(bootstrap, { ...workerOptions, eval: true, workerData: { data, program } });
}

/**
 * Returns whether Node can transfer sockets to threads. The probe posts an unconnected socket: a Node version that
 * supports transfers rejects it because of its state, and other versions because of its type.
 */
export function canTransferSockets(): boolean {
  const socket = new Socket();
  const { port1 } = new MessageChannel();

  try {
    port1.postMessage(socket, [socket as never]);
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "ERR_WORKER_HANDLE_NOT_TRANSFERABLE";
  } finally {
    port1.close();
  }
}

/** Copies the content into shared memory, so that it need not be copied again for each thread. */
function sharedCopyOf(content: Buffer): SharedArrayBuffer {
  const memory = new SharedArrayBuffer(content.length);
  content.copy(new Uint8Array(memory));
  return memory;
}

/**
 * Returns a path to the native CRC32 addon that this thread has loaded, or undefined if it uses none. On Linux, the
 * path refers to an open descriptor, so it stays valid if the file is removed (see `system/native-libraries.ts`).
 */
function retainChecksumAddon(): string | undefined {
  const require = createRequire(import.meta.url);
  const file = Object.keys(require.cache).find((path) => /crc32\.[^/]+\.node$/.test(path));
  if (file === undefined || !existsSync(openFiles)) return file;

  return `${openFiles}/${openSync(file, "r")}`;
}
