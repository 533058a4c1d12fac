/**
 * Measures the CPU, network and disk use of a cluster's members, from the kernel's counters and from `/metrics`. Linux
 * only.
 */
import { once } from "node:events";
import { existsSync, readFileSync, statSync } from "node:fs";
import { get } from "node:https";
import { text } from "node:stream/consumers";
import { type ProcessCluster, readTlsFiles } from "@etcd-ts/test";
import { diskCountsOf, kernelCounts } from "../../measuring/member-counts.ts";
import { segmentsBetween, segmentsSince, sentSegments } from "../../measuring/tcp-segments.ts";
import { sharedCertificate } from "../shapes/index.ts";

const sectorBytes = 512;

/** The average resource usage of a member over a period. A figure that this machine cannot measure is NaN. */
export interface Costs {
  readonly seconds: number;
  readonly cpuMs: number;
  /** The number of voluntary context switches of all threads. */
  readonly wakeUps: number;
  /** The number of TCP segments with data that were sent. On loopback, each socket write sends one segment. */
  readonly socketWrites: number;
  /** The number of socket writes to other members. One write may carry several Raft messages. */
  readonly peerWrites: number;
  readonly walSyncs: number;
  readonly backendCommits: number;
  /** KiB written to the block device of the data directories, by any process and by the file system's journal. */
  readonly deviceKib: number;
}

/**
 * Runs `work`, and returns its result and the members' costs while it ran. The cluster must use `sharedCertificate`.
 */
export async function measureCosts<T>(cluster: ProcessCluster, work: () => Promise<T>): Promise<[T, Costs]> {
  const pids = cluster.processes.map(({ pid }) => pid);
  const peerPorts = cluster.members.map(({ ports }) => ports[1]);

  // Serving `/metrics` costs CPU time, so the disk counts are fetched outside the two readings of the kernel's
  // counters.
  const diskBefore = await readDiskCounts(cluster);
  const segmentsBefore = sentSegments();
  const before = readKernelCounts(cluster);
  const result = await work();
  const after = readKernelCounts(cluster);
  const segments = segmentsSince(segmentsBefore)?.filter(({ pid }) => pids.includes(pid));
  const diskAfter = await readDiskCounts(cluster);

  const costs = {
    seconds: (after.nowMs - before.nowMs) / 1000,
    cpuMs: (after.cpuUs - before.cpuUs) / 1000 / pids.length,
    wakeUps: (after.wakeUps - before.wakeUps) / pids.length,
    socketWrites: (segments === undefined ? Number.NaN : sumOf(segments, "count")) / pids.length,
    peerWrites: (segmentsBetween(segments, peerPorts) ?? Number.NaN) / pids.length,
    walSyncs: (diskAfter.syncs - diskBefore.syncs) / pids.length,
    backendCommits: (diskAfter.commits - diskBefore.commits) / pids.length,
    deviceKib: (after.deviceBytes - before.deviceBytes) / 1024 / pids.length,
  };
  return [result, costs];
}

function readKernelCounts({ processes, dir }: ProcessCluster) {
  const counts = processes.map(({ pid }) => kernelCounts(pid));
  return {
    nowMs: performance.now(),
    cpuUs: sumOf(counts, "cpuUs"),
    wakeUps: sumOf(counts, "wakeUps"),
    deviceBytes: bytesWrittenToDeviceOf(dir),
  };
}

async function readDiskCounts({ members }: ProcessCluster) {
  const tls = readTlsFiles(await sharedCertificate());
  const reading = members.map(async ({ clientUrl }) => {
    const [response] = await once(get(`${clientUrl}/metrics`, { ...tls, agent: false }), "response");
    return diskCountsOf(await text(response));
  });

  const counts = await Promise.all(reading);
  return { syncs: sumOf(counts, "syncs"), commits: sumOf(counts, "commits") };
}

/**
 * Returns the number of bytes written so far to the block device that holds `dir`, or NaN if it is not on a block
 * device. Source: Linux's Documentation/block/stat.rst, and makedev(3).
 */
function bytesWrittenToDeviceOf(dir: string): number {
  const { dev } = statSync(dir);
  const major = (dev >>> 8) & 0xfff;
  const minor = (dev & 0xff) | ((dev >>> 12) & 0xfff00);
  const path = `/sys/dev/block/${major}:${minor}/stat`;
  if (!existsSync(path)) return Number.NaN;

  const sectorsWritten = readFileSync(path, "utf8").trim().split(/\s+/)[6];
  return Number(sectorsWritten) * sectorBytes;
}

function sumOf<Name extends string>(records: readonly Record<Name, number>[], name: Name): number {
  return records.reduce((sum, record) => sum + record[name], 0);
}
