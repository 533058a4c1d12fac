/**
 * The one table of the causes for which a server waits, and the `WaitRecord`s of those that this folder detects.
 * `decide.ts`, `doctor` and the table in docs/recovery-reference.md all follow it. The reasons of the code `backup` are
 * in `backup-waits.ts`.
 */
import type { LogMismatchError } from "@etcd-ts/raft";
import { shellWord } from "../../../lib/shell-word.ts";
import type { RemovalCause } from "../../../state/membership/index.ts";

/** How one cause of a wait is handled. */
export interface WaitCause {
  /** The cause in one sentence, for the manual. */
  readonly summary: string;
  /**
   * The end of the wait without a choice: a comparison with all voters, the loss of the other history, other flags,
   * or a backup that becomes usable.
   */
  readonly endsBy: "comparison" | "otherHistoryGone" | "flags" | "backup" | "nothing";
  /** Whether the member may have acknowledged writes that the serving cluster lacks. */
  readonly mayHaveOwnWrites: boolean;
  /**
   * How the member goes on with its data: by a plain `restart`, by a restart if a `majority` has its history and a
   * quorum recovery otherwise, only by a `recovery`, or `never`.
   */
  readonly keptBy: "restart" | "majority" | "recovery" | "never";
  /** Whether the witness belongs to the other history, so that a recovery must take it over. */
  readonly hasLostWitness?: true;
}

/** The causes by their codes, which appear in logs, in `/readyz` and in `quarantine.json`. */
export const waitCauses = {
  reverted: {
    summary:
      "Its data is from an earlier time: a restored machine, a disk snapshot, files copied while it ran, " +
      "or a volume that is back after a start without it.",
    endsBy: "comparison",
    mayHaveOwnWrites: false,
    keptBy: "majority",
  },
  "reverted-holder": {
    summary: "It served alone with the witness's vote, but its data is from before that time.",
    endsBy: "nothing",
    mayHaveOwnWrites: false,
    keptBy: "majority",
  },
  copy: {
    summary: "It is a copy of a member that runs elsewhere. It exits with 1 once, and waits after a restart.",
    endsBy: "nothing",
    mayHaveOwnWrites: false,
    keptBy: "restart",
  },
  removed: {
    summary: "You removed it, or ran `etcd leave`.",
    endsBy: "nothing",
    mayHaveOwnWrites: false,
    keptBy: "never",
  },
  replaced: {
    summary: "You chose `--keep cluster` while it was stopped, and the others have no leader yet.",
    endsBy: "nothing",
    mayHaveOwnWrites: false,
    keptBy: "restart",
  },
  "second-cluster": {
    summary:
      "It was bootstrapped or restored as a new cluster, but another cluster lists its peer URL, " +
      "or answers at the URL of a former peer or of `--join`.",
    endsBy: "otherHistoryGone",
    mayHaveOwnWrites: false,
    keptBy: "restart",
  },
  restored: {
    summary: "You chose `--keep backup` on another member, which now runs as a new cluster.",
    endsBy: "nothing",
    mayHaveOwnWrites: true,
    keptBy: "majority",
  },
  diverged: {
    summary: "It has committed writes that the cluster lost through a reverted disk or a copied witness.",
    endsBy: "nothing",
    mayHaveOwnWrites: true,
    keptBy: "recovery",
  },
  generation: {
    summary: "It has writes that a recovered cluster lacks.",
    endsBy: "otherHistoryGone",
    mayHaveOwnWrites: true,
    keptBy: "majority",
  },
  fenced: {
    summary: "The witness records that another member, or a copy of one, has run a recovery.",
    endsBy: "nothing",
    mayHaveOwnWrites: true,
    keptBy: "majority",
    hasLostWitness: true,
  },
  abandoned: {
    summary: "It belongs to a recovered cluster, but you then kept the old members' timeline.",
    endsBy: "nothing",
    mayHaveOwnWrites: true,
    keptBy: "majority",
    hasLostWitness: true,
  },
  "cluster-name": {
    summary: "`--join` leads to a cluster with another `--initial-cluster-token`.",
    endsBy: "flags",
    mayHaveOwnWrites: false,
    keptBy: "never",
  },
  "unlisted-cluster": {
    summary: "It has a new address, and `--join` leads to none of its running peers.",
    endsBy: "flags",
    mayHaveOwnWrites: false,
    keptBy: "never",
  },
  backup: {
    summary:
      "All members are empty and are to restore a backup, but that is unreachable, damaged or in use, " +
      "looks empty to only some of them, or leaves a choice between timelines.",
    endsBy: "backup",
    mayHaveOwnWrites: false,
    keptBy: "never",
  },
  unknown: {
    summary: "`member/quarantine.json` is malformed, or from a later release.",
    endsBy: "nothing",
    mayHaveOwnWrites: false,
    keptBy: "recovery",
  },
} as const satisfies Record<string, WaitCause>;

