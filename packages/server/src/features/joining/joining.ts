/**
 * The state machine that starts a Raft member. In each phase it gathers evidence, lets `decide/decide.ts` decide, and
 * acts. It also serves the peer routes for joining, from before the member starts until it stops. What it tells its
 * peers follows from the phase.
 *
 *   recovery? ──▶ waiting? ──────▶ empty? ──▶ inspected ──▶ running
 *                      ▲                          │
 *                      └── wait, or set aside ────┘
 */

import { LogMismatchError } from "@etcd-ts/raft";
import * as v from "valibot";
import { assert } from "../../lib/assert.ts";
import { fieldsOf } from "../../lib/json-schema.ts";
import { waitMs } from "../../lib/wait.ts";
import {
  closeDirectory,
  type Member,
  type MemberCallbacks,
  type MemberOptions,
  type MemberPorts,
  memberPaths,
  recordAction,
  type StartPlan,
  type StartTerms,
} from "../../member/index.ts";
import type { LinkHeaders, PeerClient, PeerRequest, PeerResponse } from "../../ports/index.ts";
import { ShortWalError } from "../../storage/wal/index.ts";
import { readRequest, requestBump, whileLocked } from "../recovery/index.ts";
import { overruleFence } from "../witness/index.ts";
import type { DataCopy } from "./copies/data-copy.ts";
import { copyOfSurvivor } from "./copies/describe-copy.ts";
import { recoverCommand } from "./decide/choices.ts";
import type { RestartDecision } from "./decide/data-rules.ts";
import { decide } from "./decide/decide.ts";
import { mismatchWait, peerWaits, revertedWait, type WaitRecord } from "./decide/wait-causes.ts";
import { supersedeIncarnations } from "./files/incarnation.ts";
import { type JoinConfig, planOf, readJoinRequest, removeJoinRequest, requestJoin } from "./files/join-intent.ts";
import { finishSettingAside, moveAside } from "./files/old-data.ts";
import { removeWaitRecord, writeWaitRecord } from "./files/wait-record.ts";
import { type AfterRemoval, decideAfterRemoval } from "./guards/after-removal.ts";
import { pauseMsAfter, surveyMs } from "./joining-timing.ts";
import { Callers } from "./peers/callers.ts";
import { PeerAuth, type PeerAuthConfig } from "./peers/peer-auth.ts";
import {
  joinPaths,
  joinStatuses,
  jsonResponse,
  type PeerStatus,
  type Requester,
  requesterSchema,
  statusOf,
  statusResponse,
} from "./peers/protocol.ts";
import { recoveryPath, respondToSurvivor } from "./peers/recovery-peers.ts";
import { withTimeout } from "./peers/survey.ts";
import { FirstStart } from "./phases/first-start.ts";
import { gatherEvidence } from "./phases/gather-evidence.ts";
import { GuardedMember, type StartMember } from "./phases/guarded-member.ts";
import { DirectoryRestored, type InitialData } from "./phases/initial-restore.ts";
import { type Inspection, inspectDirectory } from "./phases/inspect-directory.ts";
import { type Forcing, finishRecovery, prepareRecovery, type RecoveryParts } from "./phases/quorum-recovery.ts";
import { WaitPhase } from "./phases/wait-phase.ts";
import { Waiting } from "./phases/waiting.ts";

/** `MemberOptions`, extended with the settings for joining a cluster. */
export interface JoiningOptions extends MemberOptions {
  readonly join: JoinConfig | undefined;
  /** The backup that the members of `join` restore if all of them are empty. */
  readonly initialData?: InitialData | undefined;
  readonly peerAuth: PeerAuthConfig;
  /**
   * The absolute path of the data directory, used in printed commands so that they work in any working directory.
   * Default: `dataDir`.
   */
  readonly absoluteDataDir?: string;
  /** The absolute path of `--wal-dir`, for the same purpose. Default: `walDir`. */
  readonly absoluteWalDir?: string;
  /** `--backup-url`, and the absolute paths of `--backup-key-file`, for the same purpose. Empty if not set. */
  readonly shownBackup?: { readonly url: string; readonly keyFile: string };
}

