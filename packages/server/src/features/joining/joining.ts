/**
 * Starts a Raft member, applying `--join` and a scheduled quorum recovery if either is present. Serves the peer routes for joining
 * from before the member starts until it stops. A member without `--join` never joins or rejoins by itself, but has the same peer
 * guards.
 */

import { LogMismatchError } from "@etcd-ts/raft";
import { assert } from "../../lib/assert.ts";
import {
  type Identity,
  type Member,
  type MemberCallbacks,
  MemberCluster,
  type MemberOptions,
  type MemberPorts,
  memberPaths,
  RemovedMemberError,
  recordAction,
  type StartPlan,
  whenFree,
} from "../../member/index.ts";
import type {
  LinkHeaders,
  PeerClient,
  PeerGuard,
  PeerIdentity,
  PeerNetwork,
  PeerRequest,
  PeerResponse,
} from "../../ports/index.ts";
import { formatId, type Membership, parseId } from "../../state/membership/index.ts";
import { ShortWalError } from "../../storage/wal/index.ts";
import { findSupersessions, firstInForce } from "../recovery/index.ts";
import { overruleFence, readOverruledSurvivors } from "../witness/index.ts";
import { type AfterRemoval, decideAfterRemoval } from "./after-removal.ts";
import { withAttemptMetrics } from "./attempt-metrics.ts";
import { Callers } from "./callers.ts";
import { copyOfMember } from "./describe-copy.ts";
import { FirstStart, type JoinConfig } from "./first-start.ts";
import { GenerationGuard } from "./generation-guard.ts";
import { IdentityCheck } from "./identity-check.ts";
import { readIncarnations } from "./incarnation.ts";
import { type JoinIntent, readIntent, writeIntent } from "./join-intent.ts";
import { LogGuard } from "./log-guard.ts";
import { memberStatus } from "./member-status.ts";
import { watchMembership } from "./membership-watch.ts";
import { finishSettingAside, setAside } from "./old-data.ts";
import { PeerAuth, type PeerAuthConfig } from "./peer-auth.ts";
import {
  fieldsOf,
  joinPaths,
  joinStatuses,
  jsonResponse,
  memberOf,
  type PeerStatus,
  type Requester,
  type StatusResponse,
  statusOf,
  statusResponse,
  surveyPeers,
  withTimeout,
} from "./protocol.ts";
import { endQuarantine, QuarantineError, writeQuarantine } from "./quarantine.ts";
import { QuarantineWait } from "./quarantine-wait.ts";
import { QuorumRecovery } from "./quorum-recovery.ts";
import { recoveryPath } from "./recovery-peers.ts";
import { Registrar } from "./registrar.ts";
import { checkListedPeers, checkUnlistedPeers, ObsoleteDataError, type Restart } from "./restart-check.ts";
import { readTermSamples } from "./term-samples.ts";
import { copyQuarantine, mismatchQuarantine, type Quarantine, revertedQuarantine } from "./wait-causes.ts";
import { Waiting } from "./waiting.ts";

/** `MemberOptions`, extended with the settings for joining a cluster. */
export interface JoiningOptions extends MemberOptions {
  readonly join: JoinConfig | undefined;
  readonly peerAuth: PeerAuthConfig;
  /** The absolute path of the data directory, used in printed commands so that they work in any working directory. Default: `dataDir`. */
  readonly absoluteDataDir?: string;
  /** The absolute path of `--wal-dir`, for the same purpose. Default: `walDir`. */
  readonly absoluteWalDir?: string;
}

type StartMember<Ports, Started> = (
  ports: Ports,
  options: MemberOptions,
  callbacks: MemberCallbacks,
) => Promise<Started>;

/**
 * Timeout of the status requests that are sent to peers before a restart. It is short because a restart must not depend on the
 * peers being up.
 */
const restartCheckMs = 2_000;

