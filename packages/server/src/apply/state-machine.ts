/**
 * The replicated state machine: applies the request of one committed log entry to the folders that hold state.
 * Deterministic: the same entries give the same state on every member; time, randomness and this member's identity do not enter.
 * A request that is refused (no space, unknown lease, …) is refused alike everywhere and changes nothing;
 * only a transaction whose answer is too large fails with its changes made.
 */
import {
  AlarmAction,
  AlarmRequest,
  CompactionRequest,
  DecodeError,
  DeleteRangeRequest,
  EMPTY_BYTES,
  EtcdError,
  type EtcdErrorCode,
  etcdError,
  type InternalRequestField,
  LeaseCheckpointRequest,
  LeaseGrantRequest,
  LeaseRevokeRequest,
  membershippb,
  PutRequest,
  type Request,
  type ResponseHeader,
  TxnRequest,
} from "@etcd-ts/proto";
import type { Entry } from "@etcd-ts/raft";
import { type Alarms, alarmName } from "../alarm/index.ts";
import type { Auth, AuthRefusal } from "../auth/index.ts";
import type { Lessor } from "../lease/index.ts";
import { formatId, type Membership, refusalForClients } from "../membership/index.ts";
import type { Applied, Failure, MvccStore } from "../mvcc/index.ts";
import { applyDeleteRange, applyPut, applyTxn, intervalOf, isFailure } from "../mvcc/index.ts";
import type { WatchHub } from "../mvcc/watch/index.ts";
import type { Logger } from "../ports/index.ts";
import type { V2Store } from "../v2/index.ts";
import type { AppliedResponses, Outcome, RequestField } from "./applied-request.ts";
import { createAuthAppliers, type EntryOrigin } from "./auth-machine.ts";
import { type KnownRequests, type LogRequest, readLogRequest } from "./log-request.ts";
import type { CommittedChange } from "./membership-change.ts";
import { type Growth, refusalByAlarm, txnGrowth } from "./refusal-by-alarm.ts";
import { UnknownRequestError } from "./unknown-request.ts";
import { V2Machine } from "./v2-machine.ts";

/** Collaborators of the machine: the state that entries change, and the watchers of it. */
export interface StateMachineParts {
  readonly store: MvccStore;
  readonly lessor: Lessor;
  readonly alarms: Alarms;
  readonly membership: Membership;
  readonly v2: V2Store;
  readonly auth: Auth;
  readonly log: Logger;
  /** Receives the events of every write, in order, before the next entry is applied. */
  readonly watchHub: Pick<WatchHub, "notify">;
}

/** How each request that changes the state is applied, by its field of InternalRaftRequest. */
type Appliers = {
  [Field in Exclude<RequestField, "v2">]: (raw: Uint8Array, from: EntryOrigin) => AppliedResponses[Field];
};

type KeyField = "put" | "deleteRange" | "txn" | "compaction" | "leaseGrant" | "leaseRevoke" | "leaseCheckpoint";
type ClusterField = "alarm" | "clusterVersionSet" | "clusterMemberAttrSet" | "downgradeInfoSet";

/** Every request that etcd has besides those that are applied: they change nothing. */
const withoutEffect: Readonly<Record<Exclude<InternalRequestField, RequestField>, true>> = {
  range: true,
  downgradeVersionTest: true,
};

/** Applies committed entries to the replicated state, alike on every member. */
export class StateMachine {
  readonly #parts: StateMachineParts;
  readonly #appliers: Appliers;
  readonly #v2: V2Machine;

