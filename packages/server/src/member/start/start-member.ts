/**
 * Starts a member: opens its storage, bootstraps or joins a cluster if the storage is empty, loads the replicated
 * state, checks consistency, and starts the Raft core. On failure it closes what it opened.
 */

import type { Backend, PeerNetwork } from "../../ports/index.ts";
import { formatId } from "../../state/membership/index.ts";
import type { CreateMember } from "../create-member.ts";
import { checkBeforeServing } from "../integrity/initial-check.ts";
import { PeerHashes } from "../integrity/peer-hashes.ts";
import type { Member } from "../member.ts";
import { type LocalPorts, type MemberOptions, type MemberPorts, requestTimeoutMs } from "../member-options.ts";
import { memberPaths } from "../member-paths.ts";
import { raftReplication } from "../raft/raft-replication.ts";
import { RequestIds } from "../requests/pending-requests.ts";
import { SnapshotInbox } from "../snapshot/snapshot-inbox.ts";
import { alignLog } from "./align-log.ts";
import { forceNewCluster } from "./force-new-cluster.ts";
import { importDatabase, refuseDatabaseWithoutLog } from "./import-database.ts";
import { importSnapshot } from "./import-snapshot.ts";
import { closeState, type MemberState, openState } from "./member-state.ts";
import { refuseStoreWithoutLog } from "./missing-log.ts";
import { refuseIncomplete } from "./new-directory.ts";
import { checkStoreBehindLog, type MemberStorage, openStorage } from "./open-storage.ts";
import { planStart, type StartPlan } from "./plan-start.ts";
import { rebuildStore } from "./rebuild-store.ts";
import { removeStaleDatabases } from "./stale-databases.ts";
import type { Identity } from "./stored-log.ts";

/** Callbacks for when a running member can no longer serve. */
export interface MemberCallbacks {
  onFatal(error: Error): void;
  /** Called when the member was removed from the cluster. The caller must stop it. */
  onRemoved(): void;
}

/** A locked data directory whose WAL is open. Pass it to `startRaftMember` or to `closeDirectory`. */
export interface OpenDirectory {
  readonly storage: MemberStorage;
  /** The cluster to bootstrap or join while the log is empty. Default: that of `--initial-cluster` or discovery. */
  readonly plan?: StartPlan | undefined;
  /** The store, if the caller has opened it. */
  readonly backend?: Backend | undefined;
}

/** The callbacks of a Raft member, and its data directory if the caller has opened that to examine it. */
export interface RaftStart extends MemberCallbacks {
  readonly directory?: OpenDirectory | undefined;
}

/** Locks the data directory and opens its WAL. If there is none, creates one for the plan that `planNew` returns. */
export async function openDirectory(
  ports: MemberPorts,
  options: MemberOptions,
  planNew = () => planStart(ports, options, { resuming: false }),
): Promise<OpenDirectory> {
  await refuseIncomplete(ports.disk, options.dataDir);

  // As in etcd, a restarted member reads its cluster from disk and ignores the bootstrap flags.
  let plan: StartPlan | undefined;
  const storage = await openStorage(ports, options, async () => {
    await refuseStoreWithoutLog(ports, options);
    await refuseDatabaseWithoutLog(ports, options);
    plan = await planNew();
    return plan.identity;
  });

  // A restore may have begun while this process waited for the lock.
  await refuseIncomplete(ports.disk, options.dataDir).catch(async (error: Error) => {
    await closeDirectory({ storage });
    throw error;
  });
  return { storage, plan };
}

/** Closes and unlocks a data directory on which no member runs. */
export async function closeDirectory({ storage, backend }: OpenDirectory): Promise<void> {
  await backend?.close();
  await storage.wal.close();
  await storage.lock.release();
}

/** Starts a member on Raft. Resolves once it is running, without waiting for a leader (see `Member.published`). */
export async function startRaftMember<Created extends Member>(
  ports: MemberPorts & LocalPorts,
  options: MemberOptions,
  { create, directory, ...events }: RaftStart & { readonly create: CreateMember<Created> },
): Promise<Created> {
  const { storage, backend, plan: given } = directory ?? (await openDirectory(ports, options));

  let network: PeerNetwork | undefined;
  try {
    const plan = storage.fresh ? (given ?? (await resumeStart(ports, options, storage))) : undefined;
    if (!storage.fresh && ports.discovery?.kind === "join")
      ports.log.warn(ignoredDiscovery, { "data-dir": options.dataDir });

    const { version, advertisePeerUrls } = options;
    network = ports.openNetwork({ ...storage.identity, version, advertisePeerUrls });
    const member = await openMember({ ports, options, events, storage, network, plan, backend }, create);
    member.run();
    return member;
  } catch (error) {
    await network?.close();
    await closeDirectory({ storage });
    throw error;
  }
}

