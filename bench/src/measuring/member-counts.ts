/**
 * Counts the work of a cluster's members during a measurement, from counters that the kernel and every server already
 * keep. Divided by the number of operations, the counts show what a put costs even when timings are too noisy.
 */
import { readdirSync, readFileSync } from "node:fs";
import { processFigures } from "@etcd-ts/test";
import type { Target } from "./servers.ts";
import { segmentsBetween, sentSegments } from "./tcp-segments.ts";

/** Map from the name of each counter to its column heading, in the order of the report's columns. */
const columns = {
  cpuUs: "CPU µs",
  wakeUps: "wake-ups",
  preemptions: "preemptions",
  reads: "reads",
  writes: "writes",
  readBytes: "bytes read",
  writtenBytes: "bytes written",
  syncs: "log syncs",
  commits: "store commits",
} as const;
type CountName = keyof typeof columns;
const names = Object.keys(columns) as CountName[];

/** The values of a member's counters, accumulated since the member started. */
export interface MemberCounts extends Readonly<Record<CountName, number>> {
  readonly isLeader: boolean;
}

/** The counters of a whole cluster at one time. */
export interface ClusterCounts {
  readonly members: readonly MemberCounts[];
  /**
   * Number of TCP data segments sent between members, about one for each socket write. Undefined for a single member,
   * or if the `ss` tool is unavailable.
   */
  readonly peerSegments: number | undefined;
}

/** Reads the current counters of all members, from /proc and `/metrics`. */
export async function readCounts(target: Target): Promise<ClusterCounts> {
  const members = target.pids.map(async (pid, i): Promise<MemberCounts> => {
    const kernel = kernelCounts(pid);
    const page = await (await fetch(`http://${target.endpoints[i]}/metrics`)).text();
    return { ...kernel, ...diskCountsOf(page), isLeader: metricIn(page, "etcd_server_is_leader") === 1 };
  });
  const { peerPorts = [] } = target;
  const peerSegments = peerPorts.length < 2 ? undefined : segmentsBetween(sentSegments(), peerPorts);
  return { members: await Promise.all(members), peerSegments };
}

/** Returns the numbers of WAL fsyncs and backend commits from a `/metrics` page of etcd-ts or Go etcd. */
export function diskCountsOf(page: string): Pick<MemberCounts, "syncs" | "commits"> {
  return {
    syncs: metricIn(page, "etcd_disk_wal_fsync_duration_seconds_count"),
    commits: metricIn(page, "etcd_disk_backend_commit_duration_seconds_count"),
  };
}

function metricIn(page: string, name: string): number {
  return Number(new RegExp(`^${name} (\\S+)$`, "m").exec(page)?.[1] ?? 0);
}

/** Returns the kernel's counters for a process: CPU time, context switches and I/O. */
export function kernelCounts(pid: number): Omit<MemberCounts, "syncs" | "commits" | "isLeader"> {
  const io = readFileSync(`/proc/${pid}/io`, "utf8");
  const numberOf = (text: string, name: string): number =>
    Number(new RegExp(`^${name}:\\s+(\\d+)`, "m").exec(text)?.[1] ?? 0);
  const threads = readdirSync(`/proc/${pid}/task`).map((id) => readFileSync(`/proc/${pid}/task/${id}/status`, "utf8"));
  const ofThreads = (name: string): number => threads.reduce((sum, text) => sum + numberOf(text, name), 0);
  return {
    cpuUs: processFigures(pid).cpuUs,
    wakeUps: ofThreads("voluntary_ctxt_switches"),
    preemptions: ofThreads("nonvoluntary_ctxt_switches"),
    reads: numberOf(io, "syscr"),
    writes: numberOf(io, "syscw"),
    readBytes: numberOf(io, "rchar"),
    writtenBytes: numberOf(io, "wchar"),
  };
}

/** A cluster's counters before and after a measurement, and the number of operations during it. */
export interface CountedWindow {
  readonly before: ClusterCounts;
  readonly after: ClusterCounts;
  readonly operations: number;
}

/** The heading of the table of counts, as Markdown. */
export const countsHead = [
  `| load | member | ${Object.values(columns).join(" | ")} | segments between members |`,
  `| --- | --- | ${names.map(() => "---").join(" | ")} | --- |`,
].join("\n");

/** Formats the counts per operation as table lines: one for each member, the leader first, and one for their sum. */
export function countsLines(name: string, window: CountedWindow): string[] {
  const rows = rowsOf(window);
  return rows.map((row, i) => {
    const who = i === 0 ? "leader" : i < rows.length - 1 ? "follower" : "all";
    return `| ${name} | ${who} | ${row.map(brief).join(" | ")} |`;
  });
}

/**
 * Returns the counters per operation during a measurement window: a row for each member, and a last row with their sum.
 * Only the last row includes TCP segments.
 */
function rowsOf({ before, after, operations }: CountedWindow): number[][] {
  const share = (count: number): number => count / Math.max(1, operations);
  const rows = after.members
    .map((member, i) => ({ member, from: before.members[i]! }))
    .sort((a, b) => Number(b.member.isLeader) - Number(a.member.isLeader))
    .map(({ member, from }) => names.map((name) => share(member[name] - from[name])));
  const sum = names.map((_, k) => rows.reduce((total, row) => total + row[k]!, 0));
  const segments = share((after.peerSegments ?? Number.NaN) - (before.peerSegments ?? Number.NaN));
  return [...rows.map((row) => [...row, Number.NaN]), [...sum, segments]];
}

function brief(value: number): string {
  if (Number.isNaN(value)) return "–";
  return value >= 100 ? String(Math.round(value)) : value.toPrecision(value >= 1 ? 3 : 2);
}
