/** A member with all optional features. This is the only place that connects features to the core, and to each other. */

import {
  type CreateMember,
  type CreateReplication,
  type LocalPorts,
  Member,
  type MemberCallbacks,
  MemberCluster,
  type MemberOptions,
  type MemberPorts,
  type MemberStart,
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
import { installCheckpoint, Replica, type ReplicaSource } from "./replica/index.ts";
import { Witness, type WitnessOptions } from "./witness/index.ts";

/** The ports that only optional features use. */
export interface FeaturePorts {
  /** The archive that a replica cluster follows. */
  readonly replicaSource?: ReplicaSource | undefined;
  /** The destination of continuous backup, with its schedule. If absent, backup is off. */
  readonly backup?: BackupOptions | undefined;
  /** The access to witness stores. If absent, the member cannot use a witness. */
  readonly witness?: WitnessOptions | undefined;
  /** Authenticates requests to leave on the peer port. If absent, there are none. */
  readonly peerAuth?: PeerAuth | undefined;
  /** The root user of a new cluster. If absent, the member neither sets it up nor waits for peers that do. */
  readonly initialAuth?: InitialAuthOptions | undefined;
  /** Replaces the extensions of this release. Only tests set it. */
  readonly extensions?: readonly Extension[];
}

/** The I/O interfaces of a member with all features. */
export interface FullMemberPorts extends MemberPorts, FeaturePorts {}

/** The member as the APIs use it. */
export class FullMember extends Member {
  /** The replicated state of each extension. */
  readonly extensions: ExtensionStates;
  /** The scheduler of reads and the memory limit, which all APIs share. */
  readonly overload: Overload;
  readonly traffic: ClientTraffic;
  /** The status and the promotion of a replica cluster. */
  readonly replica: Replica;
  /** The leader's automatic actions; undefined on a journal, which has no membership to manage. */
  readonly autopilot: Autopilot | undefined;
  readonly doctor: Doctor;
  readonly witness: Witness;
  readonly #backup: Backup | undefined;
  readonly #initialAuth: InitialAuth | undefined;

  /** Admission checks run in the order in which the features are created here. */
  constructor(
    start: MemberStart,
    replication: CreateReplication,
    ports: FeaturePorts & Partial<Pick<MemberPorts, "peerClient">>,
  ) {
    super(start, replication);
    this.extensions = statesOf(this.state.extensions);
    this.overload = createOverload(this);
    const { memory } = this.overload;
    this.traffic = trackTraffic(this, memory.queue);
    limitPendingWrites(this.admission, { memory, proposals: this.proposer.pending });
    this.replica = new Replica(this, ports.replicaSource);
    this.#backup = ports.backup && new Backup(this, ports.backup, (parent) => this.replica.isPromotedFrom(parent));
    this.autopilot =
      this.cluster instanceof MemberCluster ? new Autopilot(this, this.cluster, ports.peerAuth) : undefined;
    this.witness = new Witness(this, ports.witness);
    this.#initialAuth = ports.initialAuth && new InitialAuth(this, ports.initialAuth);

    const rejoin = ports.peerClient && new RejoinCheck(this, ports.peerClient);
    this.doctor = new Doctor(this, ports.peerClient);
    this.doctor.addFacts(() => ({ targetVoters: this.autopilot?.settings.targetVoters ?? 0 }));
    this.doctor.addCheck("witness", async () => ({ witness: await this.witness.checkedReport() }));
    this.doctor.addCheck("joining", async () => ({ rejoinObstacles: (await rejoin?.obstacles()) ?? [] }));

    this.addServices([this.witness, this.autopilot, memory, this.replica, this.#backup, rejoin]);
  }

  override async published(clientUrls?: readonly string[]): Promise<void> {
    if (this.#initialAuth !== undefined) await this.#initialAuth.settle();
    await super.published(clientUrls);
  }

  override get isReadOnly(): boolean {
    return this.replica.isReadOnly;
  }

  protected override beforeEntry(): Promise<void> | undefined {
    return this.extensions.replica.blocksEntries ? installCheckpoint(this) : undefined;
  }

  /** Returns the state of continuous backup; undefined if it is off. */
  backupStatus(): BackupStatus | undefined {
    return this.#backup?.status();
  }
}

/** Starts a member on Raft. Resolves once it is running, without waiting for a leader (see `Member.published`). */
export function startMember(
  ports: FullMemberPorts,
  options: MemberOptions,
  callbacks: MemberCallbacks,
): Promise<FullMember> {
  const create: CreateMember<FullMember> = (start, replication) => new FullMember(start, replication, ports);
  return startRaftMember({ extensions, ...ports }, options, { ...callbacks, create });
}

/** Starts a member on a journal. Resolves once it is running, without waiting for it to catch up (see `Member.published`). */
export function startJournalMember(
  ports: Omit<LocalPorts, "extensions"> & FeaturePorts,
  options: MemberOptions,
  journal: JournalStart,
): Promise<FullMember> {
  const create: CreateMember<FullMember> = (start, replication) => new FullMember(start, replication, ports);
  return startJournalServer({ extensions, ...ports }, options, { ...journal, create });
}
