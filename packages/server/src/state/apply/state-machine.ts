/**
 * The replicated state machine: applies one committed log entry to the state.
 *
 * It is deterministic: the same entries produce the same state on every member, independent of time, randomness, flags
 * and member identity. A rejected request (no space, unknown lease, …) is rejected on every member and changes nothing.
 */

import {
  AlarmAction,
  AlarmRequest,
  CompactionRequest,
  DeleteRangeRequest,
  type EtcdError,
  type EtcdErrorCode,
  ExtensionRequest,
  emptyBytes,
  etcdError,
  type InternalRequestField,
  type InternalRequestView,
  keysBelow,
  LeaseCheckpointRequest,
  LeaseGrantRequest,
  LeaseRevokeRequest,
  PutRequest,
  type RequestOp,
  type ResponseHeader,
  TxnRequest,
} from "@etcd-ts/proto";
import type { Entry } from "@etcd-ts/raft";
import { keyBytes } from "../../lib/key-string.ts";
import { atOnce, type Slices } from "../../lib/slices.ts";
import { alarmName } from "../alarm/index.ts";
import type { AuthRefusal } from "../auth/index.ts";
import { formatId } from "../membership/index.ts";
import {
  type Applied,
  applyDeleteRangeInSlices,
  applyPut,
  applyTxnInSlices,
  type Failure,
  intervalOf,
  isFailure,
  sortInSlices,
} from "../mvcc/index.ts";
import {
  type AppliedRequest,
  type AppliedResponses,
  noResponse,
  type RequestField,
  refused,
} from "./applied-request.ts";
import { createAuthAppliers, type EntryOrigin } from "./auth-machine.ts";
import { type ClusterField, ClusterMachine } from "./cluster-machine.ts";
import type { CoreState, Extensions } from "./extension.ts";
import type { KnownRequests } from "./log-request.ts";
import { type Growth, refusalByAlarm, txnGrowth } from "./refusal-by-alarm.ts";
import { UnknownRequestError } from "./unknown-request.ts";

/** The apply function for each v3 request, by InternalRaftRequest field. */
type Appliers = {
  [Field in Exclude<RequestField, "v2" | "extension" | ClusterField | SlicedField>]: (
    raw: Uint8Array,
    from: EntryOrigin,
  ) => AppliedResponses[Field];
};

/**
 * The requests that can delete any number of keys, and are therefore applied in slices, yielding to the event loop in
 * between.
 */
type SlicedField = "deleteRange" | "txn" | "leaseRevoke";
type KeyField = "put" | "compaction" | "leaseGrant" | "leaseCheckpoint";

/** The request types that etcd defines, but that have no apply function here. Applying them is a no-op. */
const withoutEffect: Readonly<Record<Exclude<InternalRequestField, RequestField>, true>> = {
  range: true,
  downgradeVersionTest: true,
};

/**
 * The request types that a read-only cluster still applies. They either only read, or change only that cluster's own
 * alarms and tokens.
 */
const allowedWhenReadOnly: ReadonlySet<InternalRequestField> = new Set<InternalRequestField>([
  "alarm",
  "authenticate",
  "authStatus",
  "authUserGet",
  "authUserList",
  "authRoleGet",
  "authRoleList",
]);

/** Applies committed entries to the replicated state, deterministically. */
export class StateMachine {
  readonly #state: CoreState;
  readonly #appliers: Appliers;
  readonly #cluster: ClusterMachine;
  readonly #extensions: Extensions;
  readonly #isForeign: boolean;

  /**
   * Set `isForeign` to apply another cluster's entries, even if the state is read-only. Extensions of scope `cluster`
   * are skipped.
   */
  constructor(state: CoreState, extensions: Extensions, { isForeign = false } = {}) {
    this.#state = state;
    this.#extensions = extensions;
    this.#isForeign = isForeign;

    this.#cluster = new ClusterMachine({ ...state, readOnlyRefusal: () => this.#readOnlyRefusal });
    this.#appliers = {
      ...this.#createKeyAppliers(),
      alarm: (raw) => this.#alarm(raw),
      ...createAuthAppliers(state.auth, { log: state.log, header: () => this.#header() }),
    };
  }

  get #readOnlyRefusal(): EtcdError | undefined {
    return this.#isForeign ? undefined : this.#extensions.readOnlyRefusal;
  }

  /** Applies an entry completely, without yielding to the event loop. Throws the same errors as `begin`. */
  apply(entry: Entry, known?: KnownRequests): AppliedRequest {
    const begun = this.begin(entry, known);
    return "outcome" in begun ? begun : atOnce(begun);
  }

