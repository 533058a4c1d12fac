/** The doctor's checks of storage: alarms, space, fsync latency and the backup. */

import { type doctorpb, formatGoDuration } from "@etcd-ts/proto";
import { shellWord } from "../../lib/shell-word.ts";
import { largestPart, type SpaceCause } from "../../member/index.ts";
import { formatId } from "../../state/membership/index.ts";
import { inspect, runOn, type Step } from "./advice.ts";
import { isLeaderless } from "./availability.ts";
import { type ClusterView, endpointsOf } from "./cluster-view.ts";
import { type Fault, nameOf, namesOf, type Reporting, reporting } from "./finding.ts";
import { rejoinSteps } from "./waiting-advice.ts";

const mebibyte = 1024 * 1024;
const quotaShareMax = 0.8;
/** The minimum free disk space for the WAL: room for two segments of 64 MB. */
const freeDiskBytesMin = 128 * mebibyte;
/**
 * The maximum median WAL fsync latency: half the default heartbeat interval. It allows for up to 30 ms of CPU wait on a
 * busy machine.
 */
const fsyncMsMax = 50;
const backupLagMsMax = 60_000;

/** Reports the active alarms that the members know of. */
export function* checkAlarms(view: ClusterView): Iterable<Fault> {
  const { members } = view;
  const reports = reporting(members).map(({ report }) => report);
  // Prefer the alarms of up-to-date members, because a member that is behind may still report an alarm that has been
  // disarmed.
  const current = reports.filter(({ isCurrent }) => isCurrent);
  const alarms = (current.length > 0 ? current : reports).flatMap((report) => report.alarms);
  const names = new Set(alarms.map((alarm) => alarm.name));

  // `alarm disarm` clears all alarms, so the condition for CORRUPT must appear in the advice for every alarm.
  const disarm: Step = {
    action: { kind: "disarmAlarms" },
    ...(names.has("CORRUPT") && { condition: "the corrupt member has been replaced" }),
  };

  for (const name of names) {
    const raised = members.filter(({ id }) => alarms.some((alarm) => alarm.name === name && alarm.memberId === id));
    const isFull = name === "NOSPACE";
    const remedy = isFull ? spaceRemedy(raised[0]?.report?.space) : "Replace the member whose hash differs first.";
    const steps = isFull ? reclaimSteps(view) : [inspect("endpoint hashkv --cluster")];

    const message =
      `The ${name} alarm is active${raised.length > 0 ? ` for ${namesOf(raised)}` : ""}, ` +
      `so writes are rejected. ${remedy}`;
    // Deletions still commit under NOSPACE.
    yield { check: "alarms", severity: "critical", message, steps: [...steps, disarm], stopsWrites: !isFull };
  }
}

/** Finds stores that are near their quota or cannot hold the retention, and disks that are nearly full. */
export function* checkSpace(view: ClusterView): Iterable<Fault> {
  const { members } = view;
  const warning = { check: "space", severity: "warning" } as const;
  for (const member of reporting(members)) {
    if (member.report.space === undefined) continue;
    const { usedBytes, quotaBytes, fileBytes, freeDiskBytes, retentionLimitedBy } = member.report.space;
    if (quotaBytes > 0 && usedBytes > quotaShareMax * quotaBytes) {
      const share = Math.floor((100 * usedBytes) / quotaBytes);
      const remedy = spaceRemedy(member.report.space);
      const message = `${nameOf(member)} uses ${share} % of its quota of ${sizeOf(quotaBytes)}. ${remedy}`;
      yield { ...warning, message, steps: reclaimSteps(view) };
    }

    if (retentionLimitedBy) {
      const message =
        `The retention is not being met: ${nameOf(member)} has compacted history early, and the oldest revision is ` +
        `${member.report.compactRevision}. Raise ${retentionLimitedBy}, or lower --auto-compaction-retention.`;
      yield { ...warning, message, steps: [inspect("usage")] };
    }

    // Defragmentation and an incoming snapshot need room for a second copy.
    const neededBytes = freeDiskBytesMin + Math.min(usedBytes, fileBytes);
    if (freeDiskBytes >= 0 && freeDiskBytes < neededBytes) {
      const message =
        `${nameOf(member)} has ${sizeOf(freeDiskBytes)} of free disk space, ` +
        `but needs ${sizeOf(neededBytes)} for its WAL and a copy of its store. Free space or enlarge the disk.`;
      yield {
        ...warning,
        message,
        steps: [runOn(nameOf(member), ["df", "-h", member.report.dataDir].filter(Boolean))],
      };
    }
  }
}

