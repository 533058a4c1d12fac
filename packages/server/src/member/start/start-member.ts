/**
 * Brings a member to life: opens its disk, founds the cluster if the disk is empty, opens the replicated state, checks that all of it
 * belongs together, and lets the consensus core run. Whatever fails on the way closes what was opened.
 */
import { formatId } from "../../membership/index.ts";
import type { PeerNetwork } from "../../ports/index.ts";
import { createMember, requestTimeoutMs } from "../create-member.ts";
import { checkBeforeServing } from "../integrity/initial-check.ts";
import { PeerHashes } from "../integrity/peer-hashes.ts";
import type { Member } from "../member.ts";
import { type MemberOptions, type MemberPorts, memberPaths } from "../member-options.ts";
import { SnapshotInbox } from "../snapshot/snapshot-inbox.ts";
import { alignLog } from "./align-log.ts";
import { forceNewCluster } from "./force-new-cluster.ts";
import { importDatabase, refuseDatabaseWithoutLog } from "./import-database.ts";
import { importSnapshot } from "./import-snapshot.ts";
import { type MemberState, openState } from "./member-state.ts";
import { refuseStoreWithoutLog } from "./missing-log.ts";
import { refuseIncomplete } from "./new-directory.ts";
import { checkStoreBehindLog, type MemberStorage, openStorage } from "./open-storage.ts";
import { planStart, type StartPlan } from "./plan-start.ts";
import { rebuildStore } from "./rebuild-store.ts";
import { removeStaleDatabases } from "./stale-databases.ts";

/** Told when a started member cannot go on. */
export interface MemberEvents {
  onFatal(error: Error): void;
  /** The member was removed from its cluster; it has to be stopped. */
  onRemoved(): void;
}

/** Starts a member; resolves when it runs, which is before it has a leader (see `Member.published`). */
export async function startMember(ports: MemberPorts, options: MemberOptions, events: MemberEvents): Promise<Member> {
  // A member that was started before knows its cluster from its disk and ignores the flags for starting, as etcd does.
  let plan: StartPlan | undefined;
  await refuseIncomplete(ports.disk, options.dataDir);
  const storage = await openStorage(ports, options, async () => {
    await refuseStoreWithoutLog(ports, options);
    await refuseDatabaseWithoutLog(ports, options);
    plan = await planStart(ports, options, { resuming: false });
    return plan.identity;
  });
  let network: PeerNetwork | undefined;
  try {
    // A restore may have begun while this process waited for the lock.
    await refuseIncomplete(ports.disk, options.dataDir);
    if (storage.fresh) plan ??= await resumeStart(ports, options, storage);
    else if (ports.discovery?.kind === "join") ports.log.warn(ignoredDiscovery, { "data-dir": options.dataDir });
    const { version, advertisePeerUrls } = options;
    network = ports.openNetwork({ ...storage.identity, version, advertisePeerUrls });
    const member = await openMember({ ports, options, events, storage, network });
    member.run(plan?.bootstrapMembers ?? [], plan?.members ?? member.membership.members);
    return member;
  } catch (error) {
    await network?.close();
    await storage.wal.close();
    await storage.lock.release();
    throw error;
  }
}

const ignoredDiscovery = "discovery token is ignored since cluster already initialized; valid logs are found";

/** A first start that was interrupted goes on where it was, or its flags must be put right. */
async function resumeStart(
  ports: MemberPorts,
  options: MemberOptions,
  { identity }: MemberStorage,
): Promise<StartPlan> {
  const plan = await planStart(ports, options, { resuming: true });
  const { memberId, clusterId } = plan.identity;
  if (memberId === identity.memberId && clusterId === identity.clusterId) return plan;
  const [planned, kept] = [plan.identity, identity].map(
    (one) => `${formatId(one.memberId)} of ${formatId(one.clusterId)}`,
  );
  throw new Error(`the flags identify this member as ${planned}, but its data directory was made for member ${kept}`);
}

interface Opening {
  readonly ports: MemberPorts;
  readonly options: MemberOptions;
  readonly events: MemberEvents;
  readonly storage: MemberStorage;
  readonly network: PeerNetwork;
}

type Forcing = Pick<Opening, "ports" | "options"> & { readonly state: MemberState };

async function openMember(opening: Opening): Promise<Member> {
  const { ports, options, events } = opening;
  const { memberId, clusterId } = opening.storage.identity;
  const { store, snapshots: dir } = memberPaths(options);
  let backend = ports.openBackend(store);
  const inbox = new SnapshotInbox({ ...ports, dir });
  await inbox.complete(opening.storage.snapshot, backend);
  const { storage, network } = await rebuildStore({ ...opening, inbox, backend });
  const left = { ports, options, storage, backend };
  if ((await importDatabase(left)) || (await importSnapshot(left))) backend = ports.openBackend(store);
  let member: Member | undefined;
  const state = openState(ports, options, {
    backend,
    identity: storage.identity,
    term: () => member?.term ?? 0,
    leaderId: () => member?.leaderId ?? 0n,
  });
  try {
    await alignLog({ ports, options, storage, state });
    checkStoreBehindLog(storage.raftLog, state.store.appliedIndex, store);
    await removeStaleDatabases({ ports, options, storage, backend });
    await force(storage, { ports, options, state });
    await compareData({ ports, options, storage, network, state });
  } catch (error) {
    state.watchHub.close();
    state.store.close();
    await backend.close();
    throw error;
  }
  ports.log.info("starting local member", {
    "local-member-id": formatId(memberId),
    "cluster-id": formatId(clusterId),
    "applied-index": state.store.appliedIndex,
    "last-index": storage.raftLog.lastIndex(),
  });
  member = createMember({ ports, options, storage, state, network, inbox, ...events });
  return member;
}

/** Compares what this member holds with what the others do, where that is asked for; a forced member leaves them behind. */
async function compareData({
  ports: { log },
  options,
  storage,
  network,
  state: { membership, store },
}: Omit<Opening, "events"> & { readonly state: MemberState }): Promise<void> {
  if (options.initialCorruptCheck !== true || options.forceNewCluster === true || storage.fresh) return;
  const { memberId } = storage.identity;
  for (const { id, peerUrls } of membership.members) network.addPeer(id, peerUrls);
  const peers = new PeerHashes({ memberId, membership, network, log });
  await checkBeforeServing({ memberId, store, peers, log, timeoutMs: requestTimeoutMs(options) });
}

async function force(storage: MemberStorage, { ports, options, state }: Forcing): Promise<void> {
  if (options.forceNewCluster !== true) return;
  const { log } = ports;
  // As in etcd, where it says nothing: an operator who meant another data directory should see it.
  if (storage.fresh) return log.warn("--force-new-cluster is ignored: the data directory is empty");
  const { appliedIndex } = state.store;
  const { advertisePeerUrls: peerUrls } = options;
  await forceNewCluster({ storage, members: state.membership.members, appliedIndex, peerUrls, log });
}
