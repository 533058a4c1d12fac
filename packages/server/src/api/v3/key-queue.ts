/**
 * The queue behind locks and elections, kept as etcd's own clients keep it, so that all of them stand in one line: a contender
 * has the key `name/<lease in hex>`, and whose key was created first has the turn. A key goes with its lease.
 * All requests are made in the name of the client that asks, with its permissions.
 */
import {
  Compare,
  CompareResult,
  CompareTarget,
  DeleteRangeRequest,
  errorCodeOfText,
  etcdError,
  FilterType,
  type KeyValue,
  LeaseGrantRequest,
  LeaseRevokeRequest,
  LeaseTimeToLiveRequest,
  mvccpb,
  PutRequest,
  RangeRequest,
  type RangeResponse,
  RequestOp,
  type ResponseHeader,
  SortOrder,
  SortTarget,
  services,
  TxnRequest,
  type TxnResponse,
  WatchCreateRequest,
  type WatchResponse,
} from "@etcd-ts/proto";
import { joined } from "../../lib/bytes.ts";
import type { Caller } from "./caller.ts";
import type { LocalCalls } from "./local-calls.ts";

/** Time to live of a lease that is made for a client which brings none: what etcd's sessions have. */
const sessionTtlSeconds = 60;
const slash = 0x2f;

/** A place in the queue. */
export interface Place {
  readonly key: Uint8Array;
  readonly lease: bigint;
  /** When the key was created: the order of the queue, and a fencing token that grows from holder to holder. */
  readonly createRevision: number;
  /** Whether this call took the place; else the lease already had it. */
  readonly isNew: boolean;
  /** Value that stood in the key if the place is not new. */
  readonly value: Uint8Array;
  readonly header: ResponseHeader;
}

/** One queue, seen by one caller. */
export class KeyQueue {
  readonly #calls: LocalCalls;
  readonly #caller: Caller;
  readonly #prefix: Uint8Array;
  readonly #prefixEnd: Uint8Array;
  /** The same caller, for what is done whether it still waits or not. */
  readonly #lasting: Caller;

  constructor(calls: LocalCalls, { caller, name }: { caller: Caller; name: Uint8Array }) {
    this.#calls = calls;
    this.#caller = caller;
    this.#lasting = { ...caller, signal: neverAborted };
    this.#prefix = joined([name, Uint8Array.of(slash)]);
    this.#prefixEnd = joined([name, Uint8Array.of(slash + 1)]);
  }

