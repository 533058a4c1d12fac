/**
 * Starts a Raft member, with `--join` and a scheduled quorum recovery if there are any, and serves the peer routes of joining from
 * before its start until it stops. A member without `--join` only responds to requests.
 */
import { assert } from "../lib/assert.ts";
import { waitMs } from "../lib/wait.ts";
import {
  confirmLeadership,
  type Identity,
  type Member,
  type MemberCallbacks,
  type MemberOptions,
  type MemberPorts,
  RemovedMemberError,
  recordAction,
  type StartPlan,
  whenFree,
} from "../member/index.ts";
import { formatId, parseId } from "../membership/index.ts";
import type {
  LinkHeaders,
  PeerClient,
  PeerGuard,
  PeerIdentity,
  PeerNetwork,
  PeerRequest,
  PeerResponse,
} from "../ports/index.ts";
import { Callers } from "./callers.ts";
import { clusterNameOf } from "./cluster-name.ts";
import { FirstStart, type JoinConfig, pauseMsAfter } from "./first-start.ts";
import { type JoinIntent, readIntent, writeIntent } from "./join-intent.ts";
import { isCopyOf, watchMembership } from "./membership-watch.ts";
import { finishSettingAside, setAside } from "./old-data.ts";
import { PeerAuth, type PeerAuthConfig } from "./peer-auth.ts";
import {
  decodeId,
  fieldsOf,
  joinPaths,
  joinStatuses,
  jsonResponse,
  memberOf,
  type PeerStatus,
  type Placement,
  type Requester,
  type StatusResponse,
  statusOf,
  surveyPeers,
} from "./protocol.ts";
import { awaitDecision, endQuarantine, type Quarantine, QuarantineError, writeQuarantine } from "./quarantine.ts";
import { endRecovery, isRecoveryScheduled } from "./quorum-recovery.ts";
import { Registrar } from "./registrar.ts";
import { Waiting } from "./waiting.ts";

/** The settings of a member, with those of joining. */
export interface JoiningOptions extends MemberOptions {
  readonly join: JoinConfig | undefined;
  readonly peerAuth: PeerAuthConfig;
}

type StartMember<Ports, Started> = (
  ports: Ports,
  options: MemberOptions,
  callbacks: MemberCallbacks,
) => Promise<Started>;

/** Timeout of the status requests before a restart, which must not depend on the peers being up. */
const restartCheckMs = 2_000;

/** Ends a start on data that belongs to no current member. */
class ObsoleteDataError extends Error {
  readonly memberId: string;

  constructor(memberId: string, reason: string) {
    super(reason);
    this.memberId = memberId;
  }
}

/** The joining of one server. Route peer requests to `respond`, then call `start` and `run` once each. */
export class Joining<Ports extends MemberPorts, Started extends Member> {
  readonly waiting: Waiting;
  /** Whether the server must start again, with a new `Joining`, after `onRemoved` has stopped it. Otherwise it exits with 0. */
  wantsRestart = false;
  readonly #guards: PeerGuard[] = [];
  readonly #ports: Ports;
  readonly #start: StartMember<Ports, Started>;
  readonly #options: JoiningOptions;
  readonly #auth: PeerAuth;
  readonly #callers: Callers;
  /** Actions taken before there was a member and an audit log. */
  readonly #earlyActions: { readonly action: string; readonly reason: string }[] = [];
  #firstStart: FirstStart | undefined;
  #intent: JoinIntent | undefined;
  #network: PeerNetwork | undefined;
  #running: { readonly member: Member; readonly registrar: Registrar } | undefined;
  #callbacks: MemberCallbacks | undefined;
  #isRecovering = false;

  constructor(start: StartMember<Ports, Started>, { ports, options }: { ports: Ports; options: JoiningOptions }) {
    this.waiting = new Waiting(ports.log);
    this.#callers = new Callers(ports.clock);
    this.#start = start;
    this.#ports = ports;
    this.#options = options;
    this.#auth = new PeerAuth(ports.disk, options.peerAuth);
  }

  /** Notes the sender of a stream request. Call it for each one, also before the member runs. */
  heard(headers: LinkHeaders): void {
    this.#callers.heard(headers);
  }

