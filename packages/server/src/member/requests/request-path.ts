/**
 * The path of a request, from its proposal to the replicated log until its result. Every write is proposed here. A read
 * either waits for `linearizableRead` or accesses the state directly.
 *
 * Invariants: each entry is applied once, in index order; a proposal succeeds only after its entry is committed and
 * applied; a linearizable read sees every write that was acknowledged before the read started.
 */

import { type EtcdError, etcdError, Request, wrapInternalRequest } from "@etcd-ts/proto";
import { ignoresRequestIds } from "../../ports/index.ts";
import { encodeExtension, type RequestField, type Setting } from "../../state/apply/index.ts";
import { nobody, type Requester, rootName } from "../../state/auth/index.ts";
import { isReadAlike, v2Methods } from "../../state/v2/index.ts";
import type { LocalState } from "../local-state.ts";
import { requestTimeoutMs } from "../member-options.ts";
import type { LeaderView, OpenedLog, ReplicatedLog } from "../replicated-log.ts";
import { type ClientRequestId, nameBytes } from "../request-ids/client-request-id.ts";
import type { HeaderWithId } from "../request-ids/request-id-history.ts";
import { Admission } from "./admission.ts";
import { EntryApplier } from "./entry-applier.ts";
import { createIndexMarkerSharing } from "./index-marker-sharing.ts";
import type { ProposalDone, RequestIds } from "./pending-requests.ts";
import { type IsAwaited, Proposer, type RequestDone } from "./proposer.ts";
import type { ReadDone } from "./read-queue.ts";
import { ReadRounds } from "./read-rounds.ts";
import { type ClusterReleases, refusalOfExtension } from "./release-refusals.ts";
import { declareApplyTimes, declareResponseTimes } from "./request-times.ts";
import { SpaceAlarm } from "./space-alarm.ts";
import { refusalOfV2 } from "./v2-refusal.ts";

/** Maximum number of pending proposals, and separately of pending linearizable reads. */
const waitingMax = 100_000;
/** The most that a name adds to an entry, with its tag and lengths. It does not count toward `--max-request-bytes`. */
const nameFieldBytes = nameBytes + 4;

/** The client on whose behalf a request is proposed. */
export interface ProposeOptions {
  /** The user to record in the entry as the requester. Default: none. */
  readonly by?: Requester | undefined;
  /**
   * Returns whether the client still waits for the result. If absent, the client is assumed to wait until the request
   * times out.
   */
  readonly isAwaited?: IsAwaited | undefined;
  /**
   * The client's name for the request. Of all attempts with one name, at most one is applied, and each gets its result
   * (ADR 0037).
   */
  readonly name?: ClientRequestId | undefined;
}

/** A new value of a replicated setting, and the user who sets it. */
export interface SettingChange<Value> {
  readonly value: Value;
  readonly by: Requester;
}

/** Accepts proposals and linearizable reads, and applies committed entries. */
export class RequestPath {
  /** The checks and observers that every client request passes, on every API. */
  readonly admission = new Admission();
  readonly ids: RequestIds;
  readonly proposer: Proposer;
  readonly reads: ReadRounds;
  readonly applier: EntryApplier;
  /** Proposes the marker of the v2 index, if the cluster still lacks it (`index-marker-sharing.ts`). */
  readonly shareIndexMarker: () => void;
  readonly #local: LocalState;
  readonly #leader: LeaderView;
  readonly #log: ReplicatedLog;
  readonly #releases: ClusterReleases;
  readonly #spaceAlarm: SpaceAlarm;

