/** The member options that tests on fakes start from. */
import type { MemberOptions } from "../index.ts";

const url = "http://localhost:2380";
/** Default options for a single-member cluster. Tests override what they need. */
export const baseOptions = {
  name: "m1",
  dataDir: "m1.etcd",
  walDir: undefined,
  initialCluster: `m1=${url}`,
  initialClusterState: "new",
  initialClusterToken: "etcd-cluster",
  strictReconfigCheck: true,
  advertisePeerUrls: [url],
  advertiseClientUrls: ["http://localhost:2379"],
  heartbeatMs: 100,
  electionMs: 1000,
  preVote: true,
  snapshotCount: 10_000,
  snapshotCatchupEntries: 5000,
  maxSnapshots: 5,
  maxWals: 5,
  autoCompaction: { mode: "off" },
  warningApplyMs: 100,
  quotaBackendBytes: undefined,
  maxRequestBytes: 1.5 * 1024 * 1024,
  maxTxnOps: 128,
  maxLearners: 1,
  watchProgressNotifyIntervalMs: 600_000,
  compactionBatchLimit: 1000,
  compactionSleepMs: 10,
  version: "3.7.1",
} satisfies MemberOptions;