/** The step that a start has reached. */
type Phase =
  | { readonly kind: "starting" }
  | { readonly kind: "waiting"; readonly wait: WaitPhase }
  | { readonly kind: "empty"; readonly firstStart: FirstStart }
  | { readonly kind: "inspected"; readonly inspection: Inspection }
  | { readonly kind: "running"; readonly inspection: Inspection; readonly guarded: GuardedMember };

/** How a start came by the data on which the member is to run. */
type Origin =
  | { readonly kind: "stored" }
  /** The member got its ID during this start. */
  | { readonly kind: "new" }
  /** A wait has ended in favour of this data. */
  | { readonly kind: "kept"; readonly isResumed: boolean; readonly isChosen: boolean };

/** Why a server must stop: to exit with 0, to start again with a new `Joining`, or after a call of `onFatal`. */
export type Ending = "removed" | "restart" | "failed";

/**
 * Starts one server's member, and serves join requests. Route peer requests to `respond`, then call `start` and `run`
 * once each.
 */
export class Joining<Ports extends MemberPorts, Started extends Member> {
  readonly waiting: Waiting;
  #resolveEnded: (ending: Ending) => void = () => {};
  /** Resolves when the member was removed or needs a restart, once the reason is stored. */
  readonly ended = new Promise<Ending>((resolve) => {
    this.#resolveEnded = resolve;
  });
  readonly #ports: Ports;
  readonly #startMember: StartMember<Ports, Started>;
  readonly #options: JoiningOptions;
  readonly #recovery: RecoveryParts;
  readonly #auth: PeerAuth;
  readonly #callers: Callers;
  /** A peer client with a short timeout, for the checks that delay a start. */
  readonly #client: PeerClient;
  /** The automatic actions that were taken before the member and its audit log existed. `run` records them. */
  readonly #earlyActions: { readonly action: string; readonly reason: string }[] = [];
  #callbacks: Pick<MemberCallbacks, "onFatal"> | undefined;
  #phase: Phase = { kind: "starting" };
  #origin: Origin = { kind: "stored" };
  #forcing: Forcing = {};
  #isEnding = false;

  constructor(start: StartMember<Ports, Started>, { ports, options }: { ports: Ports; options: JoiningOptions }) {
    this.waiting = new Waiting(ports.log);
    this.#ports = ports;
    this.#startMember = start;
    this.#options = options;
    this.#auth = new PeerAuth(ports.disk, options.peerAuth);
    this.#callers = new Callers(ports.clock);
    this.#client = withTimeout(ports.peerClient, ports.clock, surveyMs);
    this.#recovery = { ports, options, client: this.#client, record: (one) => void this.#earlyActions.push(one) };
  }

  /** When the running member applied its last write, in Unix milliseconds; 0 if that is unknown. */
  get lastWriteMs(): number {
    return this.#guarded?.lastWriteMs ?? 0;
  }

