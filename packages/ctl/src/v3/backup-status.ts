/** `etcdctl snapshot backup-status`: prints the status of each endpoint's continuous backup. */
import { EtcdError, services } from "@etcd-ts/client";
import { type backuppb, formatGoDuration, grpcCodes } from "@etcd-ts/proto";
import type { Command } from "../cli/index.ts";
import { ExitError, exitCodes } from "../ports/index.ts";
import { clusterFlag, endpointsOf } from "./endpoint.ts";
import type { Session } from "./session.ts";

const pointOf = (point: backuppb.BackupPoint | undefined) =>
  point && { revision: point.revision, time: new Date(point.timeMs).toISOString() };
const describe = (point: ReturnType<typeof pointOf>) =>
  point === undefined ? "none" : `revision ${point.revision} (${point.time})`;

type Report = ReturnType<typeof reportOf>;

function reportOf(endpoint: string, status: backuppb.BackupStatusResponse) {
  const { url, timeline, uploading, error, lagMs } = status;
  return {
    endpoint,
    state: url === "" ? "off" : error !== "" ? "failing" : uploading ? "uploading" : "standby",
    url,
    timeline,
    newestRestorable: pointOf(status.newestRestorable),
    oldestRestorable: pointOf(status.oldestRestorable),
    lastSnapshot: pointOf(status.lastSnapshot),
    lagSeconds: lagMs / 1000,
    error,
  };
}

function linesOf(report: Report): string[] {
  const { endpoint, state, error } = report;
  if (state === "off") return [`${endpoint}: off (the member runs without --backup-url)\n`];

  const fields = [
    ["destination", report.url],
    ["timeline", report.timeline || "none yet"],
    ["newest restorable", describe(report.newestRestorable)],
    ["oldest restorable", describe(report.oldestRestorable)],
    ["last snapshot", describe(report.lastSnapshot)],
    ["lag", formatGoDuration(report.lagSeconds * 1000)],
    ...(error === "" ? [] : [["error", error]]),
  ];
  return [`${endpoint}: ${state}\n`, ...fields.map(([name, value]) => `  ${`${name}:`.padEnd(19)}${value}\n`)];
}

function rowOf({ endpoint, state, url, newestRestorable, lastSnapshot, lagSeconds, error }: Report): string[] {
  return [
    endpoint,
    state,
    url,
    describe(newestRestorable),
    describe(lastSnapshot),
    formatGoDuration(lagSeconds * 1000),
    error,
  ];
}

/** Defines the command `etcdctl snapshot backup-status`. */
export const backupStatusCommand: Command<Session> = {
  use: "backup-status",
  short: "Prints the status of the continuous backup (--backup-url) of each endpoint",
  long: `Prints where each endpoint backs up to, what can be restored, and the lag: how long the oldest change that is not restorable has waited.

The exit code is 1 if an endpoint does not respond, has no backup configured, or cannot vouch that a restore without
--timeline would give the cluster's state as of that lag.`,
  flags: [clusterFlag],
  argumentCount: 0,
  async run(session) {
    const client = await session.client();
    const endpoints = await endpointsOf(session);
    const reports: Report[] = [];
    for (const endpoint of endpoints) {
      try {
        reports.push(
          reportOf(endpoint, await client.call(services.Backup.Status, {}, { endpoint, timeoutMs: session.timeoutMs })),
        );
      } catch (error) {
        const isUnknown = error instanceof EtcdError && error.grpc === grpcCodes.unimplemented;
        const reason = isUnknown ? "this server does not support continuous backup" : session.reasonOf(error);
        session.shell.err(`Failed to get the backup status of endpoint ${endpoint} (${reason})\n`);
      }
    }

    session.show({
      simple: () => reports.flatMap(linesOf),
      json: () => JSON.stringify(reports),
      table: () => ({
        titles: ["endpoint", "state", "destination", "newest restorable", "last snapshot", "lag", "error"],
        rows: reports.map(rowOf),
      }),
    });
    const working = reports.filter(({ state }) => state === "uploading" || state === "standby");
    if (working.length < endpoints.length) throw new ExitError(exitCodes.error);
  },
};
