/**
 * Reads a process's CPU time, resident memory (RSS) and open file descriptors from /proc. On systems other than Linux,
 * every figure is 0.
 */
import { existsSync, readdirSync, readFileSync } from "node:fs";

/** A sample of a process's resource usage. */
export interface ProcessFigures {
  /** User and system CPU time of all threads, including those that have exited, in microseconds. */
  readonly cpuUs: number;
  readonly rssBytes: number;
  /** The highest RSS since the process started. */
  readonly peakRssBytes: number;
  /** The private part of the RSS, without mapped files such as the store. */
  readonly ownBytes: number;
  readonly descriptors: number;
}

/**
 * Length in microseconds of the tick in which /proc counts CPU time. It is the same on every Linux that Node supports.
 */
const tickUs = 10_000;
const pageBytes = 4096;

/** Whether this system has /proc, from which `processFigures` reads. */
export const figuresAvailable = existsSync("/proc/self/stat");

/** Returns the resource usage of a process, or zeros if it has exited or the system has no /proc. */
export function processFigures(pid: number): ProcessFigures {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
    const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    const cpuUs = (Number(fields[11]) + Number(fields[12])) * tickUs;
    const status = readFileSync(`/proc/${pid}/status`, "utf8");
    const bytesOf = (name: string) => Number(new RegExp(`^${name}:\\s+(\\d+)`, "m").exec(status)?.[1] ?? 0) * 1024;
    const descriptors = readdirSync(`/proc/${pid}/fd`).length;
    const rssBytes = Number(fields[21]) * pageBytes;
    return { cpuUs, rssBytes, peakRssBytes: bytesOf("VmHWM"), ownBytes: bytesOf("RssAnon"), descriptors };
  } catch {
    return { cpuUs: 0, rssBytes: 0, peakRssBytes: 0, ownBytes: 0, descriptors: 0 };
  }
}
