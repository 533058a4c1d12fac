/**
 * The wait queue for locks and elections, with the same key layout as etcd's clients so that they interoperate. Each
 * contender creates the key `name/<lease in hex>`, attached to its lease, and the lowest create revision wins. All
 * requests are made on behalf of the calling client, with its permissions.
 */
import {
  Compare,
  CompareResult,
  CompareTarget,
  DeleteRangeRequest,
  decodeText,
  encodeText,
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

/** TTL of the lease that is granted when the request has none; the default of etcd's sessions. */
const sessionTtlSeconds = 60;
const slash = 0x2f;

/** A contender's key in the wait queue of a lock or an election. */
export interface Place {
  readonly key: Uint8Array;
  readonly lease: bigint;
  /** The key's create revision: the queue order, and a fencing token that increases with each holder. */
  readonly createRevision: number;
  /** Whether this call created the key; false if the lease was already queued. */
  readonly isNew: boolean;
  /**
   * The key's current value. If the key already existed, this is its stored value and not the one passed to `enter`.
   */
  readonly value: Uint8Array;
  readonly header: ResponseHeader;
}

/** The dependencies of the Lock and Election services. */
export interface QueueParts {
  readonly calls: LocalCalls;
  /** Whether a key without a lease counts as a contender, as in etcd. */
  readonly isExact?: boolean | undefined;
}

/** One lock or election queue, accessed on behalf of one caller. */
export class KeyQueue {
  readonly #calls: LocalCalls;
  readonly #isExact: boolean;
  readonly #caller: Caller;
  readonly #prefix: Uint8Array;
  readonly #prefixEnd: Uint8Array;
  /** The same caller without cancellation, for requests that must complete even if the client disconnects. */
  readonly #uncancellable: Caller;

  constructor({ calls, isExact }: QueueParts, { caller, name }: { caller: Caller; name: Uint8Array }) {
    this.#isExact = isExact === true;
    this.#calls = calls;
    this.#caller = caller;
    this.#uncancellable = withoutCancellation(caller);
    this.#prefix = joined([name, Uint8Array.of(slash)]);
    this.#prefixEnd = joined([name, Uint8Array.of(slash + 1)]);
  }

  /**
   * Joins the queue with the lease `wanted` (0n grants a new lease), or returns that lease's existing entry. Rejects
   * for an unknown lease. Completes even if the caller cancels, so that the entry is known and can be removed.
   */
  async enter(wanted: bigint, value: Uint8Array): Promise<Place> {
    const lease = wanted === 0n ? await this.#newLease() : wanted;
    const key = joined([this.#prefix, encodeText(BigInt.asUintN(64, lease).toString(16))]);
    const txn = await this.#txn(
      {
        compare: [createdAt(key, 0)],
        success: [RequestOp.create({ requestPut: PutRequest.create({ key, value, lease }) })],
        failure: [RequestOp.create({ requestRange: RangeRequest.create({ key }) })],
      },
      this.#uncancellable,
    );
    const header = headerOf(txn);
    const known = txn.responses[0]?.responseRange?.kvs[0];
    if (known === undefined) {
      return { key, lease, createRevision: header.revision, isNew: true, value, header };
    }
    return { key, lease, createRevision: known.createRevision, isNew: false, value: known.value, header };
  }

  /**
   * Waits until an entry is first in the queue. Resolves to the header of the read that showed this, or to the entry's
   * own header if there was no wait. Resolves to undefined as soon as the entry's key is deleted or its lease has
   * expired.
   */
  async waitForTurn(place: Place): Promise<ResponseHeader | undefined> {
    const { key, createRevision } = place;
    const requestRange = RangeRequest.create({
      key: this.#prefix,
      rangeEnd: this.#prefixEnd,
      sortOrder: SortOrder.DESCEND,
      sortTarget: SortTarget.CREATE,
      limit: 1,
      maxCreateRevision: createRevision - 1,
    });

    // Check this key and read its predecessor in one transaction, because both may be deleted together.
    const read = { compare: [createdAt(key, createRevision)], success: [RequestOp.create({ requestRange })] };
    for (let hasWaited = false; ; hasWaited = true) {
      const txn = await this.#txn(read);
      if (!txn.succeeded) return undefined;
      // A `maxCreateRevision` of 0 means no bound, but no key can precede revision 1.
      const before = createRevision > 1 ? txn.responses[0]?.responseRange?.kvs[0] : undefined;
      if (before === undefined) {
        if (await this.#hasExpired(place.lease)) return undefined;
        return hasWaited ? headerOf(txn) : place.header;
      }

      // The holder may still delete a preceding key that is data, so that key counts only once it is first.
      const { kv: holder = before } = await this.first();
      const awaited = before.lease === 0n && holder.createRevision < createRevision ? holder : before;
      await this.#waitForDelete([awaited.key, key], headerOf(txn).revision + 1);
    }
  }

  /** Updates the key's value if it still has the given create revision; otherwise resolves to undefined. */
  async write(
    place: Pick<Place, "key" | "lease" | "createRevision">,
    value: Uint8Array,
  ): Promise<ResponseHeader | undefined> {
    const { key, lease, createRevision } = place;
    // A leader key that was sent without its lease must not make the leader permanent.
    const requestPut = PutRequest.create({ key, value, lease, ignoreLease: lease === 0n });
    const txn = await this.#txn({
      compare: [createdAt(key, createRevision)],
      success: [RequestOp.create({ requestPut })],
    });
    return txn.succeeded ? headerOf(txn) : undefined;
  }

  /** Deletes the key if it still has the given create revision, so that a re-created key is kept. */
  async remove(
    { key, createRevision }: Pick<Place, "key" | "createRevision">,
    caller: Caller = this.#caller,
  ): Promise<ResponseHeader> {
    const success = [RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create({ key }) })];
    return headerOf(await this.#txn({ compare: [createdAt(key, createRevision)], success }, caller));
  }

  /** Returns the first key of the queue; `kv` is undefined if the queue is empty. Rejects if that key is data. */
  async first(): Promise<{ header: ResponseHeader; kv: KeyValue | undefined }> {
    const range = await this.#range({
      key: this.#prefix,
      rangeEnd: this.#prefixEnd,
      sortOrder: SortOrder.ASCEND,
      sortTarget: SortTarget.CREATE,
      limit: 1,
    });
    const [kv] = range.kvs;
    if (kv?.lease === 0n && !this.#isExact)
      throw etcdError("queueBlocked", { detail: JSON.stringify(decodeText(kv.key)) });
    return { header: headerOf(range), kv };
  }

  /** Watches one key, or the whole queue, from `startRevision`. Ends if that revision is compacted. */
  async *follow(key: Uint8Array | "all", startRevision: number): AsyncGenerator<WatchResponse, void, undefined> {
    const range = key === "all" ? { key: this.#prefix, rangeEnd: this.#prefixEnd } : { key };
    yield* this.#watch([WatchCreateRequest.create({ ...range, startRevision })]);
  }

  /** Leaves the queue after a failed or cancelled wait. Uses the caller's identity, but ignores its cancellation. */
  async leave(place: Place, { ownsLease }: { ownsLease: boolean }): Promise<void> {
    if (ownsLease) {
      const request = LeaseRevokeRequest.create({ id: place.lease });
      await this.#calls.call(services.Lease.LeaseRevoke, request, this.#uncancellable);
    } else if (place.isNew) await this.remove(place, this.#uncancellable);
  }

  /**
   * Returns whether a lease has expired. Its keys do not show that, because they remain until its revocation is
   * applied.
   */
  async #hasExpired(id: bigint): Promise<boolean> {
    const request = LeaseTimeToLiveRequest.create({ id });
    return (await this.#calls.call(services.Lease.LeaseTimeToLive, request, this.#caller)).ttl < 0;
  }

  async #newLease(): Promise<bigint> {
    const request = LeaseGrantRequest.create({ ttl: sessionTtlSeconds });
    return (await this.#calls.call(services.Lease.LeaseGrant, request, this.#uncancellable)).id;
  }

  /** Resolves when one of the keys is deleted, or `startRevision` is compacted. */
  async #waitForDelete(keys: readonly Uint8Array[], startRevision: number): Promise<void> {
    const requests = keys.map((key) => WatchCreateRequest.create({ key, startRevision, filters: [FilterType.NOPUT] }));
    for await (const { events } of this.#watch(requests)) {
      if (events.some(({ type }) => type === mvccpb.EventType.DELETE)) return;
    }
  }

  async *#watch(requests: readonly WatchCreateRequest[]): AsyncGenerator<WatchResponse, void, undefined> {
    const stream = this.#calls.open(services.Watch.Watch, this.#caller);
    for (const createRequest of requests)
      stream.send({ createRequest, cancelRequest: undefined, progressRequest: undefined });
    for await (const response of stream) {
      if (response.canceled && response.compactRevision === 0) {
        // Preserve the error code: a client re-authenticates and retries only if it sees a token error.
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

/** Returns a caller with the same identity whose calls run even after the client has cancelled or disconnected. */
function withoutCancellation(caller: Caller): Caller {
  const { gateway } = caller.peer;
  const peer = gateway === undefined ? caller.peer : { ...caller.peer, gateway: { ...gateway, hasLeft: undefined } };
  return { ...caller, peer, signal: neverAborted };
}

const neverAborted = { aborted: false, addEventListener() {}, removeEventListener() {} };
