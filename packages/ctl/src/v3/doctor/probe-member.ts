/**
 * Builds a member's report from the APIs that every etcd serves: Status, a linearizable read, `/version` and
 * `/metrics`.
 */
import { EtcdError, services } from "@etcd-ts/client";
import { doctorpb, grpcCodes } from "@etcd-ts/proto";
import { type CheckName, catchUpMsMax } from "@etcd-ts/server";
import { bytesOf } from "../../text/index.ts";
import type { Reached } from "../contacts.ts";
import { type Sample, samplesOf } from "../member-figures.ts";
import { pageUrl } from "../page-url.ts";
import type { Session } from "../session.ts";

/** The input of `probeMember`: a member, and the endpoint at which it has responded to Status. */
export interface ProbeTarget {
  readonly member: doctorpb.ExaminedMember;
  readonly contact: Reached;
  /** A Raft index that the cluster had committed before the probe. */
  readonly commitIndex: number;
}

const pollMs = 100;

/**
 * Resolves with the member's report and its clock's offset from the local clock. Checks that could not be performed are
 * listed as unchecked.
 */
export async function probeMember(
  session: Session,
  target: ProbeTarget,
): Promise<{ report: doctorpb.MemberReport; clock: doctorpb.ClockOffset | undefined }> {
  const { member, contact } = target;
  const { endpoint } = contact;
  const [{ status, isCurrent }, backup, version, metrics] = await Promise.all([
    catchUp(session, target),
    backupOf(contact),
    timedPage(session, { endpoint, path: "/version" }),
    timedPage(session, { endpoint, path: "/metrics" }),
  ]);

  const samples = metrics?.status === 200 ? samplesOf(metrics.text) : [];
  const metric = (name: string) => samples.find((sample) => sample.name === name)?.value;
  const quotaBytes = Math.max(0, status.dbSizeQuota || (metric("etcd_server_quota_backend_bytes") ?? 0));
  const usedBytes = metric("etcd_server_quota_backend_used_bytes") ?? status.dbSize;
  const usesTls = [...member.peerUrls, ...member.clientUrls].some((url) => /^(https|unixs):/.test(url));
  const fsyncMs = medianFsyncMs(samples);
  const expiresMs = version?.certificateExpiresMs;

  const unchecked: CheckName[] = ["space", "settings"];
  if (usesTls) unchecked.push("certificates");
  if (backup === undefined) unchecked.push("backup");
  if (fsyncMs === undefined) unchecked.push("fsync");
  if (samples.length === 0) unchecked.push("members");

  const report = doctorpb.MemberReport.create({
    version: status.version,
    ownVersion: ownVersionOf(samples),
    compactRevision: metric("etcd_debugging_mvcc_compact_revision") ?? 0,
    leaderId: status.leader,
    isCurrent,
    commitIndex: status.raftIndex,
    appliedIndex: status.raftAppliedIndex,
    revision: status.header?.revision ?? 0,
    links: linksOf(samples),
    alarms: status.errors.flatMap(alarmOf),
    settings: quotaBytes > 0 ? [{ name: "quota-backend-bytes", value: String(quotaBytes) }] : [],
    certificates: expiresMs === undefined ? [] : [doctorpb.Certificate.create({ flag: "cert-file", expiresMs })],
    fsyncMs: fsyncMs ?? 0,
    space: doctorpb.Space.create({ usedBytes, quotaBytes, fileBytes: status.dbSize, freeDiskBytes: -1 }),
    backup,
    unchecked,
  });
  return { report, clock: version?.clock };
}