const ignoredDiscovery = "discovery token is ignored since cluster already initialized; valid logs are found";

/** Resumes an interrupted first start. Throws if the flags now yield a different identity than the one in the WAL. */
async function resumeStart(
  ports: MemberPorts,
  options: MemberOptions,
  { identity }: MemberStorage,
): Promise<StartPlan> {
  const plan = await planStart(ports, options, { resuming: true });
  const { memberId, clusterId } = plan.identity;
  if (memberId === identity.memberId && clusterId === identity.clusterId) return plan;

  const describe = (one: Identity) => `${formatId(one.memberId)} of ${formatId(one.clusterId)}`;
  const planned = describe(plan.identity);
  const kept = describe(identity);
  throw new Error(`the flags identify this member as ${planned}, but its data directory was made for member ${kept}`);
}

interface Opening {
  readonly ports: MemberPorts & LocalPorts;
  readonly options: MemberOptions;
  readonly events: MemberCallbacks;
  readonly storage: MemberStorage;
  readonly network: PeerNetwork;
  /** The bootstrap or join plan; set only on a member's first start. */
  readonly plan: StartPlan | undefined;
  readonly backend?: Backend | undefined;
}

type Forcing = Pick<Opening, "ports" | "options"> & { readonly state: MemberState };

async function openMember<Created extends Member>(opening: Opening, create: CreateMember<Created>): Promise<Created> {
  const { ports, options, events, plan } = opening;
  const { memberId, clusterId } = opening.storage.identity;
  const { store, snapshots: dir } = memberPaths(options);

  // Finish an interrupted snapshot installation first: the later steps read the store that it leaves.
  let backend = opening.backend ?? ports.openBackend(store);
  const inbox = new SnapshotInbox({ ...ports, dir, replacements: backend.replacements });
  await inbox.complete(opening.storage.snapshot, backend);

  const { storage, network } = await rebuildStore({ ...opening, inbox, backend });

  // An import closes the backend, so reopen it afterwards.
  const source = { ports, options, storage, backend };
  if ((await importDatabase(source)) || (await importSnapshot(source))) backend = ports.openBackend(store);

  // Watch responses carry the term and the leader, which are known only once the member exists.
  let member: Created | undefined;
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
    await forceIfRequested(storage, { ports, options, state });
    await compareData({ ports, options, storage, network, state });
  } catch (error) {
    closeState(state);
    await backend.close();
    throw error;
  }

  ports.log.info("starting local member", {
    "local-member-id": formatId(memberId),
    "cluster-id": formatId(clusterId),
    "applied-index": state.store.appliedIndex,
    "last-index": storage.raftLog.lastIndex(),
  });

  const { identity, lock } = storage;
  const ids = new RequestIds({ memberId, wallMs: ports.clock.wallMs() });
  const members = { bootstrapMembers: plan?.bootstrapMembers ?? [], known: plan?.members ?? state.membership.members };
  member = create(
    { ports, options, identity, lock, state, ids, ...events },
    raftReplication({ storage, network, inbox, ...members }),
  );

  return member;
}

/**
 * Runs the initial corruption check if it is enabled. It is skipped on a first start and with `--force-new-cluster`.
 */
async function compareData({
  ports: { log },
  options,
  storage,
  network,
  state: { membership, store },
}: Omit<Opening, "events" | "plan"> & { readonly state: MemberState }): Promise<void> {
  if (options.initialCorruptCheck !== true || options.forceNewCluster === true || storage.fresh) return;
  const { memberId } = storage.identity;
  for (const { id, peerUrls } of membership.members) network.addPeer(id, peerUrls);
  const peers = new PeerHashes({ memberId, membership, network, log });
  await checkBeforeServing({ memberId, store, peers, log, timeoutMs: requestTimeoutMs(options) });
}

async function forceIfRequested(storage: MemberStorage, { ports, options, state }: Forcing): Promise<void> {
  const { log } = ports;
  if (options.forceNewCluster !== true) {
    if (storage.snapshot?.metadata.confState.voters.length === 0 && state.membership.members.length === 0) {
      log.warn("the data directory lists no members: to restore a v2 backup, restart with --force-new-cluster");
    }
    return;
  }

  // etcd ignores the flag silently here. Warn, because the operator may have meant another data directory.
  if (storage.fresh) return log.warn("--force-new-cluster is ignored: the data directory is empty");

  const { appliedIndex } = state.store;
  const { advertisePeerUrls: peerUrls, maxLearners } = options;
  const { membership } = state;
  const terms = options.terms?.recovery ?? { id: ports.random.uint64() | 1n, loss: "unknown" };
  await forceNewCluster({ storage, terms, membership, maxLearners, appliedIndex, peerUrls, log });
}
