/**
 * The results of the most recent requests with an ID, by log index, within limits on their size and age. The cache
 * stores copies, because a response consists of views into larger buffers, which it would keep alive.
 */
import { RangeRequest } from "@etcd-ts/proto";
import type { Clock } from "../../ports/index.ts";
import type { AppliedResponses, Outcome } from "../../state/apply/index.ts";
import type { MvccStore, TxnParts } from "../../state/mvcc/index.ts";
import type { FieldWithId } from "./client-request-id.ts";

/** The approximate heap size of a result's objects, and of one byte array, without their content. */
const overheadBytes = { result: 200, array: 120, error: 1_000 } as const;
/** The largest share of the cache that one result may take, so that it does not evict all others. */
const resultShareMax = 1 / 8;
/**
 * The age after which a result may be evicted. Clients resend within seconds, and at light load the size limit alone
 * would let the cache grow for hours.
 */
const ageMaxMs = 5 * 60_000;

type Response = AppliedResponses[FieldWithId];

interface CachedResult extends Outcome {
  readonly sizeBytes: number;
  readonly addedMs: number;
  /** The lowest revision from which the response's ranges are still to be read; infinity if it has no such ranges. */
  readonly readRevision: number;
}

/** Keeps the results that a revision alone does not describe. */
export class ResultCache {
  readonly #bytesMax: number;
  readonly #store: Pick<MvccStore, "compactRevision">;
  readonly #clock: Pick<Clock, "nowMs">;
  /** The results in log order. */
  readonly #results = new Map<number, CachedResult>();
  /** Yields the results after `#oldest`. A new iterator would have to skip all deleted ones. */
  readonly #younger = this.#results.entries();
  #oldest: [number, CachedResult] | undefined;
  #bytes = 0;

  constructor(store: Pick<MvccStore, "compactRevision">, bytesMax: number, clock: Pick<Clock, "nowMs">) {
    this.#store = store;
    this.#clock = clock;
    this.#bytesMax = bytesMax;
  }

  /** Stores a copy of the result of the entry at `index`, unless it is too large. Call it in log order. */
  add(index: number, { error, response }: Outcome): void {
    const copier = new Copier(this.#bytesMax * resultShareMax);
    const copy = error === undefined ? copier.response(response as Response) : undefined;
    if (copier.isTooLarge) return;

    const sizeBytes = error === undefined ? copier.sizeBytes : overheadBytes.error;
    const addedMs = this.#clock.nowMs();
    this.#results.set(index, { error, response: copy, sizeBytes, addedMs, readRevision: copier.readRevision });
    this.#bytes += sizeBytes;

    while (this.#results.size > 0) {
      this.#oldest ??= this.#younger.next().value!;
      const [oldestIndex, oldest] = this.#oldest;
      if (this.#bytes <= this.#bytesMax && addedMs - oldest.addedMs <= ageMaxMs) break;

      this.#results.delete(oldestIndex);
      this.#bytes -= oldest.sizeBytes;
      this.#oldest = undefined;
    }
  }

  /**
   * Returns the result of the entry at `index`, or undefined if it is no longer available. The caller may replace its
   * header.
   */
  get(index: number): Outcome | undefined {
    const result = this.#results.get(index);
    if (result === undefined || result.readRevision < this.#store.compactRevision) return undefined;
    return {
      error: result.error,
      response: result.error === undefined ? { ...(result.response as Response) } : undefined,
    };
  }
}

/** Copies one response and measures it. It stops copying at the size limit. */
class Copier {
  sizeBytes: number = overheadBytes.result;
  readRevision = Number.POSITIVE_INFINITY;
  readonly #bytesMax: number;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get isTooLarge(): boolean {
    return this.sizeBytes > this.#bytesMax;
  }

  response(response: Response): Response {
    if ("prevKvs" in response) return { ...response, prevKvs: this.#list(response.prevKvs) };
    if ("prevKv" in response) return { ...response, prevKv: response.prevKv && this.#bytes(response.prevKv) };
    if (!("responses" in response)) return { ...response };

    const copy = { ...response, responses: this.#list(response.responses) };
    if (response.deferred !== undefined) copy.deferred = this.#parts(response.deferred, response.header!.revision);
    return copy;
  }

  /** Copies the parts of a transaction, and binds its unread ranges to the revision at which the transaction ended. */
  #parts({ succeeded, parts }: TxnParts, endRevision: number): TxnParts {
    const copies = parts.map((part) => {
      if (part instanceof Uint8Array) return this.#bytes(part);
      if ("parts" in part) return this.#parts(part, endRevision);

      const revision = part.request.revision > 0 ? part.request.revision : endRevision;
      this.readRevision = Math.min(this.readRevision, revision);
      this.sizeBytes += overheadBytes.result;

      const key = this.#bytes(part.request.key);
      const rangeEnd = this.#bytes(part.request.rangeEnd);
      return { ...part, request: RangeRequest.create({ ...part.request, key, rangeEnd, revision }) };
    });
    return { succeeded, parts: copies };
  }

  #list(list: readonly Uint8Array[]): Uint8Array[] {
    const copies: Uint8Array[] = [];
    for (let at = 0; at < list.length && !this.isTooLarge; at++) copies.push(this.#bytes(list[at]!));
    return copies;
  }

  #bytes(bytes: Uint8Array): Uint8Array {
    this.sizeBytes += overheadBytes.array + bytes.length;
    return this.isTooLarge ? bytes : new Uint8Array(bytes);
  }
}
