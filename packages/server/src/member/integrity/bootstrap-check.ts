/**
 * The check of a founder that begins with nothing while others were restored from a snapshot: what they began with stands in no log, so this
 * member would never have it. Members of etcd before 3.6 would let it serve other data, later ones let it wait for a version for ever.
 */
import { formatId } from "../../membership/index.ts";
import type { MvccStore } from "../../mvcc/index.ts";
import type { PeerHashes } from "./peer-hashes.ts";

/** The member's own data, and the way to those of the others. */
export interface BootstrapCheckParts {
  readonly store: Pick<MvccStore, "currentRevision">;
  readonly peers: Pick<PeerHashes, "at">;
  /** Resolves when everything is applied that was committed before the call. */
  catchUp(): Promise<void>;
}

/** Throws when another member holds later revisions than the log leads to. */
export async function checkBootstrapData({ store, peers, catchUp }: BootstrapCheckParts): Promise<void> {
  const others = await peers.at(0);
  await catchUp();
  const { currentRevision } = store;
  for (const { id, found } of others) {
    if (found === undefined || found.currentRevision <= currentRevision) continue;
    throw new Error(
      `member ${formatId(id)} is at revision ${found.currentRevision}, but the cluster's Raft log only reaches revision ${currentRevision}: ` +
        "it was restored from a snapshot, so restore this member from the same file, or remove it and add it again",
    );
  }
}
