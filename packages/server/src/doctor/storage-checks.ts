/** The checks of the data: alarms, space, fsync latency and the backup. */
import { type doctorpb, formatGoDuration } from "@etcd-ts/proto";
import { etcdctlAt, type Finding, nameOf, namesOf, reporting, shellWord } from "./finding.ts";

type Members = readonly doctorpb.ExaminedMember[];

const mebibyte = 1024 * 1024;
const quotaShareMax = 0.8;
/** A member preallocates WAL segments of 64 MB. */
const freeDiskBytesMin = 128 * mebibyte;
/** Half the default heartbeat interval. The latency includes waiting for a CPU, which reaches 30 ms on a busy machine. */
const fsyncMsMax = 50;
const backupLagMsMax = 60_000;

/** Finds the alarms that any member knows of. */
export function* checkAlarms(members: Members): Iterable<Finding> {
  const reports = reporting(members).map(({ report }) => report);
  // A member that is behind may still hold an alarm that has been disarmed.
  const current = reports.filter(({ isCurrent }) => isCurrent);
  const alarms = (current.length > 0 ? current : reports).flatMap((report) => report.alarms);
  for (const name of new Set(alarms.map((alarm) => alarm.name))) {
    const raised = members.filter(({ id }) => alarms.some((alarm) => alarm.name === name && alarm.memberId === id));
    const [advice, commands] =
      name === "NOSPACE"
        ? [
            "Raise --quota-backend-bytes, or compact (which discards the history) and defragment.",
            reclaimCommands(members),
          ]
        : ["Replace the member whose hash differs first.", ["etcdctl endpoint hashkv --cluster"]];
    const message = `The ${name} alarm is active${raised.length > 0 ? ` for ${namesOf(raised)}` : ""}, so writes are rejected. ${advice}`;
    yield { check: "alarms", severity: "critical", message, commands: [...commands, "etcdctl alarm disarm"] };
  }
}

/** Finds stores that are near their quota, and disks that are nearly full. */
export function* checkSpace(members: Members): Iterable<Finding> {
  const warning = { check: "space", severity: "warning" } as const;
  for (const member of reporting(members)) {
    if (member.report.space === undefined) continue;
    const { usedBytes, quotaBytes, fileBytes, freeDiskBytes } = member.report.space;
    if (quotaBytes > 0 && usedBytes > quotaShareMax * quotaBytes) {
      const share = Math.floor((100 * usedBytes) / quotaBytes);
      const message = `${nameOf(member)} uses ${share} % of its quota of ${sizeOf(quotaBytes)}. Raise --quota-backend-bytes, delete keys, or compact (which discards the history) and defragment.`;
      yield { ...warning, message, commands: reclaimCommands(members) };
    }
    // Defragmentation and an incoming snapshot need room for a second copy.
    const neededBytes = freeDiskBytesMin + Math.min(usedBytes, fileBytes);
    if (freeDiskBytes >= 0 && freeDiskBytes < neededBytes) {
      const message = `${nameOf(member)} has ${sizeOf(freeDiskBytes)} of free disk space, but needs ${sizeOf(neededBytes)} for its WAL and a copy of its store. Free space or enlarge the disk.`;
      yield { ...warning, message, commands: ["df -h DATA_DIR"] };
    }
  }
}

/** Finds members whose disk is too slow for the WAL. */
export function* checkFsync(members: Members): Iterable<Finding> {
  for (const member of reporting(members)) {
    const { fsyncMs, leaderId } = member.report;
    if (fsyncMs <= fsyncMsMax) continue;
    const message = `The median WAL fsync of ${nameOf(member)} takes ${formatGoDuration(fsyncMs)}. Give it a faster or dedicated disk (--wal-dir).`;
    const faster = reporting(members).find(
      ({ isLearner, report }) => !isLearner && report.isCurrent && report.fsyncMs <= fsyncMsMax,
    );
    const move = leaderId === member.id && faster ? [`${etcdctlAt(member)} move-leader ${faster.id.toString(16)}`] : [];
    yield { check: "fsync", severity: "warning", message, commands: ["iostat -x 1", ...move] };
  }
}

/** Finds a continuous backup that cannot be restored, or that is behind. */
export function* checkBackup(members: Members): Iterable<Finding> {
  const backups = reporting(members).flatMap((member) => {
    const { backup, backupIntervalMs } = member.report;
    return backup === undefined || backup.url === "" ? [] : [{ ...backup, member, backupIntervalMs }];
  });
  const isWorking = backups.some(
    ({ uploading, error, newestRestorable }) => uploading && error === "" && newestRestorable !== undefined,
  );
  const commandsFor = (url: string) => [
    "etcdctl snapshot backup-status --cluster",
    `etcdutl snapshot verify ${shellWord(url)}`,
  ];
  const failing = backups.filter(({ error }) => error !== "");
  for (const { member, url, error } of failing) {
    const message = `The backup fails on ${nameOf(member)}: ${error}`;
    yield { check: "backup", severity: isWorking ? "warning" : "critical", message, commands: commandsFor(url) };
  }
  // Members on standby learn of uploads late.
  const best = backups.find(({ uploading }) => uploading) ?? backups.toSorted((a, b) => b.lagMs - a.lagMs)[0];
  if (best === undefined || failing.length > 0) return;
  const warning = { check: "backup", severity: "warning", commands: commandsFor(best.url) } as const;
  if (backups.every(({ newestRestorable }) => newestRestorable === undefined))
    yield { ...warning, message: "The backup has no restorable snapshot yet." };
  else if (best.lagMs > backupLagMsMax + best.backupIntervalMs)
    yield { ...warning, message: `The changes of the last ${formatGoDuration(best.lagMs)} cannot be restored yet.` };
}

function reclaimCommands(members: Members): string[] {
  const revision = Math.max(...reporting(members).map(({ report }) => report.revision));
  return [`etcdctl compact ${revision}`, "etcdctl defrag --cluster"];
}

function sizeOf(bytes: number): string {
  return `${(bytes / mebibyte).toFixed(bytes < 10 * mebibyte ? 1 : 0)} MiB`;
}
