/**
 * The one table of which replicated state each way of copying a cluster keeps. The notices of the commands, the manual
 * and the round-trip test derive from it. The server's `features/stored-kinds.ts` requires a row for all of its state.
 */

/** The ways of copying, in the order of the table's columns. */
export const copyWays = [
  /** A Raft snapshot for a peer, or a store that `etcdutl rebuild` rebuilds. */
  "peer",
  /** A continuous backup, restored to a data directory or a journal. */
  "backup",
  "replica",
  /** A snapshot file of a member, a data directory or a backup, restored to a data directory or a journal. */
  "snapshot",
  /** `etcdutl export` for Go etcd 3.4 or 3.5. */
  "goExportWithV2",
  /** `etcdutl export` for Go etcd 3.6 or later. */
  "goExport",
  /** The v2 command `etcdctl backup`. */
  "v2Backup",
  /** `etcdctl export`, then `etcdutl snapshot restore`. */
  "keyExport",
  /** `etcdctl import` or `make-mirror`, which write the keys as a client. */
  "keyWrites",
] as const;

/** A way of copying a cluster's replicated state. */
export type CopyWay = (typeof copyWays)[number];

const kept = "kept";
const left = "left out";
type CellsOf<Ways> = { readonly [Column in keyof Ways]: typeof kept | typeof left };

// biome-ignore format: the columns are aligned
const table = {
  //          peer  back. repl. snap. Go3.5 Go3.6 v2    exp.  writes
  keys:      [kept, kept, kept, kept, kept, kept, left, kept, kept],
  revisions: [kept, kept, kept, kept, kept, kept, left, kept, left],
  history:   [kept, kept, kept, kept, kept, kept, left, left, left],
  leases:    [kept, kept, kept, kept, kept, kept, left, kept, left],
  auth:      [kept, kept, kept, kept, kept, kept, left, left, left],
  v2Keys:    [kept, kept, kept, kept, kept, left, kept, left, left],
  v2Auth:    [kept, kept, kept, kept, kept, left, kept, left, left],
  quotas:    [kept, kept, kept, kept, left, left, left, left, left],
  alarms:    [kept, kept, left, kept, kept, kept, left, left, left],
  members:   [kept, left, left, left, kept, kept, left, left, left],
  witness:   [kept, left, left, left, left, left, left, left, left],
  autopilot: [kept, left, left, left, left, left, left, left, left],
  promotion: [kept, kept, left, left, left, left, left, left, left],
} as const satisfies Record<string, CellsOf<typeof copyWays>>;

/** A kind of replicated state: one row of the table. */
export type StateKind = keyof typeof table;

/** The name of each kind of state, for messages and the manual. */
export const stateNames: Readonly<Record<StateKind, string>> = {
  keys: "v3 keys",
  revisions: "revision numbers",
  history: "key history",
  leases: "leases",
  auth: "v3 users and roles",
  v2Keys: "v2 keys",
  v2Auth: "v2 users and roles",
  quotas: "quotas and rate limits",
  alarms: "alarms",
  members: "members",
  witness: "witness settings",
  autopilot: "settings of automatic actions",
  promotion: "replica status",
};

/** Returns the kinds of state that a way of copying leaves out, in the table's order. It keeps all others. */
export function leftOutBy(way: CopyWay): StateKind[] {
  const column = copyWays.indexOf(way);
  return (Object.keys(table) as StateKind[]).filter((kind) => table[kind][column] === left);
}

/** Whether commands warn when a copy leaves out a kind. They do not for what every cluster has, or takes from flags. */
const isOptional = {
  keys: false,
  revisions: false,
  history: false,
  leases: true,
  auth: true,
  v2Keys: true,
  v2Auth: true,
  quotas: true,
  alarms: true,
  members: false,
  witness: true,
  autopilot: false,
  promotion: false,
} as const satisfies Record<StateKind, boolean>;

/** A kind of state that only some clusters have. */
export type OptionalKind = { [Kind in StateKind]: (typeof isOptional)[Kind] extends true ? Kind : never }[StateKind];

/** The kinds of state that only some clusters have, in the table's order. */
export const optionalKinds: readonly OptionalKind[] = (Object.keys(table) as StateKind[]).filter(
  (kind): kind is OptionalKind => isOptional[kind],
);

/** Returns the names of those `held` kinds that a way of copying leaves out, or "" if it keeps them all. */
export function describeLeftOut(way: CopyWay, held: readonly string[]): string {
  const kinds = leftOutBy(way).filter((kind) => held.includes(kind));
  return kinds.map((kind) => stateNames[kind]).join(", ");
}