/** Starts one server's member, and serves join requests. Route peer requests to `respond`, then call `start` and `run` once each. */
export class Joining<Ports extends MemberPorts, Started extends Member> {
  readonly waiting: Waiting;
  /** Whether the server must start again, with a new `Joining`, after `onRemoved` has stopped it. Otherwise it exits with 0. */
  wantsRestart = false;
  readonly #generation = new GenerationGuard((quarantine) => this.restart(quarantine));
  readonly #guards: PeerGuard[] = [this.#generation];
  readonly #recovery: QuorumRecovery;
  readonly #ports: Ports;
  readonly #start: StartMember<Ports, Started>;
  readonly #options: JoiningOptions;
  readonly #auth: PeerAuth;
  readonly #callers: Callers;
  readonly #identity: IdentityCheck;
  /** A peer client with a short timeout, for the checks that delay a start. */
  readonly #quickClient: PeerClient;
  /** The automatic actions that were taken before the member and its audit log existed. `run` records them. */
  readonly #earlyActions: { readonly action: string; readonly reason: string }[] = [];
  #firstStart: FirstStart | undefined;
  #intent: JoinIntent | undefined;
  #network: PeerNetwork | undefined;
  #running: { readonly member: Member; readonly registrar: Registrar } | undefined;
  #callbacks: MemberCallbacks | undefined;
  #wait: QuarantineWait | undefined;
  #logGuard: LogGuard | undefined;
  /** Whether the member goes on after its data was reverted, and who has decided that. */
  #resumedBy: "evidence" | "operator" | undefined;
  #hasFollowed = false;
  #isEnding = false;

