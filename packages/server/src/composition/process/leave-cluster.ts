/**
 * Implements `etcd leave`: asks the cluster to remove members, using the join credentials from a member's
 * configuration.
 */
import { requestLeave } from "../../features/autopilot/index.ts";
import { PeerAuth } from "../../features/joining/index.ts";
import type { Disk } from "../../ports/index.ts";
import { PeerServer, type PeerServerParts } from "../peer/peer-server.ts";

/**
 * Removes the members with these names or peer URLs, by default the one named in the configuration. Rejects if that
 * fails.
 */
export async function leaveCluster(
  parts: PeerServerParts & { readonly disk: Disk },
  members: readonly string[],
): Promise<void> {
  const { config, disk } = parts;
  if (config.journal !== undefined) throw new Error("a journal server has no membership to leave: stop it instead");
  const token = await new PeerAuth(disk, config.peerAuth).token();
  // Open no listeners, because the running member already has the peer ports.
  const peers = await PeerServer.open({ ...parts, config: { ...config, listenPeerUrls: [] } });
  const urls = [...(config.join?.urls ?? []), ...config.advertisePeerUrls];
  try {
    await requestLeave(
      { ...parts, client: peers.client },
      { urls, members: members.length > 0 ? members : [config.name], token },
    );
  } finally {
    await peers.close();
  }
}
