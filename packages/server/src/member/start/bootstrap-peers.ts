/** The first entries of a new cluster's log: its founders, as every one of them writes them into its own log. */
import type { BootstrapPeer } from "@etcd-ts/raft";
import { encodeBootstrapMember, type ReadonlyMember } from "../../membership/index.ts";

/** Returns the members that the consensus core begins with. The entries must be equal everywhere, so only a lone founder may found as before 2.0. */
export function bootstrapPeers(
  bootstrapMembers: readonly ReadonlyMember[],
  { bootstrapsLegacy = false }: { readonly bootstrapsLegacy?: boolean },
): BootstrapPeer[] {
  const legacy = bootstrapsLegacy && bootstrapMembers.length === 1;
  return bootstrapMembers.map((bootstrapMember) => ({
    id: bootstrapMember.id,
    context: encodeBootstrapMember(bootstrapMember, { legacy }),
  }));
}
