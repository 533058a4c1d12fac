/**
 * The KV service of the proxy: requests are forwarded within the namespace, and responses to range requests are cached.
 */
import {
  type DeleteRangeResponse,
  type KeyValue,
  type MethodInfo,
  type PutRequest,
  type PutResponse,
  type RangeRequest,
  type RangeResponse,
  type RequestOp,
  type ResponseHeader,
  type ResponseOp,
  services,
  type TxnRequest,
  type TxnResponse,
} from "@etcd-ts/proto";
import type { UnaryCall } from "@etcd-ts/wire";
import {
  type ForwardParts,
  forwardStream,
  optionsOf,
  statusOf,
  type Translation,
  translateStream,
  translateUnary,
} from "./forward.ts";
import type { Namespace } from "./namespace.ts";
import type { RangeCache } from "./range-cache.ts";
import type { ReadOrder } from "./read-order.ts";

const { Browse, KV } = services;

/** Dependencies of the proxy's KV service. */
export interface KvProxyParts extends ForwardParts {
  readonly namespace: Namespace;
  readonly cache: RangeCache;
  /** Tracks the highest revision returned so far. Set only if reads must never return an older revision. */
  readonly order: ReadOrder | undefined;
}

/** Serves the methods of the KV and Browse services whose requests contain keys. */
export class KvProxy {
  readonly #parts: KvProxyParts;

  constructor(parts: KvProxyParts) {
    this.#parts = parts;
    const { namespace, server } = parts;
    server.unary(KV.Range.path, (call) => void this.#range(call));
    this.#serveWrite(KV.Put, { outward: (request) => this.#put(request), inward: (put) => this.#ownPut(put) });
    this.#serveWrite(KV.DeleteRange, {
      outward: (request) => namespace.rangeOf(request),
      inward: (response) => this.#ownDelete(response),
    });
    this.#serveWrite(KV.Txn, { outward: (request) => this.#txn(request), inward: (txn) => this.#ownTxn(txn) });
    this.#serveBrowse();

