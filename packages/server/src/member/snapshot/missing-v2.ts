/**
 * Protects v2 keys in clusters with etcd 3.6 or later, whose snapshots contain none. A member that installed such a
 * snapshot would lose its v2 keys, or lack those that a peer has, and would diverge once v2 writes are allowed again.
 */

import { decodeText } from "@etcd-ts/proto";
import type { PeerNetwork } from "../../ports/index.ts";
import type { Membership } from "../../state/membership/index.ts";
import type { V2Store } from "../../state/v2/index.ts";
import { keepsV2 } from "../requests/v2-refusal.ts";

/** The peer endpoint, specific to this implementation, that reports whether a member has v2 keys. */
export const holdsV2Path = "/v2/held";

/** This member's v2 store, and the peers to check. */
export interface MissingV2Parts {
  readonly memberId: bigint;
  readonly membership: Pick<Membership, "members">;
  readonly network: Pick<PeerNetwork, "releaseOf" | "request">;
  readonly v2: Pick<V2Store, "hasKeys">;
}

/**
 * Throws if the sender's release is unknown, or if its snapshots omit v2 keys and this member or a peer has, or may
 * have, such keys.
 */
export async function checkNoV2Missing(
  from: bigint,
  { memberId, membership, network, v2 }: MissingV2Parts,
): Promise<void> {
  const sender = network.releaseOf(from);
  // Rejecting the snapshot is safe here, because the leader will send it again.
  if (sender === undefined) throw new Error("the release of the sender is not known yet");
  if (keepsV2(sender)) return;

  const refuse = (reason: string): never => {
    throw new Error(
      `snapshots of etcd ${sender.version} have no v2 keys, and ${reason}: move leadership to an etcd-ts member`,
    );
  };

  if (v2.hasKeys) refuse("this member holds some");
  for (const { id, name } of membership.members) {
    if (id === memberId || network.releaseOf(id)?.isOurs !== true) continue;
    const { body } = await network.request(id, { method: "GET", path: holdsV2Path, body: new Uint8Array(0) });
    const word = decodeText(body).trim();
    // A response other than "true" or "false" means that the peer may have v2 keys.
    if (word !== "false") refuse(word === "true" ? `${name} holds some` : `${name} may hold some`);
  }
}
