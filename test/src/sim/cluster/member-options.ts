/** The settings of simulated members, and the sizes and intervals that vary by seed so that rare code runs. */

import { SeededRandom } from "@etcd-ts/server/testing";
import type { Settings } from "../host/config-of.ts";
import type { Plan } from "../models/schedule/step.ts";
import { Network } from "./network.ts";

/** The parts of a plan that determine its members' settings. */
export type ClusterSettings = Pick<Plan, "bootstrapMembers" | "snapshotCount" | "tickAdvance" | "preVote"> &
  Partial<Pick<Plan, "tuning">>;

type Tuning = Pick<Plan, "tuning" | "memoryLimitBytes" | "usesEtcdFormats" | "requestIdPercent" | "releases">;

/** Returns the settings in which a host's member differs from the defaults of the flags. */
export function memberOptions(cluster: ClusterSettings, index: number): Settings {
  const { bootstrapMembers, snapshotCount, tickAdvance, preVote, tuning } = cluster;
  const names = Array.from({ length: bootstrapMembers }, (_, one) => `m${one}=${Network.urlOf(one)}`);
  return {
    name: `m${index}`,
    initialCluster: names.join(","),
    initialClusterToken: "simulation",
    advertisePeerUrls: [Network.urlOf(index)],
    advertiseClientUrls: [`http://10.0.0.${index + 1}:2379`],
    preVote,
    initialElectionTickAdvance: tickAdvance,
    snapshotCount,
    snapshotCatchupEntries: 10,
    maxSnapshots: 3,
    watchProgressNotifyIntervalMs: 1000,
    applySliceKeys: 1,
    compactionSleepMs: 2,
    maxWals: 2,
    ...tuning,
  };
}

/** Chooses the sizes and intervals of a schedule's members. */
export function drawTuning(seed: number): Tuning {
  const random = new SeededRandom(seed * 11 + 13_000_000);
  const pick = <T>(...from: readonly T[]) => from[random.below(from.length)]!;

  const tuning: Plan["tuning"] = {
    snapshotCatchupEntries: pick(1, 10, 10, 100),
    maxSnapshots: pick(0, 1, 3, 3),
    maxWals: pick(0, 1, 2, 2),
    compactionBatchLimit: pick(2, 1000),
    applySliceKeys: pick(1, 1, 3, 1000),
    leaseCheckpointMs: pick(500, 1_500, 4_000, 300_000),
    strictReconfigCheck: pick(true, true, false),
    initialCorruptCheck: pick(false, true),
    corruptCheckMs: pick(0, 0, 3_000),
    compactHashCheckMs: pick(0, 0, 2_000),
    walTuning: {
      segmentSizeBytes: pick(4, 16, 16, 64) * 1024,
    },
    compactionSleepMs: pick(2, 2, 2, 10),
    raftTuning: boundWindow(pick(64, 512, 512 * 1024, 512 * 1024), pick(2, 8, 512, 512)),
  };
  const memoryLimitBytes = pick(undefined, 16 * 1024 * 1024);

  // etcd's snapshot format has the v2 keys only before 3.6.
  const usesEtcdFormats = pick(false, false, false, false, true);

  const requestIdPercent = pick(0, 30, 60, 90);
  const releases = pick("current", "current", "current", "mixed", "misreported");
  const requestIdLimits = { windowCount: pick(3, 16, 1_000, 1_000), resultBytes: pick(4, 16, 1_024) * 1024 };

  const catchesUpFromWal = pick(false, true);

  // A compaction of many small batches then spans several commits, so that crashes and snapshots interrupt it.
  const slowCompaction = tuning.compactionBatchLimit === 2 && pick(false, true) && { compactionSleepMs: 60 };

  const all = {
    ...tuning,
    ...slowCompaction,
    requestIdLimits,
    catchesUpFromWal,
    ...(usesEtcdFormats && { reportedVersion: "3.5.21" }),
  };
  return { tuning: all, memoryLimitBytes, usesEtcdFormats, requestIdPercent, releases };
}

/**
 * Narrows the window of tiny messages. The simulated network reorders messages, and each rejected append can make the
 * leader send its whole window again. With hundreds of messages in it, catching up would take millions of events.
 */
function boundWindow(messageBytesMax: number, inflightMessagesMax: number) {
  const isTiny = messageBytesMax <= 512;
  return { messageBytesMax, inflightMessagesMax: isTiny ? Math.min(inflightMessagesMax, 16) : inflightMessagesMax };
}
