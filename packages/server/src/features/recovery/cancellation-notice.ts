/**
 * Tells `etcdctl doctor` that a start has canceled a quorum recovery, which its operator is otherwise still waiting
 * for.
 */
import { doctorpb } from "@etcd-ts/proto";
import type { Member } from "../../member/index.ts";

/** The name of the automatic action that cancels a recovery. */
export const cancellationAction = "cancel-quorum-recovery";

/**
 * Returns a function that gives the problem of a canceled recovery, until the member has a leader. Call it before the
 * member runs.
 */
export function noticeCancellation(member: Member): () => doctorpb.Problem[] {
  let reason: string | undefined;
  member.events.acted.subscribe((record) => {
    if (record.action === cancellationAction && member.leaderId === 0n) reason = record.reason;
  });
  member.events.leaderChanged.subscribe(() => {
    if (member.leaderId !== 0n) reason = undefined;
  });

  return () =>
    reason === undefined
      ? []
      : [doctorpb.Problem.create({ message: `its start has canceled the quorum recovery, because ${reason}` })];
}