  /**
   * Applies an entry, or the first slice of a large one. The caller must run the remaining slices before the next
   * entry. Throws `UnknownRequestError`, without changing anything, if the request has no apply function and is not in
   * `withoutEffect`.
   */
  begin(entry: Entry, known?: KnownRequests): AppliedRequest | Slices<AppliedRequest> {
    const read = this.#cluster.apply(entry, known);
    if ("outcome" in read) return read;

    const { data, index } = entry;
    const { id, field, raw, username, authRevision } = read;
    if (field === undefined) throw new UnknownRequestError(data);
    if (field in withoutEffect) return { id, outcome: noResponse, kind: field };

    try {
      const readOnly = this.#readOnlyRefusal;
      if (readOnly !== undefined && !this.#isAllowedWhenReadOnly(field, raw)) throw readOnly;

      const from = { username, authRevision, index };
      if (field === "deleteRange" || field === "txn" || field === "leaseRevoke") {
        // Run the first slice inside this `try`, because it makes all the checks that can reject the request.
        const slices = this.#slicesOf(field, raw, from);
        const step = slices.next();
        if (step.done === true)
          return { id, outcome: { error: undefined, response: step.value }, kind: field, view: read };
        return rest(slices, read, field);
      }

      const response =
        field === "extension"
          ? this.#applyExtension(raw, from, data)
          : this.#appliers[field as keyof Appliers](raw, from);
      return { id, outcome: { error: undefined, response }, kind: field, view: read };
    } catch (error) {
      return { id, outcome: refused(error), kind: field, view: read };
    }
  }

  #slicesOf(field: SlicedField, raw: Uint8Array, by: EntryOrigin): Slices<AppliedResponses[SlicedField]> {
    switch (field) {
      case "deleteRange":
        return this.#deleteRange(raw, by);
      case "txn":
        return this.#txn(raw, by);
      case "leaseRevoke":
        return this.#revoke(raw, by);
    }
  }

  *#deleteRange(raw: Uint8Array, by: EntryOrigin): Slices<AppliedResponses["deleteRange"]> {
    const { store, lessor, auth } = this.#state;
    const request = DeleteRangeRequest.decode(raw);
    this.#mustBeAllowed("shrinks", auth.authorizer.refusalOfDeleteRange(by, request));

