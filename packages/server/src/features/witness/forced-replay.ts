/** Keeps a member that forces a new cluster away from the witnesses that it finds while it replays its log. */
import type { Member } from "../../member/index.ts";

/**
 * Returns a check of whether the member is forcing a new cluster, and may not have applied the forced changes of its
 * witnesses yet. Call it at every tick: it stays false from the first call that finds a leader.
 */
export function trackForcedReplay(member: Member): () => boolean {
  let isForcing = member.options.forceNewCluster === true;

  return () => {
    isForcing &&= member.leaderId === 0n;
    return isForcing;
  };
}