  constructor(local: LocalState, { opened, ids }: { readonly opened: OpenedLog; readonly ids: RequestIds }) {
    const { ports, options, memberId, state, events, lifetime, counters, services, commitScheduler } = local;
    const { clock, metrics } = ports;
    const { replicatedLog, network } = opened;
    const { leader } = replicatedLog;

    this.ids = ids;
    this.#local = local;
    this.#leader = leader;
    this.#log = replicatedLog;
    this.#releases = { memberId, membership: state.membership, network, log: ports.log };

    const limits = { timeoutMs: requestTimeoutMs(options), countMax: waitingMax };
    const responseTimes = declareResponseTimes(metrics);
    const repeats = counters.proposalsRepeated;
    this.proposer = new Proposer(
      { clock, replicatedLog, lifetime, leader, commitScheduler, services, responseTimes, repeats },
      { ...limits, entryBytesMax: options.maxRequestBytes, tickMs: options.heartbeatMs },
    );
    this.reads = new ReadRounds({ clock, replicatedLog, lifetime, counters, nonce: local.session }, limits);

    this.applier = new EntryApplier({
      state,
      clock,
      events,
      lifetime,
      opened,
      pending: this.proposer.pending,
      idHistory: local.idHistory,
      reads: this.reads,
      commitScheduler,
      maxLearners: options.maxLearners,
      warningApplyMs: options.warningApplyMs,
      slowApplies: counters.slowApplies,
      applyTimes: declareApplyTimes(metrics),
      responseTimes,
      beforeEntry: () => services.beforeEntry(),
    });

    this.shareIndexMarker = createIndexMarkerSharing(state.v2, (request, done) => this.#addV2(request, done));
    this.#spaceAlarm = new SpaceAlarm({
      alarms: state.alarms,
      memberId,
      propose: (field, raw, done) => this.propose(field, raw, done),
    });
  }

  /**
   * Proposes an encoded request. `done` is called once, when the request is applied, is rejected or times out.
   * Authorization is not checked here: the entry records the requester, and every member checks it at apply time
   * (`state/auth/authorizer.ts`).
   */
  propose<Field extends RequestField>(
    field: Field,
    raw: Uint8Array,
    done: RequestDone<Field>,
    options?: ProposeOptions,
  ): void {
    const name = options?.name;
    if (name !== undefined && this.#log.checksRequestIds === undefined) return done(etcdError("requestIdUnsupported"));

    const id = this.ids.next();
    const { username, authRevision } = options?.by ?? nobody;
    const data = wrapInternalRequest({ headerId: id, username, authRevision, name, field, raw });
    const proposal = { id, field, data, isAwaited: options?.isAwaited, hasRequestId: name !== undefined };
    if (name === undefined) return this.proposer.add(proposal, done as ProposalDone);

    const entryBytesMax = this.#local.options.maxRequestBytes + nameFieldBytes;
    this.proposer.add(proposal, this.#completing({ name, username }, done as ProposalDone), entryBytesMax);
  }

  /**
   * Wraps the callback of a proposal with an ID. If the proposal ends without a response, another attempt may have been
   * applied, and its result takes precedence. A proposal ends with neither a response nor an error if the leader has
   * replaced its entry.
   */
  #completing(header: HeaderWithId, done: ProposalDone): ProposalDone {
    return (error, response) => {
      if (response !== undefined) return done(undefined, response);

      const known = this.#local.idHistory.outcomeOf(header);
      if (known === undefined) done(error ?? etcdError("requestIdTooOld"), undefined);
      else done(known.error, known.response);
    };
  }

  /**
   * Whether clients should send request IDs: this log checks them, and no member is known to run a release that does
   * not.
   */
  get supportsRequestIds(): boolean {
    const { memberId, membership, network } = this.#releases;
    const lacksSupport = (id: bigint) => id !== memberId && ignoresRequestIds(network.releaseOf(id));
    return this.#log.checksRequestIds !== undefined && !membership.members.some(({ id }) => lacksSupport(id));
  }

  /**
   * Proposes a request that is valid only in this leader's term. If leadership is lost before submission, it is
   * dropped, not forwarded.
   */
  proposeWhileLeading(field: RequestField, raw: Uint8Array, done: (error: Error | undefined) => void = () => {}): void {
    const { term } = this.#leader;
    const isWanted = () => this.#leadsIn(term);
    this.proposer.add({ ...this.#asRoot(field, raw), isWanted, term }, done);
  }

  /** Proposes a request of the member itself, with root's permissions, whichever member leads. */
  proposeAsRoot(field: RequestField, raw: Uint8Array, done: (error: Error | undefined) => void): void {
    this.proposer.add(this.#asRoot(field, raw), done);
  }

  #asRoot(field: RequestField, raw: Uint8Array) {
    const id = this.ids.next();
    const { isEnabled, revision } = this.#local.state.auth.store;
    const by = isEnabled ? { username: rootName, authRevision: revision } : nobody;
    return { id, field, data: wrapInternalRequest({ headerId: id, ...by, field, raw }) };
  }

  /** Proposes a new value of a replicated setting. Fails immediately if any member does not support the setting. */
  proposeSetting<Value>(
    { kind, codec }: Setting<Value>,
    { value, by }: SettingChange<Value>,
    done: (error: Error | undefined) => void,
  ): void {
    const refusal = this.refusalOfExtension(kind);
    if (refusal !== undefined) return done(refusal);

    this.propose("extension", encodeExtension(kind, codec.encode(value)), (error) => done(error), { by });
  }

  /**
   * Proposes a v2 request under a new ID, without the wrapper of v3 requests. Writes may be rejected in a mixed cluster
   * (`v2-refusal.ts`).
   */
  proposeV2(request: Request, done: RequestDone<"v2">, isAwaited?: IsAwaited): void {
    const { memberId, membership, network } = this.#releases;
    const { v2 } = this.#local.state;
    const failure = refusalOfV2(request, { membership, memberId, v2, network });
    if (failure !== undefined) return done(undefined, { failure });

    // The v2 index marker must precede the first v2 write in the log.
    if (!v2.hasKeys) this.shareIndexMarker();
    this.#addV2(request, done, isAwaited);
  }

  #addV2(request: Request, done: RequestDone<"v2">, isAwaited?: IsAwaited): void {
    const id = this.ids.next();
    const numbered = { ...request, id };
    const data = Request.encode(numbered);
    const decoded = isReadAlike(numbered) ? numbered : undefined;

    // Bind a leader's `SYNC` to its term, because expiring v2 keys is a leader-only task.
    const term = numbered.method === v2Methods.sync && this.#leader.isSelf ? this.#leader.term : undefined;
    const isWanted = term === undefined ? undefined : () => this.#leadsIn(term);

    // Pass no size limit, because the listener has already limited the body size, as in etcd. The smaller limit for v3
    // entries does not apply.
    const proposal = { id, data, request: decoded, term, isWanted, isAwaited };
    this.proposer.add(proposal, done as ProposalDone, Number.POSITIVE_INFINITY);
  }

  /**
   * Returns whether this member is still the leader of `term`. The log refuses a proposal that is bound to a past term.
   */
  #leadsIn(term: number): boolean {
    return this.#leader.isSelf && this.#leader.term === term;
  }

  /** Returns an error that names a member which cannot apply extension requests of this kind; undefined if all can. */
  refusalOfExtension(kind: string): EtcdError | undefined {
    return refusalOfExtension(kind, this.#releases);
  }

  /** Returns whether the backend quota admits a request of this cost. If it does not, raises the NOSPACE alarm. */
  admits(costBytes: number): boolean {
    if (this.#local.backendQuota.admits(costBytes)) return true;

    this.#spaceAlarm.raise();
    return false;
  }

  /** Calls `done` once the state reflects every write acknowledged before this call, or with an error. */
  linearizableRead(done: ReadDone): void {
    this.reads.add(done);
  }

  /**
   * Like `linearizableRead`, but does not wait for a large entry of this term that is being applied. For lease renewals
   * and probes.
   */
  confirmQuorum(done: ReadDone): void {
    this.reads.addUrgent(done);
  }

  /** Fails all pending proposals and reads, because the member has stopped. */
  failAll(): void {
    this.proposer.pending.failAll(() => this.#local.lifetime.refusal());
    this.reads.failAll(() => this.#local.lifetime.refusal());
  }

  /** Index of the last applied entry. */
  get appliedIndex(): number {
    return this.applier.appliedIndex;
  }

  /** The number of pending proposals of this member. */
  get pendingCount(): number {
    return this.proposer.pending.count;
  }
}
