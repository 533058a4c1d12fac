/**
 * The authorization that each method requires while authentication is enabled. A method that is not listed requires the
 * role `root`, so a new method is restricted until it is added here.
 */
import { services } from "@etcd-ts/proto";

/**
 * `open`: no authentication. `user`: any authenticated user. `root`: the role root. `judged`: depends on the request,
 * which is validated first and then authorized where it is read or applied.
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
      services.Replica.Status,
    ],
    judged: [
      ...[KV.Range, KV.RangeStream, KV.Put, KV.DeleteRange, KV.Txn, Watch.Watch, Lease.LeaseKeepAlive],
      services.Quota.Usage,
      // Any user may list alarms; the handler requires root for changes.
      Maintenance.Alarm,
      // These make further calls on the caller's behalf, and each of those is authorized.
      ...[...Object.values(Lock), ...Object.values(Election)],
      // These go through the Raft log and are authorized when they are applied.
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
