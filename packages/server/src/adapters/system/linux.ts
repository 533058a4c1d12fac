/** The calls of Linux, with glibc or musl. */
import { openSync, readdirSync, readSync } from "node:fs";
import { readProcFile } from "../read-proc-file.ts";
import { cFunction } from "./native-libraries.ts";
import { posixFiles, tryFlock, wasLocked } from "./posix.ts";
import { stopProcessTree } from "./process-tree.ts";
import type { ResidentMemory, SystemCalls } from "./system-calls.ts";

const pageBytes = 4096;
const madviseDontNeed = 4;
/** `F_OFD_SETLK` locks an open file description. It does not conflict with flock(2). */
const setDescriptionLock = 37;

/** See `SystemCalls` for the contract of each call. */
export const linux: SystemCalls = {
  ...posixFiles,
  descriptorFolder: "/proc/self/fd",
  socketPathBytesMax: 107,
  keepaliveOptions: { interval: 5, count: 6 },
  stopProcessTree: (pid) => stopProcessTree(pid, readProcesses),
  descriptorLimit: () =>
    Number(/^Max open files\s+(\d+)/m.exec(readProcFile("/proc/self/limits"))?.[1] ?? Number.POSITIVE_INFINITY),

  tryLock(descriptor, kind) {
    if (kind === "bbolt") return tryFlock(descriptor);

    // A `struct flock` for the whole file is `F_WRLCK`, followed by zeros.
    const wholeFile = new Int16Array(16).fill(1, 0, 1);
    return wasLocked(cFunction("int fcntl(int, int, void *)")(descriptor, setDescriptionLock, wholeFile));
  },

  // A large `bsize` may be only the preferred size of a transfer: virtiofs reports 1 MiB, and counts in 4 KiB.
  async blockBytes(path, bsize) {
    if (bsize <= pageBytes) return bsize;

    // `f_frsize` is the second of the structure's 14 words.
    const words = new BigUint64Array(32);
    const statvfs = cFunction("int statvfs(const char *, _Out_ void *)");
    const result = await new Promise((resolve) =>
      statvfs.async(path, words, (_: unknown, code: number) => resolve(code)),
    );
    if (result !== 0) throw new Error(`statvfs ${path} has failed`);
    return Number(words[1]);
  },

  memory: {
    openMeter,
    trim: () => callIfPresent("int malloc_trim(size_t)", 0),

    releaseMappedPages() {
      // Release only shared, read-only mappings, whose pages can be read from the file again. No other thread unmaps
      // them meanwhile.
      const mappings = readProcFile("/proc/self/maps").matchAll(/^([0-9a-f]+)-([0-9a-f]+) r--s .*\/data\.mdb\b/gm);
      for (const [, from, to] of mappings) {
        const start = BigInt(`0x${from}`);
        callIfPresent("int madvise(uintptr_t, size_t, int)", start, BigInt(`0x${to}`) - start, madviseDontNeed);
      }
    },
  },
};

const missing = new Set<string>();

/** Calls a C function, unless koffi or the function is missing, as `malloc_trim` is in musl. */
function callIfPresent(declaration: string, ...values: (number | bigint)[]): void {
  try {
    if (!missing.has(declaration)) cFunction(declaration)(...values);
  } catch {
    missing.add(declaration);
  }
}

function openMeter(): () => ResidentMemory | undefined {
  const text = Buffer.alloc(8192);
  let descriptor: number | undefined;

  const measure = () => {
    try {
      descriptor ??= openSync("/proc/self/status", "r");
      const status = text.toString("latin1", 0, readSync(descriptor, text, 0, text.length, 0));
      const anonymousBytes = fieldBytes(status, "RssAnon");
      const mappedBytes = (fieldBytes(status, "RssFile") ?? 0) + (fieldBytes(status, "RssShmem") ?? 0);
      return anonymousBytes === undefined ? undefined : { anonymousBytes, mappedBytes };
    } catch {
      return undefined;
    }
  };
  measure();
  return measure;
}

function fieldBytes(status: string, name: string): number | undefined {
  const at = status.indexOf(`\n${name}:`);
  return at < 0 ? undefined : 1024 * Number.parseInt(status.slice(at + name.length + 2, at + name.length + 32), 10);
}

function readProcesses(): string[][] {
  const pids = readdirSync("/proc").filter((name) => /^\d+$/.test(name));
  return pids.map((pid) => {
    const stat = readProcFile(`/proc/${pid}/stat`);
    return stat === "" ? [pid] : [pid, ...stat.slice(stat.lastIndexOf(")") + 2).split(" ", 2)];
  });
}
