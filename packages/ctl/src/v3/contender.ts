/**
 * One contender for a lock or an election, in the queue that etcd's clients share: it puts the key `NAME/LEASE` and has
 * its turn when no older key is left. Names and values are any bytes. The server's Lock and Election services are not
 * used: an interrupted call to them deletes the key, even if a retry of that call is already using the same key.
 */
import { type EtcdClient, type Lease, services } from "@etcd-ts/client";
import {
  Compare,
  CompareTarget,
  FilterType,
  PutRequest,
  RangeRequest,
  RequestOp,
  SortOrder,
  SortTarget,
  type TxnRequest,
  type TxnResponse,
} from "@etcd-ts/proto";
import { bytesOf, goQuote, prefixEnd } from "../text/index.ts";
import { Backoff } from "./backoff.ts";
import { ResumedWatch } from "./resumed-watch.ts";
import type { Session } from "./session.ts";

/** The queue to join, the value of the contender's key, and the TTL of its lease. */
export interface ContenderOptions {
  readonly name: string;
  readonly value: string;
  readonly ttlSeconds: number;
}

/** Waits for a lock or a leadership, and reports its loss. */
export class Contender {
  readonly key: Uint8Array;
  readonly #session: Session;
  readonly #client: EtcdClient;
  readonly #lease: Lease;
  readonly #options: ContenderOptions;
  readonly #lost = new AbortController();
  /** Aborts when the lease or key is lost, or when `resign` is called. */
  readonly #ended = new AbortController();

  private constructor(session: Session, parts: { client: EtcdClient; lease: Lease; options: ContenderOptions }) {
    this.#session = session;
    this.#client = parts.client;
    this.#lease = parts.lease;
    this.#options = parts.options;
    this.key = bytesOf(`${parts.options.name}/${parts.lease.id.toString(16)}`);
    parts.lease.signal.addEventListener("abort", () => this.#lose("session expired"));
  }

  /** Grants a lease, starts to keep it alive, and returns a contender that uses it. */
  static async create(session: Session, options: ContenderOptions): Promise<Contender> {
    const client = await session.client();
    const lease = await client.lease(options.ttlSeconds).catch((error: unknown) => {
      throw session.failure(error);
    });
    return new Contender(session, { client, lease, options });
  }

  /**
   * Aborts when the lease has ended or was not renewed within its TTL, or when the key was deleted. The reason is a
   * string.
   */
  get lost(): AbortSignal {
    return this.#lost.signal;
  }

  /**
   * Waits until this contender is first in the queue, and resolves to the revision at which that was confirmed.
   * Resolves to undefined if `lost` or `interrupt` aborts first. Rejects if a request fails with a permanent error.
   */
  async win(interrupt: AbortSignal): Promise<number | undefined> {
    const signal = AbortSignal.any([interrupt, this.lost]);
    const backoff = new Backoff(this.#client, { shell: this.#session.shell, signal });
    const commit = (request: Partial<TxnRequest>): Promise<TxnResponse> =>
      backoff.retry(() => this.#client.call(services.KV.Txn, request, { signal }));
    try {
      const entered = await commit(this.#entry());
      const createRevision = entered.responses[0]?.responseRange?.kvs[0]?.createRevision ?? revisionOf(entered);
      void this.#monitor(createRevision);

      while (!signal.aborted) {
        const checked = await commit(this.#predecessorQuery(createRevision));
        const predecessor = checked.responses[0]?.responseRange?.kvs[0];
        const revision = revisionOf(checked);
        if (!checked.succeeded) this.#loseKey();
        else if (predecessor === undefined) return signal.aborted ? undefined : revision;
        else if (!(await this.#isDeleted(predecessor.key, { revision, signal }))) await backoff.wait();
      }
    } catch (error) {
      if (!signal.aborted) throw this.#session.failure(error);
    }

    return undefined;
  }

  /**
   * Leaves the queue by revoking the lease; rejects if that fails. If `lost` has aborted, the lease is left to expire
   * instead.
   */
  async resign(): Promise<void> {
    this.#ended.abort();
    this.#lease.release();
    if (!this.lost.aborted) await this.#session.call(services.Lease.LeaseRevoke, { id: this.#lease.id });
  }

  /** Returns the transaction that puts the contender's key, or reads it if an earlier attempt has put it. */
  #entry(): Partial<TxnRequest> {
    const { key } = this;
    const requestPut = PutRequest.create({ key, value: bytesOf(this.#options.value), lease: this.#lease.id });
    return {
      compare: [createdAt(key, 0)],
      success: [RequestOp.create({ requestPut })],
      failure: [RequestOp.create({ requestRange: RangeRequest.create({ key }) })],
    };
  }

  /**
   * Returns the transaction that reads the preceding key in the queue, provided that the contender's own key still
   * exists.
   */
  #predecessorQuery(createRevision: number): Partial<TxnRequest> {
    const prefix = bytesOf(`${this.#options.name}/`);
    const requestRange = RangeRequest.create({
      key: prefix,
      rangeEnd: prefixEnd(prefix),
      maxCreateRevision: createRevision - 1,
      sortTarget: SortTarget.CREATE,
      sortOrder: SortOrder.DESCEND,
      limit: 1,
    });
    return { compare: [createdAt(this.key, createRevision)], success: [RequestOp.create({ requestRange })] };
  }

  /**
   * Resolves to true when a key is deleted after a revision, and to false if the watch is refused, compacted or
   * aborted.
   */
  async #isDeleted(key: Uint8Array, { revision, signal }: { revision: number; signal: AbortSignal }): Promise<boolean> {
    const request = { key, startRevision: revision + 1, filters: [FilterType.NOPUT] };
    for await (const { events } of new ResumedWatch(this.#client, { request, shell: this.#session.shell, signal })) {
      if (events.length > 0) return true;
    }
    return false;
  }

  /**
   * Aborts `lost` when the contender's own key is deleted. If the watch is refused or compacted, reads the key and
   * watches again.
   */
  async #monitor(createRevision: number): Promise<void> {
    const { signal } = this.#ended;
    const backoff = new Backoff(this.#client, { shell: this.#session.shell, signal });
    for (let revision = createRevision; !signal.aborted; await backoff.wait()) {
      try {
        if (await this.#isDeleted(this.key, { revision, signal })) return this.#loseKey();
        const response = await this.#client.call(services.KV.Range, { key: this.key }, { signal });
        if (response.kvs[0]?.createRevision !== createRevision) return this.#loseKey();
        revision = revisionOf(response);
      } catch {
        // Ignore the failed read of the key. If the user has lost access, the lease cannot be renewed either, so it
        // will expire.
      }
    }
  }

  #loseKey(): void {
    this.#lose(`session expired: key ${goQuote(this.key)} was deleted`);
  }

  #lose(reason: string): void {
    if (this.#ended.signal.aborted) return;
    this.#ended.abort();
    this.#lost.abort(reason);
  }
}

function createdAt(key: Uint8Array, createRevision: number): Compare {
  return Compare.create({ key, target: CompareTarget.CREATE, createRevision });
}

function revisionOf({ header }: Pick<TxnResponse, "header">): number {
  return header?.revision ?? 0;
}
