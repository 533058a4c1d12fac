/** Server-level log lines with etcd's messages: the configuration, and the addresses being served. */
import type { ServerConfig } from "../../config/index.ts";
import { formatGoDuration } from "../../lib/go-duration.ts";
import type { LogFields, Logger } from "../../ports/index.ts";
import { isSecure, type MemberUrl } from "../../state/membership/index.ts";

/** The runtime, operating system and architecture of this process. */
export interface ProcessFacts {
  readonly runtime: string;
  readonly os: string;
  readonly arch: string;
}

/** Logs the configuration, the starting point for troubleshooting. The line contains no secrets. */
export function logConfiguration(log: Logger, config: ServerConfig, { runtime, os, arch }: ProcessFacts): void {
  log.info("starting an etcd server", {
    "etcd-version": config.reportedVersion,
    "go-version": runtime,
    "go-os": os,
    "go-arch": arch,
    ...memberFields(config),
    ...addressFields(config),
    ...clusterFields(config),
    ...limitFields(config),
  });
}

function memberFields(config: ServerConfig): LogFields {
  return {
    name: config.name,
    "data-dir": config.dataDir,
    "wal-dir": config.walDir ?? "",
    "force-new-cluster": config.forceNewCluster,
    "heartbeat-interval": formatGoDuration(config.heartbeatMs),
    "election-timeout": formatGoDuration(config.electionMs),
    "initial-election-tick-advance": config.initialElectionTickAdvance,
    "snapshot-count": config.snapshotCount,
    "max-wals": config.maxWals,
    "max-snapshots": config.maxSnapshots,
    "snapshot-catchup-entries": config.snapshotCatchupEntries,
    "pre-vote": config.preVote,
  };
}

function addressFields(config: ServerConfig): LogFields {
  const texts = (urls: readonly MemberUrl[]) => urls.map(({ text }) => text);
  return {
    "initial-advertise-peer-urls": config.advertisePeerUrls,
    "listen-peer-urls": texts(config.listenPeerUrls),
    "advertise-client-urls": config.advertiseClientUrls,
    "listen-client-urls": texts(config.listenClientUrls),
    "listen-metrics-urls": texts(config.listenMetricsUrls),
    cors: config.cors,
    "host-whitelist": config.hostWhitelist,
  };
}

function clusterFields(config: ServerConfig): LogFields {
  return {
    "initial-cluster": config.initialCluster,
    "initial-cluster-state": config.initialClusterState,
    "initial-cluster-token": config.initialClusterToken,
    "max-learners": config.maxLearners,
    "initial-corrupt-check": config.initialCorruptCheck,
    "corrupt-check-time-interval": formatGoDuration(config.corruptCheckMs),
    "compact-check-time-interval": formatGoDuration(config.compactHashCheckMs),
  };
}

function limitFields(config: ServerConfig): LogFields {
  const { autoCompaction, features } = config;
  const retention = {
    off: () => "0s",
    periodic: () => formatGoDuration("retentionMs" in autoCompaction ? autoCompaction.retentionMs : 0),
    revision: () => String("retentionRevisions" in autoCompaction ? autoCompaction.retentionRevisions : 0),
  };
  return {
    "quota-backend-bytes": config.quotaBackendBytes ?? -1,
    "max-request-bytes": config.maxRequestBytes,
    "max-concurrent-streams": config.maxConcurrentStreams,
    "feature-gates": features.map(({ name, isEnabled }) => `${name}=${isEnabled}`).join(","),
    "auto-compaction-mode": autoCompaction.mode === "off" ? "periodic" : autoCompaction.mode,
    "auto-compaction-retention": retention[autoCompaction.mode](),
    // etcd 3.7 always logs `write-only`, regardless of `--v2-deprecation`.
    "v2-deprecation": "write-only",
  };
}

/** Logs that clients are served at an address, and whether the traffic is encrypted. */
export function logServing(log: Logger, url: MemberUrl, address: string): void {
  const fields = { traffic: "grpc+http", address };
  if (isSecure(url)) log.info("serving client traffic securely", fields);
  else log.info("serving client traffic insecurely; this is strongly discouraged!", fields);
}