  /** Handles a POST request of a peer. Returns undefined if its path is not one of joining. */
  respond({ path, body }: PeerRequest): Promise<PeerResponse> | undefined {
    const starting = () => jsonResponse(joinStatuses.retry, { error: "the member is starting" });
    if (path === joinPaths.status)
      return this.#status(body).then((status) => (status ? jsonResponse(200, status) : starting()));
    if (path === joinPaths.join) return this.#running?.registrar.respond(body) ?? Promise.resolve(starting());
    return undefined;
  }

  /** Starts the member, like `startMember`. With `--join` and no data, it waits until it has a place in a cluster. */
  async start(callbacks: MemberCallbacks): Promise<Started> {
    this.#callbacks = callbacks;
    const { disk } = this.#ports;
    const options = this.#options;
    // Report an unusable token file now, and not at the first join.
    await this.#auth.token();
    if (options.join !== undefined) await finishSettingAside(disk, options);
    await this.#checkRecovery();
    const member = await this.#startWhenAllowed(callbacks).finally(() => this.waiting.clear());
    if (member.options.forceNewCluster === true) await endQuarantine(disk, options.dataDir);
    await this.#finishRecovery().catch((error) => member.stop().then(() => Promise.reject(error)));
    return member;
  }

  /** Begins to accept joins and to watch the membership. Call it once the audit log observes the member. */
  run(member: Member, onRemoved: () => void): void {
    const { peerClient: client } = this.#ports;
    const clusterName = this.#intent?.placement?.clusterName;
    this.#running = { member, registrar: new Registrar(member, { client, auth: this.#auth, clusterName }) };
    for (const action of this.#earlyActions) recordAction(member, { ...action, memberId: member.memberId });
    const endRecovering = () => {
      if (member.leaderId !== 0n) this.#isRecovering = false;
    };
    endRecovering();
    member.events.leaderChanged.subscribe(endRecovering);
    const { join } = this.#options;
    if (join !== undefined)
      void watchMembership(member, { urls: join.urls, client, network: this.#network!, onRemoved });
  }

  /** Stops the running member, so that the server starts it again and repeats the checks of a start. With a quarantine, it then waits. */
  restart(quarantine?: Quarantine): void {
    if (this.wantsRestart) return;
    this.wantsRestart = true;

    const callbacks = this.#callbacks;
    assert(callbacks !== undefined, "only a member that was started restarts");
    const stored = quarantine && writeQuarantine(this.#ports.disk, this.#options.dataDir, quarantine);
    Promise.resolve(stored).then(
      () => callbacks.onRemoved(),
      (error: Error) => callbacks.onFatal(error),
    );
  }

  /** Tries to start until the data is usable. Each further attempt follows an operator's decision, or has an empty directory. */
  async #startWhenAllowed(callbacks: MemberCallbacks): Promise<Started> {
    const { disk } = this.#ports;
    const { dataDir, forceNewCluster } = this.#options;

    // Forcing a new cluster is an operator's decision too.
    if (forceNewCluster !== true && !this.#isRecovering) await this.#leaveQuarantine();

    for (;;) {
      try {
        return await this.#startOrCancelRecovery(callbacks);
      } catch (error) {
        if (error instanceof ObsoleteDataError) await this.#setAside(error.memberId, error.message);
        else if (error instanceof QuarantineError) await writeQuarantine(disk, dataDir, error.quarantine);
        else throw error;
      }
      await this.#leaveQuarantine();
    }
  }

  /** Waits for the operator's decision if the data is quarantined, and carries it out. */
  async #leaveQuarantine(): Promise<void> {
    const { dataDir, join } = this.#options;
    const decided = await awaitDecision(this.#ports, { dataDir, canJoin: join !== undefined, waiting: this.waiting });
    if (decided === undefined) return;

    if (decided.decision === "rejoin") await this.#setAside("quarantined", "etcdutl rejoin was run on its data");
    else await endQuarantine(this.#ports.disk, dataDir);
  }

  async #setAside(label: string, reason: string): Promise<void> {
    const { disk, log, clock } = this.#ports;
    const path = await setAside(disk, this.#options, `${label}-${Math.floor(clock.wallMs())}`);

    log.warn("set the old data aside, to join as a new member", { reason, path });
    this.#earlyActions.push({ action: "set-data-aside", reason: `${reason}; its data is in ${path}` });
  }

  /** Cancels a recovery that can never succeed, because its request would fail every later start. */
  async #startOrCancelRecovery(callbacks: MemberCallbacks): Promise<Started> {
    try {
      return await this.#startMember(callbacks);
    } catch (error) {
      if (!(this.#isRecovering && error instanceof RemovedMemberError)) throw error;
      await this.#cancelRecovery("this member was removed from its cluster: recover from another one");
      return this.#startMember(callbacks);
    }
  }

  #startMember(callbacks: MemberCallbacks): Promise<Started> {
    const { join, forceNewCluster } = this.#options;
    const options = {
      ...this.#options,
      forceNewCluster: forceNewCluster === true || this.#isRecovering,
      expectedVoters: join?.replicas ?? join?.bootstrapExpect,
      wantsPromotion: join !== undefined,
    };
    const openNetwork = (self: PeerIdentity) => {
      this.#network = this.#ports.openNetwork({ ...self, guards: this.#guards });
      return this.#network;
    };
    if (join === undefined) return this.#start({ ...this.#ports, openNetwork }, options, callbacks);
    const planner = { create: () => this.#create(join), opened: this.#opened.bind(this) };
    // No Go member takes part in such a bootstrap, so the check of their initial data is not needed.
    const joining = { ...options, initialClusterState: "existing" } as const;
    return this.#start({ ...this.#ports, openNetwork }, joining, { ...callbacks, planner });
  }

  async #create(join: JoinConfig): Promise<Identity> {
    this.#firstStart = new FirstStart(this.#ports, {
      options: this.#options,
      join,
      auth: this.#auth,
      callers: this.#callers,
      waiting: this.waiting,
    });
    const intent = await this.#firstStart.run();
    const { bootstrapReason: reason } = this.#firstStart;
    if (reason !== undefined) this.#earlyActions.push({ action: "bootstrap", reason });
    return planOf(intent).identity;
  }

  async #opened({ memberId, clusterId }: Identity, isFresh: boolean): Promise<StartPlan | undefined> {
    const { disk } = this.#ports;
    const requester = { id: formatId(memberId), clusterId: formatId(clusterId) };
    const stored = await readIntent(disk, this.#options);
    const intent = stored?.self.id === requester.id && stored.placement !== undefined ? stored : undefined;
    this.#intent = intent;
    if (stored !== undefined && !stored.hasWal) await writeIntent(disk, this.#options, { ...stored, hasWal: true });
    if (isFresh && intent === undefined)
      throw new ObsoleteDataError(requester.id, `the first start of member ${requester.id} was interrupted`);
    if (this.#firstStart === undefined && !this.#isRecovering) await this.#checkRestart(requester);
    return isFresh ? planOf(intent!) : undefined;
  }

  /** Throws if the listed peers show that this member must not start on its data. Waits while one of them recovers the quorum. */
  async #checkRestart(requester: Required<Requester>): Promise<void> {
    const { clock, log } = this.#ports;
    let responses = await this.#survey(requester);
    for (let round = 0; responses.some(({ status }) => status?.state === "recovering"); round++) {
      if (round === 0) log.warn("waiting for a peer that recovers from quorum loss");
      await waitMs(clock, pauseMsAfter(round));
      responses = await this.#survey(requester);
    }
    const own = responses.filter(({ status }) => status?.clusterId === requester.clusterId);
    const remover = own.find(({ status }) => status!.isRequesterRemoved);
    if (remover !== undefined)
      throw new ObsoleteDataError(requester.id, `${remover.url} reports that member ${requester.id} was removed`);
    const recorded = [...new Set(own.flatMap(({ status }) => status!.requesterUrls))];
    const self = { id: requester.id, peerUrls: this.#options.advertisePeerUrls };
    const copy = (await this.#survey({}, recorded)).find(({ status }) => status && isCopyOf(status, self));
    if (copy !== undefined)
      throw new Error(`member ${self.id} is running at ${copy.url}: this data directory is a copy, so empty it`);
  }

  /** Takes up a scheduled recovery, unless the listed peers show that it would split the cluster. */
  async #checkRecovery(): Promise<void> {
    const { disk } = this.#ports;
    const { dataDir } = this.#options;
    if (!(await isRecoveryScheduled(disk, dataDir))) return;
    // Another process on this directory may be carrying the recovery out.
    const lock = await whenFree(this.#ports, dataDir, () => disk.lockDirectory(dataDir));
    try {
      // Set before asking: of two members that recover at once, at least one then sees the other.
      this.#isRecovering = await isRecoveryScheduled(disk, dataDir);
      const rival = (this.#isRecovering ? await this.#survey({}) : []).find(
        ({ status }) => status?.isLeader || (status?.state === "recovering" && !this.#isOwn(status)),
      );
      if (rival === undefined) return;
      const what = rival.status!.isLeader ? "is a leader with a quorum" : "is recovering too";
      await this.#cancelRecovery(`${rival.url} ${what}`);
    } finally {
      await lock.release();
    }
  }

  /** Leaves no recovery request behind a member that has started, where it would surprise a later start. */
  async #finishRecovery(): Promise<void> {
    const { disk } = this.#ports;
    const { dataDir } = this.#options;
    if (!(await isRecoveryScheduled(disk, dataDir))) return;
    if (!this.#isRecovering) return this.#cancelRecovery("it was requested during this start: stop the member first");
    await endRecovery(disk, dataDir);
    this.#earlyActions.push({ action: "recover-quorum", reason: "etcdutl recover-quorum was run on its data" });
  }

  async #cancelRecovery(reason: string): Promise<void> {
    this.#ports.log.error("canceled the quorum recovery", { reason });
    this.#earlyActions.push({ action: "cancel-quorum-recovery", reason });
    await endRecovery(this.#ports.disk, this.#options.dataDir);
    this.#isRecovering = false;
  }

  /** Returns whether a `recovering` status is this process's own, reached under another URL. */
  #isOwn({ self }: PeerStatus): boolean {
    return self?.peerUrls.some((url) => this.#options.advertisePeerUrls.includes(url)) === true;
  }

  #survey(requester: Requester, all = this.#options.join?.urls ?? []): Promise<StatusResponse[]> {
    const { peerClient, clock } = this.#ports;
    const ask: PeerClient["ask"] = (url, request) =>
      new Promise((resolve, reject) => {
        const timer = clock.setTimer(restartCheckMs, () => reject(new Error("request timed out")));
        peerClient
          .ask(url, request)
          .then(resolve, reject)
          .finally(() => timer.cancel());
      });
    const urls = all.filter((url) => !this.#options.advertisePeerUrls.includes(url));
    return surveyPeers({ ask }, { urls, requester });
  }

  async #status(body: Uint8Array): Promise<PeerStatus | undefined> {
    const { name, advertisePeerUrls: peerUrls } = this.#options;
    const member = this.#running?.member;
    // The ID is not known before the WAL is open, and no peer needs it.
    if (this.#isRecovering) return statusOf({ state: "recovering", self: { id: "1", name, peerUrls } });
    const waiting = this.waiting.report;
    const empty = this.#firstStart?.status;
    if (empty !== undefined) return { ...empty, waiting };
    if (waiting !== undefined) return statusOf({ state: "waiting", self: { id: "1", name, peerUrls }, waiting });
    if (member === undefined) return undefined;
    const placement = this.#intent?.placement;
    return memberStatus(member, { body, placement });
  }
}

async function memberStatus(
  member: Member,
  { body, placement }: { readonly body: Uint8Array; readonly placement: Placement | undefined },
): Promise<PeerStatus> {
  const { membership, options } = member;
  const isLeader = await confirmLeadership(member);
  const fields = fieldsOf(body);
  const id = parseId(decodeId(fields["id"]) ?? "0")!;
  const requester = membership.member(id);
  const clusterId = formatId(member.clusterId);
  // A member gets a WAL only after it was added. If the leader does not know it, a quorum recovery has discarded that entry.
  const isForgotten = isLeader && requester === undefined && fields["clusterId"] === clusterId;
  return statusOf({
    state: "member",
    self: { id: formatId(member.memberId), name: options.name, peerUrls: options.advertisePeerUrls },
    clusterId,
    clusterName: placement?.clusterName ?? clusterNameOf(options),
    initialMembers: placement?.isBootstrap ? placement.members : [],
    removalCause: membership.removalCause(id),
    isLeader,
    leaderUrls: membership.member(member.leaderId)?.peerUrls ?? [],
    requesterUrls: requester?.peerUrls ?? [],
    hasRequesterServed: (requester?.clientUrls.length ?? 0) > 0,
    isRequesterRemoved: membership.isRemoved(id) || isForgotten,
  });
}

function planOf({ self, placement }: JoinIntent): StartPlan {
  const { clusterId, isBootstrap } = placement!;
  const members = placement!.members.map(memberOf);
  const identity = { memberId: parseId(self.id)!, clusterId: parseId(clusterId)! };
  return { identity, members, bootstrapMembers: isBootstrap ? members : [] };
}