    if (namespace.isRoot && parts.order === undefined) forwardStream(parts, KV.RangeStream);
    else {
      translateStream(parts, {
        method: KV.RangeStream,
        outward: (request) => this.#unrepeatableRange(request),
        inward: ({ rangeResponse }) => ({ rangeResponse: rangeResponse && this.#ownRange(rangeResponse) }),
      });
    }
  }

  #serveBrowse(): void {
    const { namespace, order } = this.#parts;
    const own = (key: Uint8Array) => (key.length === 0 ? key : namespace.ownKeyOf(key));
    const ownPair = (kv: KeyValue | undefined) => kv && namespace.ownPairOf(kv);
    const consistency = order === undefined ? {} : { serializable: false };

    translateUnary(this.#parts, {
      method: Browse.List,
      outward: (request) => {
        const { prefix, from } = request;
        return { ...request, ...consistency, prefix: namespace.nameOf(prefix), from: namespace.nameOf(from) };
      },
      inward: (page) => {
        order?.observe(page.header);
        const items = page.items.map(({ kv, folder, count }) => ({ kv: ownPair(kv), folder: own(folder), count }));
        return { ...page, items, next: own(page.next) };
      },
    });
    translateUnary(this.#parts, {
      method: Browse.History,
      outward: (request) => ({ ...request, ...consistency, key: namespace.keyOf(request.key) }),
      inward: (page) => {
        order?.observe(page.header);
        return { ...page, events: page.events.map((event) => ({ ...event, kv: ownPair(event.kv) })) };
      },
    });
  }

  /**
   * Registers the handler of a write method. A response with a new revision clears the cache, so that the next read
   * does not validate an entry that is known to be stale.
   */
  #serveWrite<Request, Response extends { readonly header: ResponseHeader | undefined }>(
    method: MethodInfo<Request, Response>,
    { outward, inward }: Required<Omit<Translation<Request, Response>, "method">>,
  ): void {
    translateUnary(this.#parts, {
      method,
      outward,
      inward: (response) => {
        this.#parts.cache.observe(response.header);
        this.#parts.order?.observe(response.header);
        return inward(response);
      },
    });
  }

  async #range(call: UnaryCall): Promise<void> {
    const { identities, clock, cache, namespace, order } = this.#parts;
    try {
      const request = namespace.rangeOf(KV.Range.request.decode(call.message));
      const { client } = identities.of(call.metadata);
      const options = optionsOf(call, clock);
      const read = async (range: Partial<RangeRequest>) => {
        let response = await client.call(KV.Range, range, options);
        if (range.serializable && order?.allows(response.header) === false)
          response = await client.call(KV.Range, { ...range, serializable: false }, options);
        return response;
      };

      const cacheKey = KV.Range.request.encode({ ...request, serializable: true });
      if (request.serializable) {
        const { key, rangeEnd, revision } = request;
        const probe = { key, rangeEnd, revision, countOnly: true, serializable: true };
        const cached = await cache.get(cacheKey, async () => (await read(probe)).header);
        if (cached !== undefined) return call.reply(cached);
      }

      const range = await read(request);
      const response = KV.Range.response.encode(this.#ownRange(range));
      cache.set(cacheKey, { header: range.header, response });
      call.reply(response);
    } catch (error) {
      call.fail(statusOf(error));
    }
  }

  /**
   * Adds the namespace prefix to the range request of a Txn or RangeStream. If `order` is set, also makes the request
   * linearizable, because such a request cannot be retried after a stale response.
   */
  #unrepeatableRange(request: RangeRequest): RangeRequest {
    const { namespace, order } = this.#parts;
    return namespace.rangeOf(order === undefined ? request : { ...request, serializable: false });
  }

  #put(request: PutRequest): PutRequest {
    return { ...request, key: this.#parts.namespace.keyOf(request.key) };
  }

  #txn({ compare, success, failure }: TxnRequest): TxnRequest {
    return {
      compare: compare.map((one) => this.#parts.namespace.rangeOf(one)),
      success: success.map((one) => this.#operation(one)),
      failure: failure.map((one) => this.#operation(one)),
    };
  }

  #operation({ requestRange, requestPut, requestDeleteRange, requestTxn }: RequestOp): RequestOp {
    const { namespace } = this.#parts;
    return {
      requestRange: requestRange && this.#unrepeatableRange(requestRange),
      requestPut: requestPut && this.#put(requestPut),
      requestDeleteRange: requestDeleteRange && namespace.rangeOf(requestDeleteRange),
      requestTxn: requestTxn && this.#txn(requestTxn),
    };
  }

  #ownRange(response: RangeResponse): RangeResponse {
    this.#parts.order?.observe(response.header);
    return { ...response, kvs: response.kvs.map((kv) => this.#parts.namespace.ownPairOf(kv)) };
  }

  #ownPut(response: PutResponse): PutResponse {
    return { ...response, prevKv: response.prevKv && this.#parts.namespace.ownPairOf(response.prevKv) };
  }

  #ownDelete(response: DeleteRangeResponse): DeleteRangeResponse {
    return { ...response, prevKvs: response.prevKvs.map((kv) => this.#parts.namespace.ownPairOf(kv)) };
  }

  #ownTxn(response: TxnResponse): TxnResponse {
    const responses = response.responses.map(
      ({ responseRange, responsePut, responseDeleteRange, responseTxn }): ResponseOp => ({
        responseRange: responseRange && this.#ownRange(responseRange),
        responsePut: responsePut && this.#ownPut(responsePut),
        responseDeleteRange: responseDeleteRange && this.#ownDelete(responseDeleteRange),
        responseTxn: responseTxn && this.#ownTxn(responseTxn),
      }),
    );
    return { ...response, responses };
  }
}
