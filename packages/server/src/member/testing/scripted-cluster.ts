/** The cluster operations of a member whose Raft core, leader and peers a test scripts. */
import { type Message, Role } from "@etcd-ts/raft";
import type { PeerNetwork, PeerReceiver, PeerRelease, PeerResponse } from "../../ports/index.ts";
import { LonelyNetwork, RecordedLog } from "../../ports/testing/index.ts";
import { MemberCluster, type MemberClusterParts } from "../cluster/member-cluster.ts";
import type { MemberOptions } from "../member-options.ts";
import { Services } from "../services.ts";
import { BareHost } from "./bare-host.ts";
import { raftLogOf } from "./log-entries.ts";
import { memberOf, responseOf } from "./scripted-peers.ts";

/**
 * Returns started operations on the state of a running member, which has the connected peers 2 and 3 and follows
 * member 2. `take` returns and forgets their calls to Raft, the network and the snapshot sender, such as `addPeer 2`.
 */
export async function scriptedCluster(changes: Partial<MemberOptions> = {}) {
  const host = new BareHost();
  const member = await host.start();
  const { memberId, membership, requests, state, local } = member;
  await host.until(() => membership.clusterVersion !== undefined);
  for (const id of [2n, 3n]) membership.apply({ type: "add", member: memberOf(id) });

  const calls: string[] = [];
  const recording = (...names: string[]) =>
    Object.fromEntries(
      names.map((name) => [name, (id?: unknown) => void calls.push(typeof id === "bigint" ? `${name} ${id}` : name)]),
    );

  const leader = { id: 2n, isSelf: false, term: 2, sinceMs: 0 };
  const peers = { releases: new Map<bigint, PeerRelease>(), response: responseOf(404, "") as PeerResponse };
  const receivers: PeerReceiver[] = [];
  const network: PeerNetwork = Object.assign(new LonelyNetwork(), recording("addPeer", "removePeer"), {
    start: (receiver: PeerReceiver) => void receivers.push(receiver),
    activeSinceMs: () => -60_000,
    releaseOf: (id: bigint) => peers.releases.get(id),
    request: async (id: bigint, { path }: { path: string }) => calls.push(`request ${id} ${path}`) && peers.response,
  }) as PeerNetwork;

  const stepped: Message[] = [];
  const progress = new Map([memberId, 2n, 3n].map((id) => [id, { match: 10 }]));
  const status = () => ({ term: leader.term, commit: 10, progress, role: leader.isSelf ? Role.leader : Role.follower });
  const raft = {
    ...recording("campaign", "advanceTick", "forgetLeader", "transferLeader", "reportUnreachable", "reportSnapshot"),
    proposeConfChange: () => calls.push("proposeConfChange") && "accepted",
    step: (messages: readonly Message[]) => stepped.push(...messages),
    onWitnessRequest() {},
    status,
    basicStatus: status,
  };

  const log = new RecordedLog();
  const services = new Services();
  const ownLocal = { ...local, services, ports: { ...local.ports, log }, options: { ...local.options, ...changes } };
  const cluster = new MemberCluster({
    core: { local: ownLocal, log: member.log, requests, state, leader },
    network,
    raftLog: raftLogOf([]),
    raft,
    heartbeats: recording("reset"),
    snapshots: { ...recording("send", "sent"), isSendingTo: () => false },
    ...recording("onRemoved"),
  } as unknown as MemberClusterParts);
  cluster.start(membership.members);
  calls.length = 0;

  const lead = () => Object.assign(leader, { id: memberId, isSelf: true });
  const take = () => calls.splice(0);
  return { host, member, cluster, receiver: receivers[0]!, leader, lead, peers, services, stepped, log, take };
}
