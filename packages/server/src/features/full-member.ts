/**
 * A member with all optional features. This is the only place that connects features to the core, and to each other.
 */

import {
  type CreateMember,
  createMember,
  type LocalPorts,
  type Member,
  MemberCluster,
  type MemberOptions,
  type MemberPorts,
  memberPaths,
  type RaftStart,
  startRaftMember,
} from "../member/index.ts";
import type { Extension } from "../state/apply/index.ts";
import { Autopilot } from "./autopilot/index.ts";
import { Backup, type BackupOptions, type BackupStatus } from "./backup/index.ts";
import { Doctor, RejoinCheck } from "./doctor/index.ts";
import { type ExtensionStates, extensions, statesOf } from "./extensions.ts";
import { InitialAuth, type InitialAuthOptions } from "./initial-auth/index.ts";
import type { PeerAuth } from "./joining/index.ts";
import { type JournalStart, startJournalServer } from "./journal/index.ts";
import { type ClientTraffic, createOverload, limitPendingWrites, type Overload, trackTraffic } from "./limits/index.ts";
import {
  type BumpRequest,
  noticeCancellation,
  OldWitnesses,
  RevisionBump,
  readBumpRequest,
  WritePause,
} from "./recovery/index.ts";
import { Replica, type ReplicaSource } from "./replica/index.ts";
import { type FenceAddress, readTakeovers, Witness, type WitnessOptions } from "./witness/index.ts";

/** The ports that only optional features use. */
export interface FeaturePorts {
  /** The archive that a replica cluster follows. */
  readonly replicaSource?: ReplicaSource | undefined;
  /** The destination of continuous backup, with its schedule. If absent, backup is off. */
  readonly backup?: BackupOptions | undefined;
  /** The options for accessing a witness's object store. If absent, the member cannot use a witness. */
  readonly witness?: WitnessOptions | undefined;
  /** Authenticates requests on the peer port to leave the cluster. If absent, such requests are not supported. */
  readonly peerAuth?: PeerAuth | undefined;
  /** The root user of a new cluster. If absent, the member neither sets it up nor waits for peers that do. */
  readonly initialAuth?: InitialAuthOptions | undefined;
  /** A list of extensions to use instead of this release's own. Only tests set it. */
  readonly extensions?: readonly Extension[];
}

/** The I/O interfaces of a member with all features. */
export interface FullMemberPorts extends MemberPorts, FeaturePorts {}

/** The optional features of a member, as the APIs use them. */
export interface Features {
  /** The replicated state of each extension. */
  readonly extensions: ExtensionStates;
  /** The scheduler of reads and the memory limit, which all APIs share. */
  readonly overload: Overload;
  readonly traffic: ClientTraffic;
  /** Reports the status of a replica cluster, and promotes it. */
  readonly replica: Replica;
  /**
   * The autopilot, which runs the leader's automatic actions. Undefined on a journal server, which has no membership to
   * manage.
   */
  readonly autopilot: Autopilot | undefined;
  readonly doctor: Doctor;
  readonly witness: Witness;
  /** Returns the state of continuous backup; undefined if it is off. */
  backupStatus(): BackupStatus | undefined;
}

/** The member as the APIs use it: the core with its features. */
export type FullMember = Member & Features;

/** The ports that `createFeatures` needs. `peerClient` is optional, because a journal server has none. */
interface CreatingPorts extends FeaturePorts, Partial<Pick<MemberPorts, "peerClient">> {
  /** The takeovers of the data directory, which pause writes from the start. */
  readonly takeovers?: readonly FenceAddress[];
  readonly bump?: BumpRequest | undefined;
}

/** Creates the features of a fully constructed member, and adds their services to it. */
function createFeatures(member: Member, ports: CreatingPorts): Features {
  const { local, requests, cluster } = member;
  const extensions = statesOf(local.state.extensions);

  // Admission checks run in the order in which their features are created.
  const overload = createOverload(member);
  const { memory } = overload;
  const traffic = trackTraffic(member, memory.queue);
  limitPendingWrites(requests.admission, { memory, proposals: requests.proposer.pending });
  const replica = new Replica(member, ports.replicaSource, ports.backup?.store);

  const backup = ports.backup && new Backup(member, ports.backup, (parent) => replica.isPromotedFrom(parent));
  const autopilot = cluster instanceof MemberCluster ? new Autopilot(member, cluster, ports.peerAuth) : undefined;
  const oldWitnesses = new OldWitnesses(member, ports.witness);
  const witness = new Witness(member, oldWitnesses, ports.witness);
  const pause = new WritePause(member, { takeovers: ports.takeovers ?? [], oldWitnesses });
  const bump = ports.bump && new RevisionBump(member, ports.bump);
  const initialAuth = ports.initialAuth && new InitialAuth(member, ports.initialAuth);

  const rejoin = ports.peerClient && new RejoinCheck(member, ports.peerClient);
  const cancellation = noticeCancellation(member);
  const doctor = new Doctor(member, ports.peerClient);
  doctor.addFacts(() => ({ targetVoters: autopilot?.settings.targetVoters ?? 0 }));
  doctor.addFacts(() => ({ problems: [...cancellation(), ...pause.problems] }));
  doctor.addCheck("witness", async () => ({ witness: await witness.checkedReport() }));
  doctor.addCheck("members", async () => ({ problems: await oldWitnesses.problems() }));
  doctor.addCheck("joining", async () => ({ rejoinObstacles: (await rejoin?.obstacles()) ?? [] }));

  local.services.add([witness, oldWitnesses, pause, autopilot, memory, replica, backup, rejoin, initialAuth, bump]);
  return { extensions, overload, traffic, replica, autopilot, doctor, witness, backupStatus: () => backup?.status() };
}

/** Returns the function that creates a member and then its features. */
function withFeatures(ports: CreatingPorts): CreateMember<FullMember> {
  return (start, replication) => {
    const member = createMember(start, replication);
    return Object.assign(member, createFeatures(member, ports));
  };
}

/** Starts a member on Raft. Resolves once it is running, without waiting for a leader (see `Member.published`). */
export async function startMember(
  ports: FullMemberPorts,
  options: MemberOptions,
  callbacks: RaftStart,
): Promise<FullMember> {
  const takeovers = await readTakeovers({ disk: ports.disk, memberDir: memberPaths(options).member });
  const create = withFeatures({ ...ports, takeovers, bump: await readBumpRequest(ports.disk, options.dataDir) });
  return await startRaftMember({ extensions, ...ports }, options, { ...callbacks, create });
}

/**
 * Starts a member on a journal. Resolves once it is running, without waiting for it to catch up (see
 * `Member.published`).
 */
export function startJournalMember(
  ports: Omit<LocalPorts, "extensions"> & FeaturePorts,
  options: MemberOptions,
  journal: JournalStart,
): Promise<FullMember> {
  return startJournalServer({ extensions, ...ports }, options, { ...journal, create: withFeatures(ports) });
}
