/** Logs membership changes with etcd's messages, which operators' alerts match on. */

import type { Logger } from "../../ports/index.ts";
import { formatId, type ReadonlyMember } from "../../state/membership/index.ts";

/** The logger, and the IDs to include in each log line. */
export interface LogContext {
  readonly log: Pick<Logger, "info">;
  readonly clusterId: bigint;
  readonly memberId: bigint;
}

/** Logs one line for each member that was added, promoted, updated or removed. */
export function logMembershipChanges(
  { log, clusterId, memberId }: LogContext,
  { before, now }: { readonly before: readonly ReadonlyMember[]; readonly now: readonly ReadonlyMember[] },
): void {
  const logFields = { "cluster-id": formatId(clusterId), "local-member-id": formatId(memberId) };
  for (const member of now) {
    const earlier = before.find(({ id }) => id === member.id);
    const id = formatId(member.id);
    if (earlier === undefined) {
      log.info("added member", {
        ...logFields,
        "added-peer-id": id,
        "added-peer-peer-urls": member.peerUrls,
        "added-peer-is-learner": member.isLearner,
      });
    } else if (earlier.isLearner && !member.isLearner) {
      log.info("promote member", { ...logFields, "promoted-member-id": id });
    } else if (earlier.peerUrls.join() !== member.peerUrls.join()) {
      log.info("updated member", {
        ...logFields,
        "updated-remote-peer-id": id,
        "updated-remote-peer-urls": member.peerUrls,
        "updated-remote-peer-is-learner": member.isLearner,
      });
    }
  }
  for (const { id, peerUrls, isLearner } of before) {
    if (now.some((member) => member.id === id)) continue;
    log.info("removed member", {
      ...logFields,
      "removed-remote-peer-id": formatId(id),
      "removed-remote-peer-urls": peerUrls,
      "removed-remote-peer-is-learner": isLearner,
    });
  }
}