/**
 * The remaining waits, which are for peers and not for an operator. Each is logged with this text, is never stored, and
 * ends as soon as the text no longer holds. All but the first are those of a member without data.
 */
export const peerWaits = {
  peerRecovers: "waiting for a peer that recovers from quorum loss",

  // A listed peer is a member of a cluster. Its leader may also put the join off, with a reason of its own.
  severalClusters: (ids: readonly string[]): string =>
    `the listed peers belong to different clusters: ${ids.join(", ")}; restart with only one's members in --join`,
  noLeader: (clusterId: string, failures: readonly string[]): string =>
    `${[`cluster ${clusterId} has no reachable leader`, ...failures].join("; ")}. Start its other members. ` +
    "If they are gone for good, etcdctl doctor prints the commands of a recovery",
  joinFailed: (url: string, error: string): string => `the request to ${url} failed: ${error}`,

  // A cluster may exist, so no new one is bootstrapped.
  unreachable: (url: string, error: string | undefined): string => `${url} cannot be asked: ${error}`,
  hasData: (url: string, command = ""): string =>
    `${url} has data${command && ` and is a waiting member: on its host, run ${command}`}`,
  removedPeers: (urls: readonly string[]): string =>
    `no listed peer is a member of a cluster, and ${urls.join(", ")} has the data of a removed one: start the ` +
    "cluster's other members; if they are gone for good, restart the removed member with an empty data directory",
  startMissing: "Start each missing member",
  dropMissing: (urls: readonly string[]): string =>
    `If it is gone for good, restart the others with --join ${shellWord(urls.join(","))}`,
  onlyJoins:
    "no listed peer is a member of a cluster, and --bootstrap-expect is not set: start the cluster's other members; " +
    "for a new cluster, restart all members with --bootstrap-expect set to their number",
  wasRemoved:
    "no listed peer is a member of a cluster, and this member has the data of a removed one: start the cluster's " +
    "other members; for a new cluster, move the folders removed-* out of its data directory, and restart it",
  listening: "listening for calls from an existing cluster",

  // The empty members do not agree yet.
  otherToken: (names: readonly string[]): string =>
    `the listed peers differ in --initial-cluster-token: ${names.join(", ")}; restart them with the same value`,
  tooFew: (expected: number, found: number): string =>
    `--bootstrap-expect is ${expected}, but --join leads to only ${found}, counting this member: ` +
    "restart all members with each one's peer URL in --join, and with --bootstrap-expect set to their number",
  sameName: (name: string): string => `two members are named ${name}: give each its own --name`,
  sameUrl: (url: string): string => `two members advertise ${url}: give each its own --initial-advertise-peer-urls`,
  otherCount: (own: number, other: number, name: string): string =>
    `--bootstrap-expect is ${own} here, but ${other} on ${name}: restart the members with the same value`,
  otherMembers: (name: string): string =>
    `${name} has not found the same members yet; if that lasts, its --join must list the same peers`,
  otherSource: (name: string): string =>
    `this member is to restore a backup, but ${name} has no --bootstrap-from-backup: restart it with that flag, ` +
    "on release 1.6 or later",
  reading: (name: string): string => `${name} is still reading the backup`,
  notFirst: (name: string): string => `${name} will bootstrap the cluster`,
} as const;

/** The stable name of a cause of a wait. */
export type WaitCode = keyof typeof waitCauses;

/** Returns a code that came from a file or a peer, or `unknown` if this release does not have it. */
export function waitCodeOf(code: unknown): WaitCode {
  return typeof code === "string" && Object.hasOwn(waitCauses, code) ? (code as WaitCode) : "unknown";
}

/** Returns the row of the table for a code. */
export function causeOf(code: string): WaitCause {
  return waitCauses[waitCodeOf(code)];
}

