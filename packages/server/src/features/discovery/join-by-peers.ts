/**
 * Joining as before 2.0 (`-C`, `-peers`): on its first start, a machine sends a join request to the peer URL of a
 * running one, and reads the membership from it. The request is idempotent, so an interrupted join is repeated.
 * Permanent errors are reported without a retry.
 */
import { parseObject } from "../../lib/parse-json.ts";
import { waitMs } from "../../lib/wait.ts";
import type { Clock, Logger, PeerClient } from "../../ports/index.ts";
import { decodeMembers, formatId, type ReadonlyMember } from "../../state/membership/index.ts";
import { type PeerReply, requestPeer } from "./request-peer.ts";

export interface JoinPorts {
  readonly client: PeerClient;
  readonly clock: Clock;
  readonly log: Logger;
}

/** The machine that wants to join. */
export interface JoiningMachine {
  readonly name: string;
  readonly peerUrl: string;
  readonly clientUrl: string;
}

/** The cluster already has its maximum number of active machines. */
export class ClusterFullError extends Error {
  override readonly name = "ClusterFullError";
  /** The peer URLs of the cluster's active machines. */
  readonly peerUrls: readonly string[];

  constructor(message: string, peerUrls: readonly string[]) {
    super(message);
    this.peerUrls = peerUrls;
  }
}

const attemptsMax = 60;
const pauseMs = 500;
/**
 * The pause before polling again after the leader has accepted the join, while the contacted machine has not applied it
 * yet.
 */
const takenInPauseMs = 50;
const noMorePeers = 103;

/**
 * Resolves with the initial cluster, including this machine. Rejects on a permanent error, or after `attemptsMax`
 * rounds.
 */
export async function joinByPeers(ports: JoinPorts, peers: readonly string[], self: JoiningMachine): Promise<string> {
  const others = peers.filter((peer) => peer !== self.peerUrl);
  if (others.length === 0) throw new Error(`cannot join the cluster through ${peers.join(", ")}: that is this machine`);

  let reason = "";
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    for (const peer of others) {
      const outcome = await joinThrough(ports, peer, self);
      if ("cluster" in outcome) return outcome.cluster;
      reason = outcome.reason;
    }
    ports.log.info("waiting to join the cluster", { peers: others, reason });
    await waitMs(ports.clock, reason === takenIn ? takenInPauseMs : pauseMs);
  }

  throw new Error(`cannot join the cluster through ${others.join(", ")}: ${reason}`);
}

const takenIn = "added to the cluster, but the peer does not list this member yet";

/**
 * Tries to join through one peer, and returns the initial cluster or a reason to retry. Throws if the failure is
 * permanent.
 */
async function joinThrough(
  ports: JoinPorts,
  peer: string,
  self: JoiningMachine,
): Promise<{ cluster: string } | { reason: string }> {
  const known = await membersAt(ports, peer);
  if ("reason" in known) return known;

  const { members } = known;
  checkName(members, self);

  const own = members.find(({ peerUrls }) => peerUrls.includes(self.peerUrl));
  if (own !== undefined && own.name === "") {
    // A machine that has joined but not started has no name yet.
    const nameOf = (one: ReadonlyMember) => (one === own ? self.name : one.name || formatId(one.id));
    const entries = members.flatMap((one) => one.peerUrls.map((url) => `${nameOf(one)}=${url}`));
    return { cluster: entries.join(",") };
  }

  const wanted = { name: self.name, raftURL: self.peerUrl, etcdURL: self.clientUrl };
  // If this member is already registered, it has lost its Raft state with its disk, so ask to replace the old ID with a
  // new member.
  const body = JSON.stringify(own === undefined ? wanted : { ...wanted, replaces: formatId(own.id) });
  const response = await requestPeer(ports.client, peer, { method: "POST", path: "/join", body });
  if (response.status === 200) return { reason: takenIn };

  if (parseObject(response.text)?.["errorCode"] === noMorePeers) {
    const peerUrls = members.flatMap((member) => member.peerUrls.slice(0, 1));
    throw new ClusterFullError(`the cluster is full with ${members.length} machines`, peerUrls);
  }

  return { reason: reasonOf(peer, response) };
}

/** Checks that no other machine has this name or this address. */
function checkName(members: readonly ReadonlyMember[], { name, peerUrl }: JoiningMachine): void {
  const namesake = members.find((member) => member.name === name);
  if (namesake !== undefined && !namesake.peerUrls.includes(peerUrl)) {
    const advice = "remove that machine first, or choose another name";
    throw new Error(`the cluster has a machine ${name} at ${namesake.peerUrls.join(", ")}: ${advice}`);
  }

  const holder = members.find((member) => member.peerUrls.includes(peerUrl));
  if (holder !== undefined && holder.name !== "" && holder.name !== name) {
    throw new Error(`${name} is not allowed to join the cluster with ${peerUrl}, the address of ${holder.name}`);
  }
}

async function membersAt(
  { client }: JoinPorts,
  peer: string,
): Promise<{ members: readonly ReadonlyMember[] } | { reason: string }> {
  const response = await requestPeer(client, peer, { method: "GET", path: "/members" });
  if (response.status !== 200) return { reason: reasonOf(peer, response) };
  const members = decodeMembers(response.text);
  const isCluster = members.ok && members.value.length > 0;
  return isCluster ? { members: members.value } : { reason: `${peer} is not an etcd peer URL` };
}

function reasonOf(peer: string, { status, text }: PeerReply): string {
  if (status === 404) return `${peer} is not an etcd peer URL, or that machine is in standby mode`;
  return status === 0 ? `${peer}: ${text}` : `${peer} responded with ${status} ${text.trim()}`;
}
