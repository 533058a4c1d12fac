/** Advice for each alarm: what it means, and the commands that clear it, in order. */
import type { ClusterReport } from "@etcd-ts/server";

/** The description of an alarm, and how to clear it. */
export interface Advice {
  readonly title: string;
  readonly meaning: string;
  readonly commands: readonly string[];
  readonly otherwise: string;
}

/** Returns what to do about an alarm of this kind. */
export function alarmAdvice(kind: string, { members, leader }: ClusterReport): Advice {
  const from = members.find(({ id }) => id === leader) ?? members.find(({ isReachable }) => isReachable);
  const endpoint = from?.clientUrls[0];
  const revision = Math.max(...members.map((member) => member.revision ?? 0)) || "REVISION";
  const run = `etcdctl${endpoint === undefined ? "" : ` --endpoints ${endpoint}`}`;
  if (kind === "NOSPACE")
    return {
      title: "The database has reached its storage quota",
      meaning: "Writes are rejected. Compact the key history, defragment, then disarm the alarm:",
      commands: [`${run} compact ${revision}`, `${run} defrag --cluster`, `${run} alarm disarm`],
      otherwise:
        "If the alarm returns, the live keys exceed the quota: " +
        "delete some, or restart the members with a larger --quota-backend-bytes.",
    };
  if (kind === "CORRUPT")
    return {
      title: "Data is inconsistent between members",
      meaning:
        "Writes are rejected; reads still work. Compare the members' hashes, replace the member that differs, " +
        "then disarm the alarm:",
      commands: [`${run} endpoint hashkv --cluster`, `${run} member remove ID`, `${run} alarm disarm`],
      otherwise: "Members with equal hashes at the same revision are consistent.",
    };
  return {
    title: `Alarm ${kind}`,
    meaning: "List the active alarms:",
    commands: [`${run} alarm list`],
    otherwise: "",
  };
}
