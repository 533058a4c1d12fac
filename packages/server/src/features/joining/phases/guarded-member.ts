/** The last step of a start: runs the member behind the guards that stop it once its data turns out to be in doubt. */

import { assert } from "../../../lib/assert.ts";
import {
  confirmLeadership,
  type Member,
  type MemberCallbacks,
  MemberCluster,
  type MemberOptions,
  type MemberPorts,
  type RaftStart,
} from "../../../member/index.ts";
import type { PeerGuard, PeerIdentity, PeerNetwork } from "../../../ports/index.ts";
import { formatId, formatLineage } from "../../../state/membership/index.ts";
import { replacedIdsOf } from "../../recovery/index.ts";
import type { DataCopy } from "../copies/data-copy.ts";
import { copyOfMember } from "../copies/describe-copy.ts";
import { copyWait } from "../decide/wait-causes.ts";
import type { JoinConfig } from "../files/join-intent.ts";
import { LastWrite } from "../files/last-write.ts";
import { GenerationGuard } from "../guards/generation-guard.ts";
import { IdentityCheck, type IdentityCheckParts } from "../guards/identity-check.ts";
import { LogGuard } from "../guards/log-guard.ts";
import { watchMembership } from "../guards/membership-watch.ts";
import { WaitingVoters } from "../guards/waiting-voters.ts";
import { clusterNameOf } from "../peers/cluster-name.ts";
import type { PeerAuth } from "../peers/peer-auth.ts";
import { numericId, type PeerStatus, type Requester, statusOf } from "../peers/protocol.ts";
import { Registrar } from "../peers/registrar.ts";
import type { Inspection } from "./inspect-directory.ts";

/** The function that starts a member with its features, such as `startMember`. */
export type StartMember<Ports, Started> = (ports: Ports, options: MemberOptions, start: RaftStart) => Promise<Started>;

interface GuardedParts extends IdentityCheckParts {
  readonly inspection: Inspection;
  readonly auth: PeerAuth;
  /** Whether the member got its ID during this start. */
  readonly isNew: boolean;
}

/** One run of a member, with its guards. Call `start` and then `run`, once each. */
export class GuardedMember {
  readonly generation: GenerationGuard;
  /** The member; undefined until it has started. */
  member: Member | undefined;
  /** The handler of join requests; undefined before `run`. */
  registrar: Registrar | undefined;
  /** Whether the member has had a leader since it started. */
  hasFollowed = false;
  readonly #parts: GuardedParts;
  readonly #identity: IdentityCheck;
  #network: PeerNetwork | undefined;
  #logGuard: LogGuard | undefined;
  #lastWrite: LastWrite | undefined;

  constructor(parts: GuardedParts) {
    const { inspection, beginWait } = parts;
    this.#parts = parts;
    this.#identity = new IdentityCheck(parts);
    this.generation = new GenerationGuard({ ...inspection, raftLog: inspection.history.raftLog, beginWait });
  }

  get lastWriteMs(): number {
    return this.#lastWrite?.timeMs ?? 0;
  }

  /** The member's data as it is now; undefined until it has started. */
  get copy(): DataCopy | undefined {
    const { member, lastWriteMs } = this;
    if (member === undefined || this.#logGuard === undefined) return undefined;

    const { raftLog } = this.#parts.inspection.history;
    const isChosen = member.options.terms?.isChosen === true && !this.hasFollowed;
    return copyOfMember(member, { ...this.#logGuard.summary, raftLog, isChosen, lastWriteMs });
  }

  /** Starts the member on the inspected directory. */
  async start<Ports extends MemberPorts, Started extends Member>(
    startMember: StartMember<Ports, Started>,
    { ports, callbacks }: { readonly ports: Ports; readonly callbacks: MemberCallbacks },
  ): Promise<Started> {
    const { options, inspection, isNew, client, beginWait } = this.#parts;
    const { directory, notes, history } = inspection;
    const { raftLog } = history;
    const loggedIndex = raftLog.lastIndex();
    await this.#identity.begin();

    const guards: PeerGuard[] = [this.generation, this.#identity];
    const openNetwork = (self: PeerIdentity) => {
      this.#network = ports.openNetwork({ ...self, guards });
      return this.#network;
    };
    const member = await startMember({ ...ports, openNetwork }, options, { ...callbacks, directory });
    assert(member.cluster instanceof MemberCluster, "a member that was started runs Raft");

    this.member = member;
    this.generation.watch(member);
    this.#identity.watch(member);
    this.#lastWrite = new LastWrite(member, { storedMs: notes.lastWriteMs, loggedIndex });

    // The log guard is the last, so that it sees only peers whose identity has been accepted.
    const waitingVoters = isNew ? undefined : new WaitingVoters(member, { client, ownCopy: () => this.copy });
    this.#logGuard = new LogGuard({ member, raftLog, isNew, waitingVoters, storedSamples: notes.samples, beginWait });
    guards.push(this.#logGuard);
    member.cluster.filterMessages(this.#logGuard);
    return member;
  }

  /** Starts to accept join requests, and with `join` to watch the membership. */
  run({ join, onRemoved }: { join: JoinConfig | undefined; onRemoved(): void }): void {
    const { member, generation } = this;
    const { ports, auth, inspection, beginWait } = this.#parts;
    const client = ports.peerClient;
    const network = this.#network;
    assert(member !== undefined && network !== undefined, "only a member that was started runs");
    assert(this.registrar === undefined, "a server runs one member");
    this.registrar = new Registrar(member, { client, auth, clusterName: inspection.placement?.clusterName });

    const noteLeader = () => {
      this.hasFollowed ||= member.leaderId !== 0n;
    };
    noteLeader();
    member.events.leaderChanged.subscribe(noteLeader);

    if (join === undefined) return;
    const onCopy = (evidence: string) => beginWait(copyWait(evidence));
    void watchMembership(member, { urls: join.urls, client, network, generation, onRemoved, onCopy });
  }

  /** Returns the member's status, including what it knows about the requester. */
  async status({ wantsCopy = false, ...sender }: Requester): Promise<PeerStatus> {
    const { member } = this;
    const { inspection, auth } = this.#parts;
    assert(member !== undefined, "only a member that was started has a status");
    const { membership, options } = member;
    const { placement, clusterId, self, incarnations } = inspection;

    const needsJoinToken = wantsCopy && (await auth.refusal(member, "")) !== undefined;
    const isLeader = await confirmLeadership(member);

    const id = numericId(sender.id ?? "0");
    const requester = membership.member(id);
    // A member gets a WAL only after it was added. So if the leader does not know a requester that has one, a quorum
    // recovery has discarded the entry that added it.
    const isForgotten = isLeader && requester === undefined && sender.clusterId === formatId(member.clusterId);

    return statusOf({
      state: "member",
      self,
      clusterId,
      clusterName: placement?.clusterName ?? clusterNameOf(options),
      replacedIds: replacedIdsOf(member.v2, member.clusterId),
      ignoredClusters: incarnations.ignoredClusters,
      incarnation: this.#identity.token,
      initialMembers: placement?.isBootstrap ? placement.members : [],
      removalCause: membership.removalCause(id),
      generation: formatLineage(membership.generations),
      isLeader,
      leaderUrls: membership.member(member.leaderId)?.peerUrls ?? [],
      requesterUrls: requester?.peerUrls ?? [],
      hasRequesterServed: (requester?.clientUrls.length ?? 0) > 0,
      isRequesterRemoved: membership.isRemoved(id) || isForgotten,
      needsJoinToken,
      copy: wantsCopy ? this.copy : undefined,
    });
  }
}
