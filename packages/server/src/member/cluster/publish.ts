/**
 * Writes into the log what members say of themselves and of the cluster: a started member's name and client URLs, and the version that
 * the leader found all members to be fit for. Until both are applied a member serves no clients, so whatever it answers is from a
 * joined, caught-up state. Members that know other forms of these requests get them in theirs (`apply/entry-forms.ts`).
 */
import { membershippb } from "@etcd-ts/proto";
import { waitMs } from "../../lib/wait.ts";
import type { Clock } from "../../ports/index.ts";
import type { MemberOptions } from "../member-options.ts";
import type { Propose } from "../requests/proposer.ts";

/** The part of a member that publishing uses. */
export interface PublishingMember {
  readonly memberId: bigint;
  readonly options: Pick<MemberOptions, "name" | "heartbeatMs" | "electionMs">;
  readonly failure: Error | undefined;
  readonly stopping: boolean;
  readonly cluster: { versionDecided(): Promise<void> };
  readonly propose: Propose;
}

/**
 * Resolves when the cluster has a version and the member's attributes are applied; tries until the member stops, a heartbeat after
 * each failure. Without that pause a member that knows no leader would never hear of one: a proposal is refused at once then. One
 * without an answer is repeated after two heartbeats, then after twice that time, up to an election timeout: those made before the
 * leader's streams are open get lost, and a member that is started again would not serve until their time is up. It does no harm when
 * both are applied.
 */
export async function publishSelf(
  member: PublishingMember,
  { clock, clientUrls }: { readonly clock: Clock; readonly clientUrls: readonly string[] },
): Promise<void> {
  await member.cluster.versionDecided();
  const { name, electionMs, heartbeatMs } = member.options;
  const request = membershippb.ClusterMemberAttrSetRequest.encode({
    memberId: member.memberId,
    memberAttributes: { name, clientUrls: [...clientUrls] },
  });
  let isPublished = false;
  for (let patienceMs = 2 * heartbeatMs; member.failure === undefined && !member.stopping; patienceMs *= 2) {
    await new Promise<void>((resolve) => {
      const patience = clock.setTimer(Math.min(patienceMs, electionMs), resolve);
      member.propose("clusterMemberAttrSet", request, (error) => {
        isPublished ||= error === undefined;
        patience.cancel();
        resolve();
      });
    });
    if (isPublished) return;
    await waitMs(clock, heartbeatMs);
  }
  throw member.failure ?? new Error("the member stopped before it was published");
}

/** Writes down a version of the cluster; resolves when that was applied or given up. */
export async function proposeVersion(member: Pick<PublishingMember, "propose">, version: string): Promise<void> {
  const request = membershippb.ClusterVersionSetRequest.encode({ ver: version });
  await new Promise<void>((resolve) => member.propose("clusterVersionSet", request, () => resolve()));
}
