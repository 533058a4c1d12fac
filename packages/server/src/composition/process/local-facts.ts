/** The part of a member's report for `etcdctl doctor` that comes from its configuration and its optional features. */
import { doctorpb } from "@etcd-ts/proto";
import { absolutePath, certificateExpiries } from "../../adapters/index.ts";
import type { ServerConfig } from "../../config/index.ts";
import { backupStatusResponse } from "../../features/backup/index.ts";
import type { FullMember } from "../../features/index.ts";
import { memoryProblem } from "../../features/limits/index.ts";
import { formatGoDuration } from "../../lib/go-duration.ts";
import { shellWord } from "../../lib/shell-word.ts";
import { securityFacts } from "./security-facts.ts";

/** The inputs of `localFacts`, other than the configuration. */
export interface FactSources {
  readonly member: FullMember;
  /** Returns why the audit log makes the member refuse requests, if it does. */
  readonly auditFailure: (() => string | undefined) | undefined;
  /** Returns the warnings about APIs that are open without a login. */
  accessWarnings(): readonly string[];
}

const replicaLagMsMax = 120_000;

/**
 * Returns this member's settings, certificates and problems for `etcdctl doctor`. The result contains no secrets and no
 * store keys.
 */
export function localFacts(config: ServerConfig, sources: FactSources): Partial<doctorpb.MemberReport> {
  const backup = sources.member.backupStatus();
  const settings = {
    ...settingsOf(config),
    "backup-url": backup?.url ?? "",
    ...(backup && { "backup-key-file": backup.keyId === undefined ? "" : `key ID ${backup.keyId}` }),
  };
  return {
    settings: Object.entries(settings).map(([name, value]) => ({ name, value: String(value) })),
    certificates: [...certificateExpiries(config.clientTls, ""), ...certificateExpiries(config.peerTls, "peer-")],
    security: securityFacts(config, sources.member.auth.store.isEnabled),
    // Report no backup for a replica, because it starts its backup only when it is promoted.
    backup: backupStatusResponse(sources.member.isReadOnly ? undefined : backup),
    backupIntervalMs: Math.round(config.backup?.intervalMs ?? 0),
    problems: [...problemsOf(config, sources)].map((problem) => doctorpb.Problem.create(problem)),
    dataDir: absolutePath(config.dataDir),
    walDir: absolutePath(config.walDir),
    podNamespace: config.podNamespace ?? "",
    backupUrl: config.backup?.url ?? "",
    backupKeyFile: absolutePath(config.backup?.keyFile),
    lacksBootstrapFromBackup:
      config.backup?.bootstraps === false && config.join !== undefined && config.restoreArgs === undefined,
  };
}

/**
 * Returns the settings that should be equal on all members. If they differ, behaviour depends on which member is the
 * leader or serves the request.
 */
function settingsOf(config: ServerConfig): Record<string, string | number | boolean> {
  const { autoCompaction: compaction, autopilot, backup } = config;
  const retention = (ms: number) => (Number.isFinite(ms) ? formatGoDuration(ms) : "off");
  return {
    "quota-backend-bytes": config.quotaBackendBytes ?? "no quota",
    "auto-compaction-retention":
      compaction.mode === "off"
        ? "off"
        : compaction.mode === "periodic"
          ? retention(compaction.retentionMs)
          : `${compaction.retentionRevisions} revisions`,
    "early-compaction": config.earlyCompaction,
    "heartbeat-interval": config.heartbeatMs,
    "election-timeout": config.electionMs,
    "pre-vote": config.preVote,
    "max-request-bytes": config.maxRequestBytes,
    "max-txn-ops": config.maxTxnOps,
    "auth-token": config.authToken.kind,
    "client-cert-auth": config.clientTls.clientCertAuth,
    "client-cert-spiffe": config.clientCertSpiffe,
    "dead-member-timeout": formatGoDuration(autopilot.deadMemberMs),
    "target-voters": autopilot.targetVoters ?? "",
    "min-voters": autopilot.minVoters,
    "slow-disk-timeout": formatGoDuration(autopilot.slowDiskMs),
    ...(backup && { "backup-retention": retention(backup.retentionMs) }),
  };
}

function* problemsOf(
  config: ServerConfig,
  { member, auditFailure, accessWarnings }: FactSources,
): Iterable<Partial<doctorpb.Problem>> {
  const audit = auditFailure?.();
  if (audit !== undefined)
    yield { message: audit, command: `df -h ${shellWord(absolutePath(config.audit?.path))}`, isCritical: true };

  const { sizes, currentRevision, compactRevision } = member.store;
  const history = { memoryBytes: sizes.historyMemoryBytes, currentRevision, compactRevision };
  const shortage = memoryProblem(member.overload.memory, { ...history, compactsEarly: config.earlyCompaction });
  if (shortage !== undefined) yield shortage;

  const { problem, lagMs } = member.replica.status();
  if (member.isLeader && (problem !== "" || lagMs > replicaLagMsMax)) {
    const reason = problem || `it is ${formatGoDuration(lagMs)} behind`;
    const message = `The replica does not keep up with its primary: ${reason}`;
    yield { message, command: "etcdctl replica status", isCritical: false };
  }
  // Access warnings follow from the replicated auth state, so only the leader reports them.
  if (member.isLeader)
    for (const message of accessWarnings()) yield { message, command: "etcdctl auth status", isCritical: false };
}
