/**
 * Proposes a started member's attributes (name and client URLs) and the cluster version that the leader decided. A
 * member is not ready until both are applied, which ensures that it has joined the cluster and caught up. Peers that
 * expect these requests in another form receive them converted (`state/apply/entry-forms.ts`).
 */
import { membershippb } from "@etcd-ts/proto";
import { waitMs } from "../../lib/wait.ts";
import type { Clock } from "../../ports/index.ts";
import type { MemberCore } from "../member-core.ts";
import type { RequestPath } from "../requests/request-path.ts";

/** The client URLs to publish, the retry clock, and a way to wait for the cluster version. */
export interface PublishOptions {
  readonly clock: Clock;
  readonly clientUrls: readonly string[];
  /**
   * Waits for the cluster version. Absent when an external journal replaces Raft, because members of other releases
   * cannot join.
   */
  readonly cluster?: { versionDecided(): Promise<void> };
}

/**
 * Publishes the member's attributes. Resolves when the cluster version is set and the attributes are applied; retries
 * until the member stops.
 *
 * Retries wait one heartbeat interval; a proposal that fails synchronously would otherwise starve the event loop, and
 * the member would never learn of a leader. An attempt times out after two heartbeat intervals, doubling up to an
 * election timeout. Proposals sent before the leader's streams are open are lost, and a restarted member would
 * otherwise not serve until the full request timeout. Applying a duplicate is harmless.
 */
export async function publishSelf(
  { local, requests }: MemberCore,
  { clock, clientUrls, cluster }: PublishOptions,
): Promise<void> {
  await cluster?.versionDecided();
  const { name, electionMs, heartbeatMs } = local.options;
  const request = membershippb.ClusterMemberAttrSetRequest.encode({
    memberId: local.memberId,
    memberAttributes: { name, clientUrls: [...clientUrls] },
  });

  let isPublished = false;
  for (let timeoutMs = 2 * heartbeatMs; !local.lifetime.isOver; timeoutMs *= 2) {
    await new Promise<void>((resolve) => {
      const timer = clock.setTimer(Math.min(timeoutMs, electionMs), resolve);
      requests.propose("clusterMemberAttrSet", request, (error) => {
        isPublished ||= error === undefined;
        timer.cancel();
        resolve();
      });
    });
    if (isPublished) return;
    await waitMs(clock, heartbeatMs);
  }

  throw local.lifetime.failure ?? new Error("the member stopped before it was published");
}

/** Proposes a cluster version. Resolves when the proposal is applied or fails. */
export async function proposeVersion(requests: RequestPath, version: string): Promise<void> {
  const request = membershippb.ClusterVersionSetRequest.encode({ ver: version });
  await new Promise<void>((resolve) => requests.propose("clusterVersionSet", request, () => resolve()));
}
