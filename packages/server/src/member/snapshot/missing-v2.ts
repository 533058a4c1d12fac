/**
 * Keys of v2 in clusters with members of etcd 3.6 or later, whose snapshots have none. A member of this make that took one would lose its
 * keys, or begin without those that another one holds, and differ from it as soon as such keys can be changed again.
 */
import type { Membership } from "../../membership/index.ts";
import type { PeerNetwork } from "../../ports/index.ts";
import type { V2Store } from "../../v2/index.ts";
import { keepsV2 } from "../requests/v2-refusal.ts";

/** Where members of this make ask each other whether they hold keys of v2. */
export const holdsV2Path = "/v2/held";

/** This member's tree, and the others. */
export interface MissingV2Parts {
  readonly memberId: bigint;
  readonly membership: Pick<Membership, "members">;
  readonly network: Pick<PeerNetwork, "releaseOf" | "request">;
  readonly v2: Pick<V2Store, "hasKeys">;
}

/** Throws when the snapshots of a member lack keys of v2 that somebody holds. */
export async function checkNoV2Missing(
  from: bigint,
  { memberId, membership, network, v2 }: MissingV2Parts,
): Promise<void> {
  const sender = network.releaseOf(from);
  // The leader sends the snapshot again.
  if (sender === undefined) throw new Error("the release of the sender is not known yet");
  if (keepsV2(sender)) return;
  const refuse = (reason: string): never => {
    throw new Error(
      `snapshots of etcd ${sender.version} have no keys of version 2, and ${reason}: let a member of its make lead`,
    );
  };
  if (v2.hasKeys) refuse("this member holds some");
  for (const { id, name } of membership.members) {
    if (id === memberId || network.releaseOf(id)?.isOurs !== true) continue;
    const { body } = await network.request(id, { method: "GET", path: holdsV2Path, body: new Uint8Array(0) });
    const word = new TextDecoder().decode(body).trim();
    // Earlier releases respond with 404.
    if (word !== "false") refuse(word === "true" ? `${name} holds some` : `${name} may hold some`);
  }
}