/** Finds members whose disk is too slow for the WAL. */
export function* checkFsync(view: ClusterView): Iterable<Fault> {
  const { members } = view;

  for (const member of reporting(members)) {
    const { fsyncMs, leaderId } = member.report;
    if (fsyncMs <= fsyncMsMax) continue;
    const message =
      `The median WAL fsync of ${nameOf(member)} takes ${formatGoDuration(fsyncMs)}. ` +
      "Give it a faster or dedicated disk (--wal-dir).";
    const faster = reporting(members).find(
      ({ isLearner, report }) => !isLearner && report.isCurrent && report.fsyncMs <= fsyncMsMax,
    );

    const steps = [runOn(nameOf(member), ["vmstat", "-d", "1", "5"])];
    if (leaderId === member.id && faster !== undefined)
      steps.push({
        action: { kind: "moveLeader", memberId: formatId(faster.id) },
        endpoints: endpointsOf(view, member),
      });
    yield { check: "fsync", severity: "warning", message, steps };
  }
}

/** Finds a continuous backup that cannot be restored, or that is behind. */
export function* checkBackup(view: ClusterView): Iterable<Fault> {
  const backups = reporting(view.members).flatMap((member) => {
    const { backup, backupIntervalMs } = member.report;
    return backup === undefined || backup.url === "" ? [] : [{ ...backup, member, backupIntervalMs }];
  });
  const isWorking = backups.some(
    ({ uploading, error, newestRestorable }) => uploading && error === "" && newestRestorable !== undefined,
  );

  const failing = backups.filter(({ error }) => error !== "");
  const severity = isWorking ? "warning" : "critical";
  const begunEmpty = failing.filter(({ restoreTimeline, member }) => member.report.dataDir && restoreTimeline);
  if (begunEmpty.length > 0)
    yield {
      ...emptyStartFault(
        view,
        begunEmpty.map(({ member }) => member),
      ),
      severity,
    };

  const others = failing.filter((backup) => !begunEmpty.includes(backup));
  for (const error of new Set(others.map((backup) => backup.error))) {
    const affected = others.filter((backup) => backup.error === error);
    const { member, url } = affected[0]!;

    // No backup works without a leader. An operator who has lost the quorum must not take that for a broken archive.
    const isPaused = affected.every((backup) => isLeaderless(backup.member.report));
    const state = isPaused ? "is paused" : "fails";
    const hint = isPaused ? " (no leader; verify what the archive can restore)" : "";

    yield {
      check: "backup",
      severity,
      message: `The backup ${state} on ${namesOf(affected.map((backup) => backup.member))}${hint}: ${error}`,
      steps: [...backupSteps(view, member, url), ...defaultSteps(member)],
      ...(!isWorking && { headline: `The backup ${state}.` }),
    };
  }

  // Prefer the uploader's lag, because members on standby learn of uploads late.
  const best = backups.find(({ uploading }) => uploading) ?? backups.toSorted((a, b) => b.lagMs - a.lagMs)[0];
  if (best === undefined || failing.length > 0) return;
  const warning = { check: "backup", severity: "warning", steps: backupSteps(view, best.member, best.url) } as const;
  if (backups.every(({ newestRestorable }) => newestRestorable === undefined))
    yield { ...warning, message: "The backup has no restorable snapshot yet." };
  else if (best.lagMs > backupLagMsMax + best.backupIntervalMs)
    yield { ...warning, message: `The changes of the last ${formatGoDuration(best.lagMs)} cannot be restored yet.` };
}

/**
 * Returns the steps that inspect a backup. The archive is read on the member's host, which has its credentials, key and
 * mount.
 */
function backupSteps(view: ClusterView, member: Reporting, url: string): Step[] {
  const { backup, backupUrl, backupKeyFile } = member.report;
  const timeline = backup?.timeline ? ["--timeline", backup.timeline] : [];
  const key = backupKeyFile ? ["--backup-key-file", backupKeyFile] : [];

  // List the endpoints, because `--cluster` needs a quorum.
  const endpoints = reporting(view.members).flatMap((each) => endpointsOf(view, each));
  return [
    { ...inspect("snapshot backup-status"), endpoints },
    runOn(nameOf(member), ["etcdutl", "snapshot", "verify", backupUrl || url, ...key, ...timeline]),
  ];
}

/**
 * Returns the fault of members whose cluster began empty beside a history in its backup. It does not quote their error,
 * which has a restore command of its own.
 */