/** The reason why a data directory must not be used. */
export interface WaitRecord {
  readonly code: WaitCode;
  readonly reason: string;
  /** A description of the data that is lost if the member joins again; empty if there is none. */
  readonly loses: string;
  /** Whether the member may start on this data without a quorum recovery, if an operator says so. */
  readonly mayKeepData?: boolean;
  /** The ID of the other cluster that caused the wait record, if there is one. */
  readonly rivalId?: string | undefined;
  /** The peer URLs of the members that are known to have had the other history. */
  readonly rivalUrls?: readonly string[] | undefined;
  /** The witness's fence that caused the wait record, if there is one. Keeping the data overrules only that fence. */
  readonly fence?: string | undefined;
  /** The hexadecimal ID of the witness that has that fence. */
  readonly witnessId?: string | undefined;
  /** The last revision of the cluster that was restored in this one's place, if that caused the wait record. */
  readonly successorRevision?: number | undefined;
  readonly decision?: "rejoin" | "keepData" | undefined;
}

/** Returns the `WaitRecord` for a data directory that is a copy: its member is running elsewhere. */
export function copyWait(evidence: string): WaitRecord {
  const uses = "delete it, join under another --name, or make it a test cluster with --as-copy";
  const reason = `${evidence}: this data directory is a copy, so ${uses}`;
  return { code: "copy", reason, loses: "", mayKeepData: true };
}

/** Returns the `WaitRecord` for a data directory from an earlier time, which may have lost votes or entries. */
export function revertedWait(evidence: string): WaitRecord {
  const reason = `${evidence}: this data directory was reverted to an older state, for example from a machine's backup`;
  return { code: "reverted", reason, loses: "", mayKeepData: true };
}

/** Returns the `WaitRecord` for a data directory that returns after a restore at its cluster's addresses. */
export function returnedWait(successor: { readonly timeline: string; readonly revision: number }): WaitRecord {
  const reason =
    `the backup has gone on as timeline ${successor.timeline} without this data, for example after ` +
    "a start without its volume, a recovery, a change of the key, or a restore of this data from another archive";
  return { code: "reverted", reason, loses: "", mayKeepData: true, successorRevision: successor.revision };
}

/** Returns the `WaitRecord` for a data directory whose log contradicts the leader's. */
export function mismatchWait({ kind, message }: LogMismatchError): WaitRecord {
  if (kind === "diverged") return divergedWait(message);
  return revertedWait(`the WAL lacks entries that this member acknowledged (${message})`);
}

/** Returns the `WaitRecord` for a data directory with committed entries that the rest of its cluster lacks. */
export function divergedWait(evidence: string): WaitRecord {
  const reason =
    `the cluster has gone on without entries that this member has committed (${evidence}): another member has run ` +
    "on a reverted or copied data directory, or with a copy of the witness";
  return { code: "diverged", reason, loses: "the acknowledged writes that only this member has" };
}

/** Returns the `WaitRecord` for a data directory with writes that the cluster of a quorum recovery lacks. */
export function leftBehindWait(reason: string): WaitRecord {
  const loses = "this member's writes that the recovered cluster lacks, which are set aside in its data directory";
  return { code: "generation", reason, loses, mayKeepData: true };
}

/** Returns the `WaitRecord` for a member of cluster `clusterId` whose data belongs to a second cluster. */
export function rivalWait(clusterId: string, url: string): WaitRecord {
  return {
    code: "second-cluster",
    reason:
      `this server belongs to cluster ${clusterId}, which was seen at ${url}, but its data was restored or ` +
      "bootstrapped as another cluster",
    loses: "all keys in this data directory",
    mayKeepData: true,
    rivalId: clusterId,
    rivalUrls: [url],
  };
}

/** Returns the `WaitRecord` for a member whose cluster the restored cluster `clusterId` has replaced. */
export function restoredWait(clusterId: string, url: string): WaitRecord {
  return {
    code: "restored",
    reason: `the member at ${url} was restored from a backup, and its cluster ${clusterId} replaces this one`,
    loses: "this member's writes that the restored cluster lacks, which are set aside in its data directory",
    mayKeepData: true,
    rivalId: clusterId,
    rivalUrls: [url],
  };
}

/**
 * Returns the `WaitRecord` of a removed member. After an automatic removal or the scale-down of a StatefulSet,
 * which has `replicas`, `decision` is `rejoin`.
 */
export function removalWait(cause: RemovalCause, { replicas }: { readonly replicas?: number }): WaitRecord {
  const how = { operator: "by an operator", leave: "by etcd leave", automatic: "automatically" }[cause];
  const mayReturn = cause === "automatic" || (cause === "leave" && replicas !== undefined);

  const reason = `this member was removed from its cluster ${how}`;
  return { code: "removed", reason, loses: "", decision: mayReturn ? "rejoin" : undefined };
}