  /** The directories, as printed commands name them. */
  get #directories(): { readonly dataDir: string; readonly walDir: string } {
    const { dataDir, walDir, absoluteDataDir = dataDir, absoluteWalDir = walDir } = this.#options;
    return { dataDir: absoluteDataDir, walDir: absoluteWalDir ?? "" };
  }

  get #guarded(): GuardedMember | undefined {
    return this.#phase.kind === "running" ? this.#phase.guarded : undefined;
  }

  /** Whether `ended` has resolved, or is about to. */
  get isEnding(): boolean {
    return this.#isEnding;
  }

  /** Records the sender of a Raft stream request. Call it for every such request, even before the member runs. */
  heard(headers: LinkHeaders): void {
    this.#callers.heard(headers);
  }

  /** Handles a POST request of a peer. Returns undefined unless the path is the status, join or recovery route. */
  respond({ path, body }: PeerRequest): Promise<PeerResponse> | undefined {
    const starting = () => jsonResponse(joinStatuses.retry, { error: "the member is starting" });
    if (path === joinPaths.status)
      return this.#status(v.parse(requesterSchema, fieldsOf(body))).then((status) =>
        status ? statusResponse(status) : starting(),
      );
    if (path === joinPaths.join) return this.#guarded?.registrar?.respond(body) ?? Promise.resolve(starting());
    if (path !== recoveryPath) return undefined;

    const storage = "inspection" in this.#phase ? this.#phase.inspection.directory.storage : undefined;
    const appliedIndex = this.#guarded?.member?.appliedIndex ?? 0;
    return Promise.resolve(respondToSurvivor(body, storage && { ...storage, appliedIndex }));
  }

  /**
   * Starts the member, like `startMember`. It waits without a limit while the member may not run, or has no cluster.
   */
  async start(callbacks: Pick<MemberCallbacks, "onFatal">): Promise<Started> {
    const { disk } = this.#ports;
    const { dataDir } = this.#options;
    this.#callbacks = callbacks;

    // Report an unusable token file now, and not at the first join.
    await this.#auth.token();
    await finishSettingAside(disk, this.#options);
    await this.#prepareRecovery();

    const member = await this.#serve(await this.#awaitUsableDirectory().finally(() => this.waiting.clear()));
    try {
      if (member.options.forceNewCluster === true) await removeWaitRecord(disk, dataDir);
      await removeJoinRequest(disk, dataDir);
      await finishRecovery(this.#recovery, this.#forcing);
    } catch (error) {
      await member.stop();
      throw error;
    }
    return member;
  }

  /**
   * Starts to accept join requests and to watch the membership. Call it after the audit log has been attached to the
   * member.
   */
  run(member: Member): void {
    assert(this.#guarded !== undefined && this.waiting.report === undefined, "a waiting server runs no member");
    for (const action of this.#earlyActions) recordAction(member, { ...action, memberId: member.memberId });

    this.#guarded.run({ join: this.#options.join, onRemoved: () => this.#removed() });
  }

  /**
   * Stops the running member, so that the server starts it again and repeats the startup checks. If `waitRecord` is
   * given, the server then waits for an operator.
   */
  restart(waitRecord?: WaitRecord): void {
    this.#end({ restarts: true, waitRecord });
  }

  /**
   * Repeats the steps of a start until the member may run. Each repetition follows a wait, or finds an empty directory.
   */
  async #awaitUsableDirectory(): Promise<Inspection> {
    // Forcing a new cluster counts as the operator's decision on a wait record.
    if (this.#forcing.forcedBy === undefined) await this.#awaitDecision();

    for (; ; await this.#awaitDecision()) {
      const inspection = await inspectDirectory(this.#ports, this.#memberOptions(), await this.#planner());
      if (inspection instanceof DirectoryRestored) {
        this.#earlyActions.push({
          action: "bootstrap",
          reason: "all listed members were empty, and it has restored the backup",
        });
        continue;
      }
      if (inspection instanceof ShortWalError) {
        await this.#beginWait(revertedWait(inspection.evidence));
        continue;
      }

      this.#phase = { kind: "inspected", inspection };
      const decision = await this.#decide(inspection).catch(async (error: Error) => {
        await closeDirectory(inspection.directory);
        throw error;
      });
      if (decision.kind === "serve") return inspection;

      this.#phase = { kind: "starting" };
      await closeDirectory(inspection.directory);
      if (decision.kind === "wait") await this.#beginWait(decision.waitRecord);
      if (decision.kind === "join") await this.#setAside(inspection.self.id, decision.reason);
    }
  }

  /** Checks a quorum recovery that a request or the flag asks for. Resolves with whether a requested one begins. */
  async #prepareRecovery(): Promise<boolean> {
    this.#forcing = await prepareRecovery(this.#recovery, () => {
      this.#forcing = { forcedBy: "request" };
    });
    return this.#forcing.forcedBy === "request";
  }

  /** The decisions of this start so far, as the member receives them. */
  get #terms(): StartTerms {
    const { isResumed = false, isChosen = false } = this.#origin.kind === "kept" ? this.#origin : {};
    const { recovery, forcedBy } = this.#forcing;
    return { recovery, isResumed, isChosen, isRequested: forcedBy === "request" };
  }

  /** Gathers the evidence and decides, until the decision no longer depends on what the peers do next. */
  async #decide(inspection: Inspection): Promise<RestartDecision> {
    const ports = this.#ports;
    const { forcedBy } = this.#forcing;
    const start = forcedBy ? "forced" : this.#terms.isResumed ? "resumed" : "plain";

    // A new member has just asked its peers, and so has a requested recovery.
    const join = this.#origin.kind === "new" || forcedBy === "request" ? undefined : this.#options.join;
    const gathering = { ports, client: this.#client, callers: this.#callers, join, start } as const;

    for (let round = 0; ; await waitMs(ports.clock, pauseMsAfter(round++))) {
      const wasUnlisted = this.waiting.report !== undefined;
      const decision = decide("data", { ...(await gatherEvidence(inspection, gathering)), wasUnlisted });

      if (decision.kind === "unlisted") {
        const reason = `${decision.reason}: ${recoverCommand(this.#directories.dataDir, "copy")}`;
        await this.waiting.set({ code: "unlisted-cluster", reason, command: "", loses: "" });
      } else if (decision.kind !== "peerRecovers") return this.waiting.clear().then(() => decision);
      else if (round === 0) ports.log.warn(peerWaits.peerRecovers);
    }
  }

  async #beginWait(waitRecord: WaitRecord): Promise<void> {
    await writeWaitRecord(this.#ports.disk, this.#options.dataDir, waitRecord);

    // Fail the first start of a clone, so that the operator notices. When the supervisor restarts it, it waits instead.
    if (waitRecord.code === "copy")
      throw new Error(`${waitRecord.reason}. To list the choices, run: ${recoverCommand(this.#directories.dataDir)}`);
  }

  /**
   * If the data directory is waiting, waits until the member may serve or join, and prepares the directory for
   * that.
   */
  async #awaitDecision(): Promise<void> {
    const ports = this.#ports;
    const options = this.#options;
    const { dataDir, join } = options;

    this.#origin = { kind: "stored" };
    const wait = new WaitPhase({
      ports,
      options,
      directories: this.#directories,
      joinUrls: join?.urls,
      hasJoinToken: options.peerAuth.tokenFile !== undefined,
      client: this.#client,
      waiting: this.waiting,
      beginRecovery: async () =>
        (await readRequest(ports.disk, dataDir))?.isImmediate === true && this.#prepareRecovery(),
    });
    this.#phase = { kind: "waiting", wait };
    const outcome = await wait.run();
    this.#phase = { kind: "starting" };
    if (outcome === undefined) return;

    if (outcome.kind === "join") {
      if (join === undefined) await requestJoin(ports.disk, dataDir, outcome.urls);
      return this.#setAside("member", outcome.reason);
    }

    const { waitRecord, resumption: next, bump } = outcome;
    const { fence, witnessId, rivalId } = waitRecord;
    const isChosen = waitRecord.decision === "keepData";
    if (fence !== undefined)
      await overruleFence({ disk: ports.disk, memberDir: memberPaths(options).member }, { witnessId, fence });
    else if (isChosen || next !== undefined) await supersedeIncarnations(ports, options, { rivalId, next });
    if (bump !== undefined) await requestBump(ports.disk, dataDir, bump);
    await removeWaitRecord(ports.disk, dataDir);

    this.#origin = { kind: "kept", isResumed: next !== undefined, isChosen };
    ports.log.warn("going on with this data", { cause: waitRecord.reason, reason: outcome.reason });
    if (!isChosen) this.#earlyActions.push({ action: "resume", reason: `${waitRecord.reason}; ${outcome.reason}` });
  }

  async #setAside(label: string, reason: string): Promise<void> {
    const { disk, log, clock } = this.#ports;
    const name = `${label}-${Math.floor(clock.wallMs())}`;
    const path = await whileLocked(this.#ports, this.#options.dataDir, () => moveAside(disk, this.#options, name));

    log.warn("set the old data aside, to join as a new member", { reason, path });
    this.#earlyActions.push({ action: "set-data-aside", reason: `${reason}; its data is in ${path}` });
  }

  /** Returns the function that finds the cluster of an empty member; undefined if that is left to etcd's flags. */
  async #planner(): Promise<(() => Promise<StartPlan>) | undefined> {
    const options = this.#options;
    const urls = await readJoinRequest(this.#ports.disk, options);
    const join = options.join ?? (urls && { urls, bootstrapExpect: 0 });
    if (join === undefined) return undefined;

    return async () => {
      const { url = "", keyFile = "" } = options.shownBackup ?? {};
      const settings = { ...this.#directories, url, keyFile, isPod: join.replicas !== undefined };
      const parts = { options, join, settings, auth: this.#auth, callers: this.#callers, waiting: this.waiting };
      const firstStart = new FirstStart(this.#ports, parts);
      this.#phase = { kind: "empty", firstStart };
      this.#origin = { kind: "new" };
      const intent = await firstStart.run();
      assert(intent.hasWal !== true, "an ID is used with at most one WAL");

      const { bootstrapReason: reason } = firstStart;
      if (reason !== undefined) this.#earlyActions.push({ action: "bootstrap", reason });
      return planOf(intent);
    };
  }

  #memberOptions(): JoiningOptions {
    return { ...this.#options, forceNewCluster: this.#forcing.forcedBy !== undefined, terms: this.#terms };
  }

  #serve(inspection: Inspection): Promise<Started> {
    const { join, initialClusterState } = this.#options;
    const joins = join !== undefined || inspection.placement !== undefined;
    const options = {
      ...this.#memberOptions(),
      terms: { ...this.#terms, resumption: inspection.incarnations.resumption },
      expectedVoters: join?.replicas ?? join?.bootstrapExpect,
      wantsPromotion: joins,
      // Skip the check of the peers' initial data, because no Go member takes part in a bootstrap with --join.
      initialClusterState: joins ? "existing" : initialClusterState,
    };

    const parts = { options, inspection, client: this.#client, callers: this.#callers, auth: this.#auth };
    const isNew = this.#origin.kind === "new";
    const guarded = new GuardedMember({ ...parts, ports: this.#ports, isNew, beginWait: (one) => this.restart(one) });
    this.#phase = { kind: "running", inspection, guarded };

    const callbacks = { onFatal: (error: Error) => this.#failed(error), onRemoved: () => this.#removed() };
    return guarded.start(this.#startMember, { ports: this.#ports, callbacks });
  }

  /** Stores the wait record, if any, and then resolves `ended`. Later calls do nothing. */
  #end({ restarts, waitRecord }: AfterRemoval): void {
    if (this.#isEnding) return;
    this.#isEnding = true;

    const callbacks = this.#callbacks;
    assert(callbacks !== undefined, "only a member that was started ends");
    const stored = waitRecord && writeWaitRecord(this.#ports.disk, this.#options.dataDir, waitRecord);
    Promise.resolve(stored).then(
      () => this.#resolveEnded(restarts ? "restart" : "removed"),
      (error: Error) => {
        callbacks.onFatal(error);
        this.#resolveEnded("failed");
      },
    );
  }

  #removed(): void {
    const { join } = this.#options;
    const guarded = this.#guarded;
    if (join === undefined || guarded?.member === undefined) return this.#end({ restarts: join !== undefined });

    const { member, generation, hasFollowed } = guarded;
    const parts = { client: this.#client, join, generation, hasFollowed };
    void decideAfterRemoval(member, parts).then((next) => this.#end(next));
  }

  #failed(error: Error): void {
    if (error instanceof LogMismatchError) this.restart(mismatchWait(error));
    else this.#callbacks?.onFatal(error);
  }

  async #status(requester: Requester): Promise<PeerStatus | undefined> {
    const phase = this.#phase;
    const { forcedBy } = this.#forcing;
    const { isChosen = false } = this.#terms;
    const waiting = this.waiting.report;

    // Report the placeholder ID "1": the real ID is not known before the WAL is open, and no peer needs it.
    const self = { id: "1", name: this.#options.name, peerUrls: this.#options.advertisePeerUrls };
    if (forcedBy === "request" && this.#guarded?.hasFollowed !== true) return statusOf({ state: "recovering", self });

    // Of two members that start together, at least one must see the other's copy.
    const withCopy = ({ survivor, notes }: Inspection, running?: DataCopy) => {
      if (survivor === undefined || requester.wantsCopy !== true) return undefined;
      return statusOf({ state: "waiting", self, copy: running ?? { ...copyOfSurvivor(survivor, notes), isChosen } });
    };

    switch (phase.kind) {
      case "starting":
        return undefined;
      case "waiting":
        return waiting && statusOf({ state: "waiting", self, waiting, copy: phase.wait.own });
      case "empty":
        return phase.firstStart.status && { ...phase.firstStart.status, waiting, progress: this.waiting.progress };
      case "inspected":
        return waiting ? statusOf({ state: "waiting", self, waiting }) : withCopy(phase.inspection);
      case "running":
        return phase.guarded.registrar
          ? phase.guarded.status(requester)
          : withCopy(phase.inspection, phase.guarded.copy);
    }
  }
}
