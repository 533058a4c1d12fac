/** Implements `etcd leave`: asks the cluster to remove members, with the credentials that a member's configuration has for joining. */
import { requestLeave } from "../../features/autopilot/index.ts";
import { PeerAuth } from "../../features/joining/index.ts";
import type { Disk } from "../../ports/index.ts";
import { PeerServer, type PeerServerParts } from "../peer/peer-server.ts";

/** Resolves once no member has one of these names or peer URLs; without any, the configured name. Rejects with the reason otherwise. */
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