function emptyStartFault(view: ClusterView, members: readonly Reporting[]): Omit<Fault, "severity"> {
  const member = members[0]!;
  const { backup, dataDir, backupKeyFile, podNamespace } = member.report;
  const { restoreTimeline: timeline, restoreEnd: end } = backup!;

  const fault = { check: "backup", headline: "The cluster began empty, but its backup has data." } as const;
  const situation =
    `The backup fails on ${namesOf(members)}: the archive holds more than one history. ` +
    `This cluster began empty, and timeline ${timeline} has data up to ${end}. ` +
    "Restore that data, or give this cluster another --backup-url if the data is another cluster's.";

  // A pod cannot be stopped for `etcdutl`, and discards its trigger file while it has a quorum.
  if (podNamespace !== "") {
    const remedy =
      "A restore loses every write of this cluster: install the chart again on empty volumes, " +
      `with restore.url and with --timeline=${timeline} in restore.extraArgs (docs/deploy.md).`;
    return { ...fault, message: `${situation} ${remedy}`, steps: [] };
  }

  const flags = ["--timeline", timeline, ...(backupKeyFile ? ["--backup-key-file", backupKeyFile] : [])];
  const action = { kind: "restoreBackup", dataDir, flags, loses: "every write of this new cluster" } as const;
  const condition = "this cluster is to replace the one in the backup, and all its members are stopped";
  return {
    ...fault,
    message: `${situation} To restore, first stop every member. Then run the commands, and start the members again.`,
    steps: [{ action, host: nameOf(member), condition }, ...rejoinSteps(view, member)],
  };
}

/** Returns the step that makes a cluster's timeline the default, if another one is in the way. */
function defaultSteps(member: Reporting): Step[] {
  const { backup, backupUrl } = member.report;
  if (!backup?.needsChoice) return [];

  const words = ["etcdutl", "snapshot", "set-default", backupUrl || backup.url, "--timeline", backup.timeline];
  const loses = "the other timelines in the backup, once it is pruned";
  const action = { kind: "reported", line: words.map(shellWord).join(" "), loses } as const;
  return [{ action, host: nameOf(member), condition: "this cluster is production" }];
}

/** Returns the cause that a member reports. Release 1.5 reports only its history, and earlier ones nothing. */
function causeIn(space: doctorpb.Space | undefined): string {
  if (space === undefined) return "mixed";
  if (space.cause) return space.cause;
  return space.historyBytes > 0 || space.compactsEarly ? largestPart({ ...space, sparseBytes: 0 }) : "mixed";
}

/** Returns the cause of a full store, and what to do. */
function spaceRemedy(space: doctorpb.Space | undefined): string {
  const prevention = space?.compactsEarly ? "raise --quota-backend-bytes" : "set --early-compaction on all members";
  const historySize = sizeOf(space?.historyBytes ?? 0);
  const hasRoom = "The store has room again.";
  const remedies: Record<SpaceCause, string> = {
    keys:
      "The cause is the current keys. Raise --quota-backend-bytes, or delete keys before you compact: " +
      "after deleting, run doctor again for the revision to compact to.",
    history: `The cause is about ${historySize} of key history: compact it now, and ${prevention}.`,
    sparse: "The cause is the holes that compactions have left in the store's pages: defragment it.",
    reader:
      "The cause is a slow snapshot or backup, which keeps the store from reusing its pages on a short disk. " +
      "Writes resume when it ends.",
    disk: "The cause is a nearly full disk, on which the store's free pages count: defragment it, or free disk space.",
    mixed: "Raise --quota-backend-bytes, delete keys, or compact and defragment.",
    free: hasRoom,
    none: hasRoom,
  };

  const cause = causeIn(space);
  return remedies[Object.hasOwn(remedies, cause) ? (cause as SpaceCause) : "mixed"];
}

function reclaimSteps(view: ClusterView): Step[] {
  const { members } = view;
  const reports = reporting(members).map(({ report }) => report);
  const revision = Math.max(...reports.map((report) => report.revision));

  // List the endpoints of the responding voters, because `defrag --cluster` would fail at a learner, and at a member
  // that is down.
  const voters = members.filter(({ error, isLearner }) => error === "" && !isLearner);
  const defragment: Step = {
    action: { kind: "defragment" },
    endpoints: voters.flatMap((voter) => endpointsOf(view, voter)),
  };

  // Discard no history if that would not help any member.
  const causes = members.map(({ report }) => causeIn(report?.space));
  if (causes.every((cause) => ["none", "free", "reader"].includes(cause))) return [];
  if (causes.every((cause) => ["none", "free", "reader", "sparse", "disk"].includes(cause))) return [defragment];

  const search = causes.includes("keys") ? [inspect("usage")] : [];

  // Compacting a revision twice is an error.
  if (reports.some(({ compactRevision }) => compactRevision >= revision)) return [...search, defragment];
  return [...search, { action: { kind: "compact", revision } }, defragment];
}

function sizeOf(bytes: number): string {
  return `${(bytes / mebibyte).toFixed(bytes < 10 * mebibyte ? 1 : 0)} MiB`;
}
