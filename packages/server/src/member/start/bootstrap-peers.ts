/**
 * Builds the first log entries of a new cluster, which add its initial members. Each of those members writes them to
 * its own log.
 */
import type { BootstrapPeer } from "@etcd-ts/raft";
import { encodeBootstrapMember, type ReadonlyMember } from "../../state/membership/index.ts";

/**
 * Returns the peers to bootstrap the Raft core with. The entries must be identical on all members, so the legacy
 * (pre-2.0) form is used only for a single-member cluster.
 */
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
