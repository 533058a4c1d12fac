/**
 * The table of what callers need for each method while users are judged. A method that is not in the table needs the role `root`: whoever
 * adds one decides here who may call it.
 */
import { services } from "@etcd-ts/proto";

/**
 * `open`: nothing. `user`: to be some user. `root`: the role root. `judged`: what the request names, which is judged where it
 * is read or applied, after its form was checked.
 */
export type MethodRule = "open" | "user" | "root" | "judged";

const { Auth, Cluster, Election, Health, KV, Lease, Lock, Maintenance, Watch } = services;

const rules: ReadonlyMap<string, MethodRule> = new Map(
  Object.entries({
    open: [Auth.Authenticate, ...Object.values(Health)],
    user: [
      Cluster.MemberList,
      Lease.LeaseGrant,
      Lease.LeaseLeases,
      Lease.LeaseRevoke,
      Lease.LeaseTimeToLive,
      Maintenance.Status,
    ],
    judged: [
      ...[KV.Range, KV.RangeStream, KV.Put, KV.DeleteRange, KV.Txn, Watch.Watch, Lease.LeaseKeepAlive],
      // Everybody may look at alarms.
      Maintenance.Alarm,
      // They are made of calls in the caller's name.
      ...[...Object.values(Lock), ...Object.values(Election)],
      // Each goes through the log, and is judged when it is applied.
      ...Object.values(Auth).filter((method) => method !== Auth.Authenticate),
    ],
  }).flatMap(([rule, methods]) => methods.map(({ path }): [string, MethodRule] => [path, rule as MethodRule])),
);

/** Returns the rule of a method. */
export function ruleOf(path: string): MethodRule {
  return rules.get(path) ?? "root";
}

const proposedWithoutUser: ReadonlySet<string> = new Set(
  [
    ...[Cluster.MemberAdd, Cluster.MemberRemove, Cluster.MemberUpdate, Cluster.MemberPromote],
    ...[KV.Compact, Lease.LeaseGrant, Maintenance.Alarm, Maintenance.Downgrade],
  ].map(({ path }) => path),
);

/** Returns whether a method changes replicated state by an entry that names no user, so that only the proposing member authorizes it. */
export function isProposedWithoutUser(path: string): boolean {
  return proposedWithoutUser.has(path);
}
