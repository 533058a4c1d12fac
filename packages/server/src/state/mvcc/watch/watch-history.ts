/**
 * The interface through which watches read the store: the current revision, and past events. `MvccStore` implements it.
 *
 * A watch can start at the compacted revision itself. An event at exactly that revision, even a deletion, must
 * therefore still be in the history (etcd-io/etcd#18089, #19179).
 */

import type { PlacedEvent, RevisionEvents } from "../stored-event.ts";

/** The interface through which watchers read the revisions that the store has not compacted yet. */
export interface WatchHistory {
  readonly currentRevision: number;
  /**
   * The revision of the last compaction, which is the oldest one that can be watched; 0 or less before the first
   * compaction.
   */
  readonly compactRevision: number;
  /**
   * Returns whole revisions from `fromRevision` to `toRevision` inclusive, oldest first and without a gap. It returns
   * about `limit` events or fewer, but at least one revision if any exists. A revision too large to read at once is
   * returned alone and without events: read it with `eventsFrom`. `fromRevision` must not be below the compacted
   * revision unless it is pinned, and `toRevision` not above the current one.
   */
  history(fromRevision: number, toRevision: number, limit: number): readonly RevisionEvents[];
  /**
   * Returns the events of one revision from position `sub` on. They are read lazily, so iterate immediately. Stopping
   * early is fine.
   */
  eventsFrom(revision: number, sub: number): Iterable<PlacedEvent>;
  /**
   * Delays the physical compaction of a revision and all later ones until the returned function is called. The revision
   * must not have been compacted, unless an earlier revision is still pinned. A pin does not protect against a snapshot
   * that replaces the store.
   */
  pin(revision: number): () => void;
  /**
   * Returns the encoded mvccpb.KeyValue of a key at revision `modRevision - 1`. Returns `undefined` if the key did not
   * exist then, or if that revision is below `floor`, which is the compacted revision or a pinned revision.
   */
  prevKv(key: Uint8Array, modRevision: number, floor: number): Uint8Array | undefined;
}
