/** Builds the `Quarantine` records, with their explanations, for data directories whose identity is in doubt. */
import type { LogMismatchError } from "@etcd-ts/raft";
import type { RemovalCause } from "../../state/membership/index.ts";
import type { JoinConfig } from "./first-start.ts";
import type { Quarantine } from "./quarantine.ts";

/** Returns the `Quarantine` record for a data directory that is a copy: its member is running elsewhere. */
export function copyQuarantine(evidence: string): Quarantine {
  const reason = `${evidence}: this data directory is a copy, so delete it, or rejoin under another --name`;
  return { code: "copy", reason, loses: "", mayKeepData: true };
}

/** Returns the `Quarantine` record for a data directory that was reverted to an older state, and so has lost votes or entries. */
export function revertedQuarantine(evidence: string): Quarantine {
  const reason = `${evidence}: this data directory was reverted to an older state, for example from a disk snapshot`;
  return { code: "reverted", reason, loses: "", mayKeepData: true };
}

/** Returns the `Quarantine` record for a data directory whose log contradicts the leader's. */
export function mismatchQuarantine({ kind, message }: LogMismatchError): Quarantine {
  if (kind === "lost")
    return {
      ...revertedQuarantine(`the WAL lacks entries that this member acknowledged (${message})`),
      mayKeepData: false,
    };

  return divergedQuarantine(message);
}

/** Returns the `Quarantine` record for a data directory that has committed entries which the rest of its cluster has continued without. */
export function divergedQuarantine(evidence: string): Quarantine {
  const reason =
    `the cluster has gone on without entries that this member has committed (${evidence}): another member has run on a reverted or ` +
    "copied data directory, or with a copy of the witness; save this member's keys with etcdutl export first";
  return { code: "diverged", reason, loses: "the acknowledged writes that only this member has" };
}

/**
 * Returns the `Quarantine` record for a server that is a member of cluster `clusterId`, but whose data was restored or
 * bootstrapped as a second cluster.
 */
export function rivalQuarantine({ clusterId, url }: { readonly clusterId: string; readonly url: string }): Quarantine {
  return {
    code: "second-cluster",
    reason:
      `this server belongs to cluster ${clusterId}, which runs at ${url}, but its data was restored or bootstrapped as another ` +
      "cluster: rejoin with that URL in --join, or stop that cluster and add --keep-data to the command",
    loses: "all keys in this data directory",
    mayKeepData: true,
    rivalId: clusterId,
  };
}

/** Returns the `Quarantine` record of a removed member. After an automatic removal or a StatefulSet scale-down, `decision` is `rejoin`. */
export function removalQuarantine(cause: RemovalCause, { replicas }: JoinConfig): Quarantine {
  const how = { operator: "by an operator", leave: "by etcd leave", automatic: "automatically" }[cause];
  const mayReturn = cause === "automatic" || (cause === "leave" && replicas !== undefined);

  const reason = `this member was removed from its cluster ${how}`;
  return { code: "removed", reason, loses: "", decision: mayReturn ? "rejoin" : undefined };
}
