/**
 * Detects a member that bootstraps empty while its peers were restored from a snapshot. The restored data is not in the
 * Raft log, so this member would never receive it. With etcd peers before 3.6 it would serve different data; with later
 * ones it would wait forever for a cluster version.
 */
import { formatId } from "../../state/membership/index.ts";
import type { MvccStore } from "../../state/mvcc/index.ts";
import type { PeerHashes } from "./peer-hashes.ts";

/** The local store, and access to the peers' revisions. */
export interface BootstrapCheckParts {
  readonly store: Pick<MvccStore, "currentRevision">;
  readonly peers: Pick<PeerHashes, "at">;
  /** Resolves when all entries committed before the call are applied. */
  catchUp(): Promise<void>;
}

/** Throws if a peer is at a higher revision than this member reaches by applying the Raft log. */
export async function checkBootstrapData({ store, peers, catchUp }: BootstrapCheckParts): Promise<void> {
  const others = await peers.at(0);
  await catchUp();
  const { currentRevision } = store;
  for (const { id, found } of others) {
    if (found === undefined || found.currentRevision <= currentRevision) continue;
    throw new Error(
      `member ${formatId(id)} is at revision ${found.currentRevision}, ` +
        `but the cluster's Raft log only reaches revision ${currentRevision}: ` +
        "it was restored from a snapshot, so restore this member from the same file, or remove it and add it again",
    );
  }
}