  constructor(start: StartMember<Ports, Started>, { ports, options }: { ports: Ports; options: JoiningOptions }) {
    this.waiting = new Waiting(ports.log);
    this.#callers = new Callers(ports.clock);
    this.#start = async (memberPorts, memberOptions, callbacks) => {
      const onStoreOpened = this.#loaded.bind(this);
      const storedSamples = await readTermSamples(ports.disk, options);
      const { resumption } = await readIncarnations(ports.disk, options);
      const resumed = { ...memberOptions, resumption, acceptsShortWal: this.#resumedBy !== undefined };
      const memberDir = memberPaths(options).member;
      this.#generation.overruledIds = await readOverruledSurvivors({ disk: ports.disk, memberDir });

      const member = await withAttemptMetrics(ports.metrics, (metrics) =>
        this.#generation.follow((onLogOpened) =>
          start({ ...memberPorts, metrics }, resumed, { ...callbacks, onLogOpened, onStoreOpened }),
        ),
      );
      this.#guardLog(member, storedSamples);
      return member;
    };
    this.#ports = ports;
    this.#options = options;
    this.#auth = new PeerAuth(ports.disk, options.peerAuth);
    this.#quickClient = withTimeout(ports.peerClient, { clock: ports.clock, timeoutMs: restartCheckMs });
    this.#identity = new IdentityCheck({
      ports,
      options,
      listed: options.join?.urls ?? [],
      client: this.#quickClient,
      callers: this.#callers,
      waiting: this.waiting,
      quarantine: (quarantine) => this.restart(quarantine),
    });
    this.#guards.push(this.#identity);
    this.#recovery = new QuorumRecovery({
      ports,
      options,
      survey: (urls) => this.#survey({}, [...new Set([...(options.join?.urls ?? []), ...urls])]),
      record: (action) => void this.#earlyActions.push(action),
    });
  }

  /** Records the sender of a Raft stream request. Call it for every such request, even before the member runs. */
  heard(headers: LinkHeaders): void {
    this.#callers.heard(headers);
  }

  /** Handles a POST request of a peer. Returns undefined unless the path is the status, join or recovery route. */
  respond({ path, body }: PeerRequest): Promise<PeerResponse> | undefined {
    const starting = () => jsonResponse(joinStatuses.retry, { error: "the member is starting" });
    if (path === joinPaths.status)
      return this.#status(body).then((status) => (status ? statusResponse(status) : starting()));
    if (path === recoveryPath) return Promise.resolve(this.#generation.respond(body));
    if (path === joinPaths.join) return this.#running?.registrar.respond(body) ?? Promise.resolve(starting());
    return undefined;
  }

  /** Starts the member, like `startMember`. With `--join` and no data, it waits until it can bootstrap or join a cluster. */
  async start(callbacks: MemberCallbacks): Promise<Started> {
    this.#callbacks = callbacks;
    const { disk } = this.#ports;
    const options = this.#options;
    // Report an unusable token file now, and not at the first join.
    await this.#auth.token();
    if (options.join !== undefined) await finishSettingAside(disk, options);
    await this.#recovery.decide();

    const own = { ...callbacks, onFatal: (error: Error) => this.#failed(error), onRemoved: () => this.#removed() };
    const member = await this.#startWhenAllowed(own).finally(() => this.waiting.clear());
    if (member.options.forceNewCluster === true) await endQuarantine(disk, options.dataDir);
    await this.#recovery.finish().catch((error) => member.stop().then(() => Promise.reject(error)));
    return member;
  }

  /** Starts to accept join requests and to watch the membership. Call it after the audit log has been attached to the member. */
  run(member: Member): void {
    assert(this.#running === undefined, "a server runs one member");
    assert(this.waiting.report === undefined, "a waiting server runs no member");

    const { peerClient: client } = this.#ports;
    const clusterName = this.#intent?.placement?.clusterName;
    this.#running = { member, registrar: new Registrar(member, { client, auth: this.#auth, clusterName }) };
    for (const action of this.#earlyActions) recordAction(member, { ...action, memberId: member.memberId });

    const noteLeader = () => {
      if (member.leaderId === 0n) return;
      this.#recovery.isRecovering = false;
      this.#hasFollowed = true;
    };
    noteLeader();
    member.events.leaderChanged.subscribe(noteLeader);

    this.#identity.watch(member, this.#intent?.placement);

    const { join } = this.#options;
    if (join === undefined) return;
    assert(this.#network !== undefined, "a member that was started has a network");
    void watchMembership(member, {
      urls: join.urls,
      client,
      network: this.#network,
      generation: this.#generation,
      onRemoved: () => this.#removed(),
      onCopy: (evidence) => this.restart(copyQuarantine(evidence)),
    });
  }

  /**
   * Stops the running member, so that the server starts it again and repeats the startup checks. If `quarantine` is given, the
   * server then waits for an operator.
   */
  restart(quarantine?: Quarantine): void {
    this.#end({ restarts: true, quarantine });
  }

  /** Adds the `LogGuard`. It must be the last guard, so that it sees only peers whose identity has been accepted. */
  #guardLog(member: Member, storedSamples: string): void {
    const { raftLog } = this.#generation;
    assert(raftLog !== undefined && member.cluster instanceof MemberCluster, "a member that was started runs Raft");

    const isNew = this.#firstStart !== undefined;
    const guard = new LogGuard({
      member,
      raftLog,
      isNew,
      storedSamples,
      quarantine: (quarantine) => this.restart(quarantine),
    });
    this.#logGuard = guard;
    this.#guards.push(guard);
    member.cluster.filterMessages(guard);
  }

  /** Stores the quarantine, if any, and then calls `onRemoved` to stop the server. Later calls do nothing. */
  #end({ restarts, quarantine }: AfterRemoval): void {
    if (this.#isEnding) return;
    this.#isEnding = true;
    this.wantsRestart = restarts;

    const callbacks = this.#callbacks;
    assert(callbacks !== undefined, "only a member that was started ends");
    const stored = quarantine && writeQuarantine(this.#ports.disk, this.#options.dataDir, quarantine);
    Promise.resolve(stored).then(
      () => callbacks.onRemoved(),
      (error: Error) => callbacks.onFatal(error),
    );
  }

  #removed(): void {
    const { join } = this.#options;
    const member = this.#running?.member;
    if (join === undefined || member === undefined) return this.#end({ restarts: join !== undefined });

    const parts = { client: this.#quickClient, join, generation: this.#generation, hasFollowed: this.#hasFollowed };
    void decideAfterRemoval(member, parts).then((next) => this.#end(next));
  }

  #failed(error: Error): void {
    if (error instanceof LogMismatchError) this.restart(mismatchQuarantine(error));
    else this.#callbacks?.onFatal(error);
  }

  /** Repeats the start until the data directory is usable. Each retry follows a wait, or starts on an empty directory. */
  async #startWhenAllowed(callbacks: MemberCallbacks): Promise<Started> {
    const { disk } = this.#ports;
    const { dataDir } = this.#options;

    // Forcing a new cluster counts as the operator's decision, so in that case do not wait in quarantine.
    if (!this.#recovery.startOptions.forceNewCluster) await this.#leaveQuarantine();

    for (;;) {
      try {
        return await this.#startOrCancelRecovery(callbacks);
      } catch (error) {
        if (error instanceof ObsoleteDataError) await this.#setAside(error.memberId, error.message);
        else if (error instanceof QuarantineError) await writeQuarantine(disk, dataDir, error.quarantine);
        else if (error instanceof ShortWalError && this.#resumedBy === undefined)
          await writeQuarantine(disk, dataDir, revertedQuarantine(error.evidence));
        else throw error;

        // Fail the first start of a clone, so that the operator notices. When the supervisor restarts it, it waits in quarantine
        // instead.
        if (error instanceof QuarantineError && error.quarantine.code === "copy") throw new Error(error.message);
      }
      await this.#leaveQuarantine();
    }
  }

  /** If the data directory is quarantined, waits until the member may serve or join, and prepares the directory for that. */
  async #leaveQuarantine(): Promise<void> {
    const ports = this.#ports;
    const options = this.#options;
    const { dataDir, walDir, join, absoluteDataDir = dataDir, absoluteWalDir = walDir } = options;

    this.#resumedBy = undefined;
    this.#wait = new QuarantineWait({
      ports,
      options,
      directories: { dataDir: absoluteDataDir, walDir: absoluteWalDir ?? "" },
      joinUrls: join?.urls,
      client: this.#quickClient,
      waiting: this.waiting,
      beginRecovery: () => this.#recovery.decideWhileWaiting(),
    });
    const outcome = await this.#wait.run();
    this.#wait = undefined;
    if (outcome === undefined) return;
    if (outcome.kind === "join") return this.#setAside("member", outcome.reason);

    const { quarantine, resumption } = outcome;
    const { fence, witnessId } = quarantine;
    const isChosen = quarantine.decision === "keepData";
    if (fence !== undefined)
      await overruleFence({ disk: ports.disk, memberDir: memberPaths(options).member }, { witnessId, fence });
    else if (isChosen || resumption !== undefined) await this.#identity.overrule(quarantine, resumption);
    await endQuarantine(ports.disk, dataDir);

    if (resumption !== undefined) this.#resumedBy = isChosen ? "operator" : "evidence";
    ports.log.warn("going on with this data", { cause: quarantine.reason, reason: outcome.reason });
    if (!isChosen) this.#earlyActions.push({ action: "resume", reason: `${quarantine.reason}; ${outcome.reason}` });
  }

  async #setAside(label: string, reason: string): Promise<void> {
    const { disk, log, clock } = this.#ports;
    const name = `${label}-${Math.floor(clock.wallMs())}`;
    const path = await whenFree(this.#ports, this.#options.dataDir, () => setAside(disk, this.#options, name));

    log.warn("set the old data aside, to join as a new member", { reason, path });
    this.#earlyActions.push({ action: "set-data-aside", reason: `${reason}; its data is in ${path}` });
  }

  /** Starts the member. If it was removed, cancels its scheduled quorum recovery, which would otherwise fail every later start. */
  async #startOrCancelRecovery(callbacks: MemberCallbacks): Promise<Started> {
    try {
      return await this.#startMember(callbacks);
    } catch (error) {
      if (!(this.#recovery.isRecovering && error instanceof RemovedMemberError)) throw error;
      await this.#recovery.cancel("this member was removed from its cluster: recover from another one");
      await this.#leaveQuarantine();
      return this.#startMember(callbacks);
    }
  }

  #startMember(callbacks: MemberCallbacks): Promise<Started> {
    const { join } = this.#options;
    const options = {
      ...this.#options,
      ...this.#recovery.startOptions,
      expectedVoters: join?.replicas ?? join?.bootstrapExpect,
      wantsPromotion: join !== undefined,
    };
    const openNetwork = (self: PeerIdentity) => {
      this.#network = this.#ports.openNetwork({ ...self, guards: this.#guards });
      return this.#network;
    };
    if (join === undefined) return this.#start({ ...this.#ports, openNetwork }, options, callbacks);
    const planner = {
      create: () => this.#create(join),
      opened: this.#opened.bind(this),
    };
    // Pass "existing" to skip the check of the peers' initial data. No Go member takes part in a bootstrap with --join, so that check
    // is not needed.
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
    assert(intent.hasWal !== true, "an ID is used with at most one WAL");
    const { bootstrapReason: reason } = this.#firstStart;
    if (reason !== undefined) this.#earlyActions.push({ action: "bootstrap", reason });
    return planOf(intent).identity;
  }

  async #opened(identity: Identity, isFresh: boolean): Promise<StartPlan | undefined> {
    const { disk } = this.#ports;
    const id = formatId(identity.memberId);
    const stored = await readIntent(disk, this.#options);
    const intent = stored?.self.id === id && stored.placement !== undefined ? stored : undefined;
    this.#intent = intent;
    if (stored !== undefined && !stored.hasWal) await writeIntent(disk, this.#options, { ...stored, hasWal: true });
    if (isFresh && intent === undefined)
      throw new ObsoleteDataError(id, `the first start of member ${id} was interrupted`);

    const restart = this.#recovery.isRecovering ? undefined : this.#restartOf(identity);
    if (restart !== undefined) await checkListedPeers(restart);
    return isFresh ? planOf(intent!) : undefined;
  }

  async #loaded(identity: Identity, membership: Membership, appliedIndex: number): Promise<void> {
    const isForced = this.#recovery.startOptions.forceNewCluster;
    const { raftLog } = this.#generation;
    assert(raftLog !== undefined, "the WAL is opened before the store");

    const opened = { ...identity, history: { raftLog, appliedIndex, membership } };
    const evidence = isForced ? [] : await findSupersessions(this.#ports, opened);
    const superseded = await firstInForce(evidence, { disk: this.#ports.disk, directories: this.#options });
    if (superseded !== undefined) throw new QuarantineError(superseded.stop);

    const restart = isForced ? undefined : this.#restartOf(identity);
    if (restart !== undefined) await checkUnlistedPeers(restart, { membership, appliedIndex });

    return this.#identity.beforeRun({ ...identity, membership, placement: this.#intent?.placement, isForced });
  }

  /** Returns the arguments for the checks of a restart; undefined at a first start, and without `--join`. */
  #restartOf(identity: Identity): Restart | undefined {
    const options = this.#options;
    const { join } = options;
    if (join === undefined || this.#firstStart !== undefined) return undefined;
    return {
      ports: this.#ports,
      options,
      join,
      identity,
      generation: this.#generation,
      survey: this.#survey.bind(this),
    };
  }

  #survey(requester: Requester, all: readonly string[]): Promise<StatusResponse[]> {
    const urls = all.filter((url) => !this.#options.advertisePeerUrls.includes(url));
    return surveyPeers(this.#quickClient, { urls, requester });
  }

  async #status(body: Uint8Array): Promise<PeerStatus | undefined> {
    const { name, advertisePeerUrls: peerUrls } = this.#options;
    const member = this.#running?.member;
    // Report the placeholder ID "1": the real ID is not known before the WAL is open, and no peer needs it.
    if (this.#recovery.isRecovering) return statusOf({ state: "recovering", self: { id: "1", name, peerUrls } });
    const waiting = this.waiting.report;
    const empty = this.#firstStart?.status;
    if (empty !== undefined) return { ...empty, waiting };
    if (waiting !== undefined)
      return statusOf({ state: "waiting", self: { id: "1", name, peerUrls }, waiting, copy: this.#wait?.own });
    if (member === undefined) return undefined;
    const placement = this.#intent?.placement;
    const status = { ...(await memberStatus(member, { body, placement })), incarnation: this.#identity.token };

    const { raftLog } = this.#generation;
    if (fieldsOf(body)["wantsCopy"] !== true || raftLog === undefined || this.#logGuard === undefined) return status;
    const isChosen = this.#resumedBy === "operator" && !this.#hasFollowed;
    return { ...status, copy: copyOfMember(member, { ...this.#logGuard.summary, raftLog, isChosen }) };
  }
}

function planOf({ self, placement }: JoinIntent): StartPlan {
  assert(placement !== undefined, "a member gets a WAL only after it has a place in a cluster");

  const { clusterId, isBootstrap } = placement;
  const members = placement.members.map(memberOf);
  const identity = { memberId: parseId(self.id)!, clusterId: parseId(clusterId)! };
  return { identity, members, bootstrapMembers: isBootstrap ? members : [] };
}