  constructor(parts: StateMachineParts) {
    this.#parts = parts;
    this.#v2 = new V2Machine(parts);
    this.#appliers = {
      ...this.#createKeyAppliers(),
      ...this.#createClusterAppliers(),
      ...createAuthAppliers(parts.auth, { log: parts.log, header: () => this.#header() }),
    };
  }

  /**
   * Applies a normal entry; returns the id its proposer knows it by, what came of it, and what it asked for: the field of v3 or the
   * method of v2. Throws `UnknownRequestError`, with nothing changed, when no applier is made for the request and `withoutEffect` does
   * not list it.
   */
  apply(
    { data, index }: Pick<Entry, "data" | "index">,
    known?: KnownRequests,
  ): [id: bigint, outcome: Outcome, request: string] {
    const read = readOrRefuse(data, known);
    if ("request" in read) return [read.id, this.#applyV2(read.request, index), read.request.method];
    const { id, field, raw, username, authRevision } = read;
    if (field === undefined) throw new UnknownRequestError(data);
    if (field in withoutEffect) return [id, { error: undefined, response: undefined }, field];
    try {
      const response = this.#appliers[field as keyof Appliers](raw, { username, authRevision, index });
      return [id, { error: undefined, response }, field];
    } catch (error) {
      return [id, refused(error), field];
    }
  }

  #applyV2(request: Request, index: number): Outcome {
    try {
      return { error: undefined, response: this.#v2.apply(request, index) };
    } catch (error) {
      return refused(error);
    }
  }

  /** Stages changes of the v2 tree; to be called after every batch of entries, before the live store may commit them as applied. */
  stage(): void {
    this.#parts.v2.stage();
  }

  /** Applies a membership change if it still holds; returns the members after it, or the error for who proposed it. */
  applyChange({ change, legacy }: CommittedChange): Outcome {
    if (change === undefined) return { error: undefined, response: undefined };
    const { membership, log } = this.#parts;
    const refusal = membership.validate(change);
    if (refusal !== undefined) {
      log.warn("skipped a membership change that is no longer valid", { reason: refusal });
      return { error: etcdError(refusalForClients[refusal]), response: undefined };
    }
    membership.apply(change);
    this.#v2.recordChange(change, { legacy });
    return { error: undefined, response: membership.members };
  }

  /** Creates the appliers of requests for keys and leases. */
  #createKeyAppliers(): Pick<Appliers, KeyField> {
    const { store, lessor, auth, watchHub } = this.#parts;
    const { authoriser } = auth;
    const leases = { leases: lessor };
    return {
      put: (raw, by) => {
        const request = PutRequest.decode(raw);
        this.#mustBeAllowed("grows", authoriser.refusalOfPut(by, request));
        return this.#written(applyPut(store, request, leases));
      },
      deleteRange: (raw, by) => {
        const request = DeleteRangeRequest.decode(raw);
        this.#mustBeAllowed("shrinks", authoriser.refusalOfDeleteRange(by, request));
        return this.#written(applyDeleteRange(store, request, leases));
      },
      txn: (raw, by) => {
        const request = TxnRequest.decode(raw);
        this.#mustBeAllowed(txnGrowth(request), authoriser.refusalOfTxn(by, request));
        return this.#written(applyTxn(store, request, leases));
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
      leaseRevoke: (raw, by) => {
        const { id } = LeaseRevokeRequest.decode(raw);
        this.#mustBeAllowed("shrinks", authoriser.refusalOfLeaseUse(by, id));
        const keys = lessor.revoke(id);
        if (keys === undefined) throw etcdError("leaseNotFound");
        const changes = store.write(lessor, (txn) => {
          for (const key of keys) txn.deleteRange(intervalOf(key, EMPTY_BYTES));
        });
        if (changes !== undefined) watchHub.notify(changes.revision, changes.events);
        return { header: this.#header() };
      },
      leaseCheckpoint: (raw) => {
        const { checkpoints } = LeaseCheckpointRequest.decode(raw);
        for (const { id, remainingTtl } of checkpoints) lessor.checkpoint(id, remainingTtl);
        return { header: this.#header() };
      },
    };
  }

  /** Creates the appliers of requests about the cluster: alarms, its version, what members say of themselves. */
  #createClusterAppliers(): Pick<Appliers, ClusterField> {
    const { alarms, membership, log } = this.#parts;
    return {
      alarm: (raw) => {
        const { action, memberId, alarm } = AlarmRequest.decode(raw);
        if (action === AlarmAction.GET) return { header: undefined, alarms: [...alarms.get(alarm)] };
        const isRaised = action === AlarmAction.ACTIVATE;
        const changed = isRaised ? alarms.activate(memberId, alarm) : alarms.deactivate(memberId, alarm);
        if (changed !== undefined)
          log.warn(`alarm ${isRaised ? "raised" : "disarmed"}`, { alarm: alarmName(alarm), from: formatId(memberId) });
        return { header: undefined, alarms: changed === undefined ? [] : [changed] };
      },
      clusterVersionSet: (raw) => {
        const { ver } = membershippb.ClusterVersionSetRequest.decode(raw);
        this.#v2.setVersion(ver);
        return undefined;
      },
      clusterMemberAttrSet: (raw) => {
        const { memberId, memberAttributes } = membershippb.ClusterMemberAttrSetRequest.decode(raw);
        this.#v2.setAttributes(memberId, memberAttributes ?? { name: "", clientUrls: [] });
        return undefined;
      },
      downgradeInfoSet: (raw) => {
        const { enabled, ver } = membershippb.DowngradeInfoSetRequest.decode(raw);
        membership.setDowngrade({ enabled, targetVersion: enabled ? ver : "" });
        return undefined;
      },
    };
  }

  /** Passes the events of a write on; an outcome that is a failure becomes the entry's error. */
  #written<Response>(outcome: Applied<Response> | Failure): Response {
    if (isFailure(outcome)) throw etcdError(outcome.error);
    const { changes } = outcome;
    if (changes !== undefined) this.#parts.watchHub.notify(changes.revision, changes.events);
    if (outcome.isTooLarge === true) throw etcdError("answerTooLarge");
    return outcome.response;
  }

  /** Throws what refuses the request here, as on every member: a raised alarm, or `refusal`, which its requester has earned. */
  #mustBeAllowed(growth: Growth, refusal?: AuthRefusal): void {
    const byAlarm = refusalByAlarm(this.#parts.alarms, growth);
    if (byAlarm !== undefined) throw byAlarm;
    if (refusal !== undefined) throw etcdError(refusal);
  }

  #header(): ResponseHeader {
    return { clusterId: 0n, memberId: 0n, revision: this.#parts.store.currentRevision, raftTerm: 0 };
  }
}

function readOrRefuse(data: Uint8Array, known: KnownRequests | undefined): LogRequest {
  try {
    return readLogRequest(data, known);
  } catch (error) {
    if (error instanceof DecodeError) throw new UnknownRequestError(data);
    throw error;
  }
}

/** Refusals are part of the protocol; anything else is a bug of ours, and this member must not go on differing from others. */
function refused(error: unknown): Outcome {
  if (error instanceof EtcdError || error instanceof DecodeError) return { error, response: undefined };
  throw error;
}

const grantErrors = {
  leaseExists: "leaseExist",
  leaseTtlTooLarge: "leaseTtlTooLarge",
  leaseNotFound: "leaseNotFound",
} as const satisfies Record<string, EtcdErrorCode>;