    return this.#written(yield* applyDeleteRangeInSlices(store, request, { leases: lessor }));
  }

  *#txn(raw: Uint8Array, by: EntryOrigin): Slices<AppliedResponses["txn"]> {
    const { store, lessor, auth, quotas } = this.#state;
    const request = TxnRequest.decode(raw);
    this.#mustBeAllowed(txnGrowth(request), auth.authorizer.refusalOfTxn(by, request));

    const checkQuotas = (operations: readonly RequestOp[]) =>
      reject(quotas.prefixes.refusalOfOperations(operations, this.#mayRead(by)));
    const checkOperations = quotas.prefixes.size > 0 ? checkQuotas : undefined;

    return this.#written(
      yield* applyTxnInSlices(store, request, { leases: lessor, defersRanges: true, checkOperations }),
    );
  }

  /** Returns a predicate that checks whether the requester may read all keys of a prefix. */
  #mayRead(by: EntryOrigin): (prefix: Uint8Array) => boolean {
    return (prefix) => this.#state.auth.authorizer.refusalOfRead(by, keysBelow(prefix)) === undefined;
  }

  *#revoke(raw: Uint8Array, by: EntryOrigin): Slices<AppliedResponses["leaseRevoke"]> {
    const { store, lessor, auth } = this.#state;
    const { id } = LeaseRevokeRequest.decode(raw);
    this.#mustBeAllowed("shrinks", auth.authorizer.refusalOfLeaseUse(by, id));

    const keys = lessor.end(id);
    if (keys === undefined) throw etcdError("leaseNotFound");

    const changes = yield* store.writeInSlices(lessor, function* (txn) {
      // Sort the lease's keys in slices. Sorting a key costs much less than deleting it, so these slices can be larger
      // than those of the deletion.
      const sorted = yield* sortInSlices(keys, (a, b) => (a < b ? -1 : 1), { keysMax: 8 * store.sliceKeys });
      for (const key of sorted) yield* txn.deleteInSlices(intervalOf(keyBytes(key), emptyBytes));
    });
    return this.#written({ response: { header: this.#header() }, changes });
  }

  #applyExtension(raw: Uint8Array, from: EntryOrigin, data: Uint8Array): unknown {
    const { kind, payload } = ExtensionRequest.decode(raw);
    const extension = this.#extensions.ofKind(kind);
    if (extension === undefined) throw new UnknownRequestError(data);

    if (extension.scope === "data") this.#mustBeAllowed("shrinks");
    else if (this.#isForeign) return undefined;

    const denial =
      extension.authorizesItself === true ? undefined : this.#state.auth.authorizer.refusalUnlessRoot(from);
    if (denial !== undefined) throw etcdError(denial);

    return this.#extensions.stateOf(extension).apply(payload, from);
  }

  /**
   * Returns whether a request from the cluster's own log is applied while the cluster is read-only. Returns true for an
   * unknown extension kind, so that applying the request stops the member. Rejecting the request could make this member
   * diverge from a newer release that has applied it.
   */
  #isAllowedWhenReadOnly(field: InternalRequestField, raw: Uint8Array): boolean {
    if (field !== "extension") return allowedWhenReadOnly.has(field);
    return this.#extensions.ofKind(ExtensionRequest.decode(raw).kind)?.scope !== "data";
  }

  /**
   * Stages the changes to the v2 tree. Call it after every batch of entries, before the backend can commit their
   * applied index.
   */
  stage(): void {
    this.#state.v2.stage();
  }

  /** Creates the appliers of requests for keys and leases. */
  #createKeyAppliers(): Pick<Appliers, KeyField> {
    const { store, lessor, auth, quotas } = this.#state;
    const { authorizer } = auth;
    const leases = { leases: lessor };
    return {
      put: (raw, by) => {
        const request = PutRequest.decode(raw);

        // These checks depend on replicated state, so they run here, in log order, with the same result on every
        // member.
        this.#mustBeAllowed("grows", authorizer.refusalOfPut(by, request));
        if (quotas.prefixes.size > 0) reject(quotas.prefixes.refusalOfPut(request, this.#mayRead(by)));

        return this.#written(applyPut(store, request, leases));
      },
      compaction: (raw) => {
        const { revision } = CompactionRequest.decode(raw);
        this.#mustBeAllowed("shrinks");

        const compaction = store.compact(revision);
        if (isFailure(compaction)) throw etcdError(compaction.error);
        return { revision: store.currentRevision, done: compaction.done };
      },
      leaseGrant: (raw) => {
        const { id, ttl } = LeaseGrantRequest.decode(raw);
        this.#mustBeAllowed("grows");

        const granted = lessor.grant(id, ttl);
        if (granted.outcome !== "granted") throw etcdError(grantErrors[granted.outcome]);
        return { header: this.#header(), id, ttl: granted.ttl, error: "" };
      },
      leaseCheckpoint: (raw) => {
        const { checkpoints } = LeaseCheckpointRequest.decode(raw);
        for (const { id, remainingTtl } of checkpoints) lessor.checkpoint(id, remainingTtl);
        return { header: this.#header() };
      },
    };
  }

  #alarm(raw: Uint8Array): AppliedResponses["alarm"] {
    const { alarms, log } = this.#state;
    const { action, memberId, alarm } = AlarmRequest.decode(raw);
    if (action === AlarmAction.GET) return { header: undefined, alarms: [...alarms.get(alarm)] };

    const isRaised = action === AlarmAction.ACTIVATE;
    const changed = isRaised ? alarms.activate(memberId, alarm) : alarms.deactivate(memberId, alarm);
    if (changed !== undefined)
      log.warn(`alarm ${isRaised ? "raised" : "disarmed"}`, { alarm: alarmName(alarm), from: formatId(memberId) });
    return { header: undefined, alarms: changed === undefined ? [] : [changed] };
  }

  /** Notifies watchers of a write's events and returns its response. Throws if the write failed. */
  #written<Response>(outcome: Applied<Response> | Failure): Response {
    if (isFailure(outcome)) throw etcdError(outcome.error);
    const { changes } = outcome;
    if (changes !== undefined) this.#state.watchHub.notify(changes.revision, changes.events, changes.span);
    return outcome.response;
  }

  /** Throws if an active alarm forbids the request, or if `refusal` reports that authorization failed. */
  #mustBeAllowed(growth: Growth, refusal?: AuthRefusal): void {
    reject(refusalByAlarm(this.#state.alarms, growth));
    if (refusal !== undefined) throw etcdError(refusal);
  }

  #header(): ResponseHeader {
    return { clusterId: 0n, memberId: 0n, revision: this.#state.store.currentRevision, raftTerm: 0 };
  }
}

/**
 * Runs the remaining slices of a request that has begun to apply. The request can no longer be rejected, so every error
 * is fatal.
 */
function* rest(slices: Slices<unknown>, view: InternalRequestView, field: SlicedField): Slices<AppliedRequest> {
  return { id: view.id, outcome: { error: undefined, response: yield* slices }, kind: field, view };
}

function reject(error: EtcdError | undefined): void {
  if (error !== undefined) throw error;
}

const grantErrors = {
  leaseExists: "leaseExist",
  leaseTtlTooLarge: "leaseTtlTooLarge",
  leaseNotFound: "leaseNotFound",
} as const satisfies Record<string, EtcdErrorCode>;