  /**
   * Enters the queue under a lease (0n: a new one), or finds the place that the lease has. Rejects for an unknown lease. It goes
   * through even if the caller leaves meanwhile: who knows the place can give it back.
   */
  async enter(wanted: bigint, value: Uint8Array): Promise<Place> {
    const lease = wanted === 0n ? await this.#newLease() : wanted;
    const key = joined([this.#prefix, new TextEncoder().encode(BigInt.asUintN(64, lease).toString(16))]);
    const txn = await this.#txn(
      {
        compare: [createdAt(key, 0)],
        success: [RequestOp.create({ requestPut: PutRequest.create({ key, value, lease }) })],
        failure: [RequestOp.create({ requestRange: RangeRequest.create({ key }) })],
      },
      this.#lasting,
    );
    const header = headerOf(txn);
    const known = txn.responses[0]?.responseRange?.kvs[0];
    if (known === undefined) {
      return { key, lease, createRevision: header.revision, isNew: true, value, header };
    }
    return { key, lease, createRevision: known.createRevision, isNew: false, value: known.value, header };
  }

  /**
   * Waits until a place is the first of the queue. Resolves to the header of the read that showed it, or to the place's own if there
   * was no wait; to undefined if the place's key is gone or its lease has expired by then.
   */
  async waitForTurn(place: Place): Promise<ResponseHeader | undefined> {
    const { key, createRevision } = place;
    const requestRange = RangeRequest.create({
      key: this.#prefix,
      rangeEnd: this.#prefixEnd,
      sortOrder: SortOrder.DESCEND,
      sortTarget: SortTarget.CREATE,
      limit: 1,
      keysOnly: true,
      maxCreateRevision: createRevision - 1,
    });
    // One read for both: the earlier keys and this one may be deleted together.
    const read = { compare: [createdAt(key, createRevision)], success: [RequestOp.create({ requestRange })] };
    for (let hasWaited = false; ; hasWaited = true) {
      const txn = await this.#txn(read);
      if (!txn.succeeded) return undefined;
      // 0 would mean no bound: nobody comes before the first revision.
      const before = createRevision > 1 ? txn.responses[0]?.responseRange?.kvs[0] : undefined;
      if (before !== undefined) await this.#waitForEnd(before.key, headerOf(txn).revision + 1);
      else if (await this.#hasExpired(place.lease)) return undefined;
      else return hasWaited ? headerOf(txn) : place.header;
    }
  }

  /** Writes a value into a key that was created at a revision; undefined when that one is gone. */
  async write(
    place: Pick<Place, "key" | "lease" | "createRevision">,
    value: Uint8Array,
  ): Promise<ResponseHeader | undefined> {
    const { key, lease, createRevision } = place;
    const success = [RequestOp.create({ requestPut: PutRequest.create({ key, value, lease }) })];
    const txn = await this.#txn({ compare: [createdAt(key, createRevision)], success });
    return txn.succeeded ? headerOf(txn) : undefined;
  }

  /** Removes a key that was created at a revision; another one under its name stays. */
  async remove(
    { key, createRevision }: Pick<Place, "key" | "createRevision">,
    caller: Caller = this.#caller,
  ): Promise<ResponseHeader> {
    const success = [RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create({ key }) })];
    return headerOf(await this.#txn({ compare: [createdAt(key, createRevision)], success }, caller));
  }

  /** Returns the one who has the turn; undefined in an empty queue. */
  async first(): Promise<{ header: ResponseHeader; kv: KeyValue | undefined }> {
    const range = await this.#range({
      key: this.#prefix,
      rangeEnd: this.#prefixEnd,
      sortOrder: SortOrder.ASCEND,
      sortTarget: SortTarget.CREATE,
      limit: 1,
    });
    return { header: headerOf(range), kv: range.kvs[0] };
  }

  /** Yields events of a key, or of the whole queue, from a revision on; ends when history was compacted away. */
  async *follow(key: Uint8Array | "all", startRevision: number): AsyncGenerator<WatchResponse, void, undefined> {
    const range = key === "all" ? { key: this.#prefix, rangeEnd: this.#prefixEnd } : { key };
    yield* this.#watch(WatchCreateRequest.create({ ...range, startRevision }));
  }

  /** Leaves the queue after the caller has gone: still in its name, but whether it waits or not. */
  async leave(place: Place, { ownsLease }: { ownsLease: boolean }): Promise<void> {
    if (ownsLease) {
      const request = LeaseRevokeRequest.create({ id: place.lease });
      await this.#calls.call(services.Lease.LeaseRevoke, request, this.#lasting);
    } else if (place.isNew) await this.remove(place, this.#lasting);
  }

  /** The keys of an expired lease remain until its revocation is applied. */
  async #hasExpired(id: bigint): Promise<boolean> {
    const request = LeaseTimeToLiveRequest.create({ id });
    return (await this.#calls.call(services.Lease.LeaseTimeToLive, request, this.#caller)).ttl < 0;
  }

  async #newLease(): Promise<bigint> {
    const request = LeaseGrantRequest.create({ ttl: sessionTtlSeconds });
    return (await this.#calls.call(services.Lease.LeaseGrant, request, this.#lasting)).id;
  }

  async #waitForEnd(key: Uint8Array, startRevision: number): Promise<void> {
    const request = WatchCreateRequest.create({ key, startRevision, filters: [FilterType.NOPUT] });
    for await (const { events } of this.#watch(request)) {
      if (events.some(({ type }) => type === mvccpb.EventType.DELETE)) return;
    }
  }

  async *#watch(createRequest: WatchCreateRequest): AsyncGenerator<WatchResponse, void, undefined> {
    const stream = this.#calls.open(services.Watch.Watch, this.#caller);
    stream.send({ createRequest, cancelRequest: undefined, progressRequest: undefined });
    for await (const response of stream) {
      if (response.canceled && response.compactRevision === 0) {
        // A client logs in again and retries only if it learns that its token was the reason.
        throw etcdError(errorCodeOfText(response.cancelReason.replace(/^.* desc = /, "")) ?? "lostWatcher");
      }
      if (response.canceled) return;
      yield response;
    }
  }

  #range(request: Partial<RangeRequest>): Promise<RangeResponse> {
    return this.#calls.call(services.KV.Range, RangeRequest.create(request), this.#caller);
  }

  #txn(request: Partial<TxnRequest>, caller = this.#caller): Promise<TxnResponse> {
    return this.#calls.call(services.KV.Txn, TxnRequest.create(request), caller);
  }
}

function createdAt(key: Uint8Array, createRevision: number): Compare {
  return Compare.create({ result: CompareResult.EQUAL, target: CompareTarget.CREATE, key, createRevision });
}

function headerOf({ header }: { header: ResponseHeader | undefined }): ResponseHeader {
  return header ?? { clusterId: 0n, memberId: 0n, revision: 0, raftTerm: 0 };
}

const neverAborted = { aborted: false, addEventListener() {}, removeEventListener() {} };
