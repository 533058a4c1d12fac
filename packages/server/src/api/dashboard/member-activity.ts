/**
 * The activity reports that each member produces about itself: slow requests, watchers, clients, lock holders and
 * backup status. They are unfiltered; the member that serves the dashboard page applies the caller's permissions.
 */

import { encodeBase64 } from "@etcd-ts/wire";
import type { FullMember } from "../../features/index.ts";
import { keyBytes } from "../../lib/key-string.ts";
import { formatId } from "../../state/membership/index.ts";
import type { LeaseOwner, LeaseOwners } from "./lease-owners.ts";
import { locksMax, locksOf } from "./locks.ts";
import type { SlowRequest, WatchedReport } from "./reports.ts";
import type { SlowRequests } from "./slow-requests.ts";

const slowMax = 50;
const watchedMax = 200;
/** Maximum number of watched ranges that are examined to find those with the most watchers. */
const rangesMax = 20_000;

/** The sources of the activity reports in `activityReports`. */
export interface ActivitySources {
  readonly member: FullMember;
  readonly slow: SlowRequests;
  readonly owners: LeaseOwners;
  /** Returns the audit log error that makes the member refuse requests, or undefined if there is none. */
  readonly auditFailure?: (() => string | undefined) | undefined;
}

/** Map from each topic to the function that builds this member's report on that topic, as a JSON value. */
export const activityReports = {
  slow: slowestRequests,
  watchers: watchedRanges,
  holders: lockLeaseOwners,
  clients: ({ member }: ActivitySources): object => member.traffic.report(),
  backup: ({ member }: ActivitySources) => ({ status: member.backupStatus() }),
} as const;

/** The name of one kind of activity report, such as `slow` or `watchers`. */
export type ActivityTopic = keyof typeof activityReports;

/** The type of a member's activity report on `Topic`. */
export type Activity<Topic extends ActivityTopic> = ReturnType<(typeof activityReports)[Topic]>;

function slowestRequests({ slow }: ActivitySources): SlowRequest[] {
  return slow.entries.slice(0, slowMax).map(({ keys, endedMs, ...others }) => {
    const [key, rangeEnd] = keys === undefined ? [] : [keys.key, keys.rangeEnd].map(encodeBase64);
    return { ...others, key: key ?? null, rangeEnd: rangeEnd || null, at: endedMs };
  });
}

function lockLeaseOwners({ member, owners }: ActivitySources): (LeaseOwner & { readonly lease: string })[] {
  const locks = locksOf(member).slice(0, locksMax);
  const leases = new Set(locks.flatMap(({ queue }) => queue.map(({ lease }) => lease)));
  return [...leases].flatMap((lease) => {
    const owner = owners.ownerOf(lease);
    return owner === undefined ? [] : { ...owner, lease: formatId(BigInt.asUintN(64, lease)) };
  });
}

function watchedRanges({ member }: ActivitySources): WatchedReport[] {
  const ranges: { readonly start: string; readonly end: string | undefined; readonly count: number }[] = [];
  for (const { start, end, count } of member.watchHub.watched()) {
    ranges.push({ start, end, count });
    if (ranges.length === rangesMax) break;
  }
  ranges.sort((left, right) => right.count - left.count);
  return ranges.slice(0, watchedMax).map(({ start, end, count }) => ({
    key: encodeBase64(keyBytes(start)),
    rangeEnd: end === start ? null : encodeBase64(keyBytes(end ?? "\0")),
    count,
  }));
}