/** Waits for the member to catch up. A learner rejects linearizable reads, so its applied index is polled. */
async function catchUp(session: Session, { contact, commitIndex }: ProbeTarget) {
  const first = contact.status;
  const { shell } = session;
  const options = { timeoutMs: catchUpMsMax };
  const refresh = () => contact.call(services.Maintenance.Status, {}, options).catch(() => first);
  if (!first.isLearner) {
    const isCurrent = await contact.call(services.KV.Range, { key: bytesOf("health"), countOnly: true }, options).then(
      () => true,
      // If the read is denied, list the members instead, which is also linearizable and needs no permission for a key.
      (error) => isCode(error, grpcCodes.permissionDenied) && listsMembers(contact),
    );
    return { status: await refresh(), isCurrent };
  }
  for (const endMs = shell.elapsedMs() + catchUpMsMax; ; await shell.sleep(pollMs)) {
    const status = await refresh();
    const isCurrent = status.leader !== 0n && status.raftAppliedIndex >= commitIndex;
    if (isCurrent || shell.elapsedMs() >= endMs) return { status, isCurrent };
  }
}

function listsMembers(contact: Reached): Promise<boolean> {
  return contact.call(services.Cluster.MemberList, { linearizable: true }, { timeoutMs: catchUpMsMax }).then(
    () => true,
    () => false,
  );
}

/**
 * Resolves with the backup status, or undefined if it is unknown. Go etcd has no continuous backup, so its status is
 * empty.
 */
function backupOf(contact: Reached) {
  const method = services.Backup.Status;
  return contact
    .call(method, {})
    .catch((error) => (isCode(error, grpcCodes.unimplemented) ? method.response.create({}) : undefined));
}

function isCode(error: unknown, code: number): boolean {
  return error instanceof EtcdError && error.grpc === code;
}

/**
 * Fetches an HTTP page, and estimates the server's clock offset from the Date header. Resolves with undefined if the
 * fetch fails.
 */
export async function timedPage(
  session: Session,
  { endpoint, path }: { readonly endpoint: string; readonly path: string },
) {
  const { shell, timeoutMs } = session;
  const tls = await session.cluster();
  const url = await pageUrl(session, endpoint, path);
  const sentMs = shell.nowMs();
  const page = await shell.fetchPage({ url, tls, timeoutMs }).catch(() => undefined);
  const dateMs = Date.parse(page?.headers["date"] ?? "");
  const clock = Number.isNaN(dateMs) ? undefined : { minMs: dateMs - shell.nowMs(), maxMs: dateMs + 1_000 - sentMs };
  return page && { ...page, clock };
}

/**
 * Returns the lower bound of the histogram bucket that holds the median duration of all WAL fsyncs since the member
 * started.
 */
function medianFsyncMs(samples: readonly Sample[]): number | undefined {
  const buckets = samples.filter(({ name }) => name === "etcd_disk_wal_fsync_duration_seconds_bucket");
  const total = buckets.at(-1)?.value;
  if (total === undefined) return undefined;
  const below = buckets.findLast(({ value }) => 2 * value < total);
  return Math.round(1_000 * Number(/le="([^"]+)"/.exec(below?.labels ?? "")?.[1] ?? 0));
}

function ownVersionOf(samples: readonly Sample[]): string {
  const build = samples.find(({ name }) => name === "etcd_ts_build_info");
  return /\bversion="([^"]*)"/.exec(build?.labels ?? "")?.[1] ?? "";
}

function linksOf(samples: readonly Sample[]): doctorpb.PeerLink[] {
  return samples.flatMap(({ name, labels, value }) => {
    const id = name === "etcd_network_active_peers" ? /Remote="([0-9a-f]+)"/.exec(labels)?.[1] : undefined;
    return id === undefined ? [] : [{ id: BigInt(`0x${id}`), isConnected: value > 0, missingEntries: 0 }];
  });
}

/**
 * Parses an alarm as Status lists it: `memberID:123 alarm:NOSPACE`. Unlike Status, the Alarm RPC needs a quorum and
 * writes to the log.
 */
function alarmOf(text: string): doctorpb.ActiveAlarm[] {
  const name = /\balarm:\s*([A-Z]+)/.exec(text)?.[1];
  return name === undefined ? [] : [{ name, memberId: BigInt(/memberID:\s*(\d+)/.exec(text)?.[1] ?? 0) }];
}
