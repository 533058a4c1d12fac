/**
 * Rebuilds a member's v2 tree offline, from its snapshot file and the committed entries after it.
 *
 * Membership changes and member attributes are replayed too, because they advance the v2 index. The result of a later
 * write can depend on that index: through `prevIndex`, which changes to users and roles also use, or through the name
 * of an in-order key.
 */
import { type Entry, EntryType } from "@etcd-ts/raft";
import type { Backend } from "../../ports/index.ts";
import { ClusterReplay, decodeCommittedChange, publisherOf } from "../../state/apply/index.ts";
import { Membership, type ReadonlyMember } from "../../state/membership/index.ts";
import { firstReleaseWithoutTree, V2Store } from "../../state/v2/index.ts";
import { takeMembers } from "../start/members-in-tree.ts";

interface TreeSource {
  /** The data of the snapshot file; undefined if the member has taken no snapshot. */
  readonly tree: Uint8Array | undefined;
  readonly entries: readonly Entry[];
  /** Receives each assumption that the result depends on, as a message for the operator. */
  readonly warn: (message: string) => void;
}

/** Stages the v2 tree as of the last entry in an empty backend, and returns it. */
export function replayV2Tree(backend: Backend, { tree, entries, warn }: TreeSource): V2Store {
  const v2 = V2Store.open({ backend });
  const membership = new Membership({ backend, maxLearners: Number.POSITIVE_INFINITY });
  if (tree !== undefined) {
    v2.restoreSnapshot(tree);
    takeMembers(v2, membership);
    // Snapshot files omit a recent cluster version, on which the renumbering of the v2 index depends.
    if (membership.clusterVersion === undefined) membership.setClusterVersion(firstReleaseWithoutTree);
  }

  const usedIds = new Set(entries.map(existingMemberOf));
  const replay = new ClusterReplay({ v2, membership });
  for (const entry of entries) {
    // The log does not record `--max-learners`. Assume the default of 1, unless another entry shows the learner in use.
    const learner = addedLearnerOf(entry);
    if (learner !== undefined && !usedIds.has(learner.id) && membership.members.some(({ isLearner }) => isLearner)) {
      warn(
        `assumed that the cluster refused the learner at ${learner.peerUrls.join(",")}. If its "member add" ` +
          "succeeded, this backup can lack writes: start or remove the learner, and back up again.",
      );
      continue;
    }

    if (entry.type === EntryType.normal) addIfUnknown(membership, existingMemberOf(entry));
    replay.apply(entry);
    v2.stage();
  }
  return v2;
}

/** Adds a member that publishes its attributes, but is not in the v2 tree. The tree of a 0.x cluster has no members. */
function addIfUnknown(membership: Membership, id: bigint | undefined): void {
  if (id === undefined || membership.member(id) !== undefined || membership.isRemoved(id)) return;
  membership.apply({ type: "add", member: { id, name: "", peerUrls: [], clientUrls: [], isLearner: false } });
}

function addedLearnerOf(entry: Entry): ReadonlyMember | undefined {
  if (entry.type === EntryType.normal) return undefined;

  const { change } = decodeCommittedChange(entry);
  return change?.type === "add" && change.member.isLearner ? change.member : undefined;
}

/** Returns the ID of the member that an entry updates, promotes or removes, if that shows that the member existed. */
function existingMemberOf(entry: Entry): bigint | undefined {
  if (entry.type === EntryType.normal) return entry.data.length > 0 ? publisherOf(entry.data) : undefined;

  // A quorum recovery, whose entries have no request ID, also removes the members whose addition was refused.
  const { id: requestId, change } = decodeCommittedChange(entry);
  return requestId === 0n || change?.type === "add" ? undefined : change?.id;
}
