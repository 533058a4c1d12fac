/**
 * This member's knowledge of the requests with an ID in the log (ADR 0037). A leader uses it to append each request at
 * most once, and every member uses it to give a further attempt the result of the first. Nothing here is replicated or
 * stored.
 *
 * Invariant: `covers` is true for a position only if the window has every request with an ID that was applied after
 * that position.
 */
import { etcdError } from "@etcd-ts/proto";
import type { Clock } from "../../ports/index.ts";
import type { AppliedRequest, Outcome } from "../../state/apply/index.ts";
import { type MvccStore, revisionHeader } from "../../state/mvcc/index.ts";
import { type ClientRequestId, digestOf, keyOf, type LogPosition, nameBytes, positionOf } from "./client-request-id.ts";
import { RequestWindow, recordBytes } from "./request-window.ts";
import { ResultCache } from "./result-cache.ts";

/** Bounds on the memory for requests with an ID. */
export interface RequestIdLimits {
  /** The number of recent requests whose IDs are known. */
  readonly windowCount: number;
  /** The total size of the cached results. */
  readonly resultBytes: number;
}

/** Returns the bounds within a memory budget, which may be infinite. */
export function requestIdLimits(budgetBytes: number): RequestIdLimits {
  return {
    windowCount: Math.min(2 ** 18, Math.ceil(budgetBytes / 2 / recordBytes)),
    resultBytes: Math.min(32 * 1024 * 1024, budgetBytes / 2),
  };
}

/** The error with which a request with an ID was applied. Unlike other errors, it is the result of every attempt. */
export class FinalError extends Error {
  override readonly name = "FinalError";

  constructor(cause: Error) {
    super(cause.message, { cause });
  }
}

/** The header fields of a log entry that identify a request with an ID. */
export interface HeaderWithId {
  readonly name: ClientRequestId;
  readonly username: string;
}

/** The fields of a response that decide what its record stores. */
interface KeptResponse {
  readonly header: { readonly revision: number };
  readonly prevKv?: Uint8Array;
  readonly succeeded?: boolean;
}

type Store = Pick<MvccStore, "appliedIndex" | "currentRevision" | "compactRevision">;
type Options = RequestIdLimits & { readonly seed: number; readonly clock: Pick<Clock, "nowMs"> };

/** Remembers the recent requests with an ID and their results. */
export class RequestIdHistory {
  readonly #store: Store;
  readonly #options: Options;
  readonly #results: ResultCache;
  /** Created with the first record, so that a cluster without requests with an ID needs no memory for them. */
  #window: RequestWindow | undefined;
  /** The index after which this process has seen every entry. */
  #startIndex = Number.POSITIVE_INFINITY;
  /**
   * A revision that the store has had under this log. A restore starts a new log with other indexes, from a store that
   * may contain the effect of a request. That request's position then has a lower revision than this.
   */
  #baseRevision = Number.POSITIVE_INFINITY;
  /** The IDs that this member has appended as the leader of `#appendedTerm`, and has not applied yet. */
  readonly #appended = new Set<string>();
  #appendedTerm = 0;

  constructor(store: Store, options: Options) {
    this.#store = store;
    this.#options = options;
    this.#results = new ResultCache(store, options.resultBytes, options.clock);
  }

  /** The position to give to clients. Every entry up to it is committed. */
  get position(): LogPosition {
    return { index: this.#store.appliedIndex, revision: this.#store.currentRevision };
  }

  /**
   * Records that the log continues after `index`, at startup or after a snapshot. The entries up to it may not have
   * been seen.
   */
  startAt(index: number): void {
    this.#startIndex = index;
    this.#baseRevision = this.#store.currentRevision;
  }

  /**
   * Records a request with an ID of the log. `applied` is undefined if the store already contained its effect at
   * startup.
   */
  record(index: number, { name, username }: HeaderWithId, applied: AppliedRequest | undefined): void {
    if (name.length < nameBytes) return;
    if (this.#appended.size > 0) this.#appended.delete(keyOf(name));

    // A leader has accepted this position, so its revision belongs to this log. That extends the coverage to before a
    // restart.
    if (applied === undefined) this.#baseRevision = Math.min(this.#baseRevision, positionOf(name).revision);

    const { windowCount: capacity, seed } = this.#options;
    this.#window ??= new RequestWindow({ capacity, seed });
    this.#window.add(name, { index, username, revision: applied === undefined ? 0 : this.#keep(index, applied) });
  }

  /**
   * Returns whether the leader of `term` may append this request, and if so reserves its ID until it is applied or
   * released. The leader must have applied every entry of earlier terms. `commit` is its commit index.
   */
  reserve(name: ClientRequestId, { term, commit }: { readonly term: number; readonly commit: number }): boolean {
    if (term !== this.#appendedTerm) this.#appended.clear();
    this.#appendedTerm = term;
    if (name.length < nameBytes) return false;

    // A position beyond the commit index is from a history that was lost. An entry before it would escape a later
    // leader's check.
    const position = positionOf(name);
    if (position.index > commit || !this.#covers(position)) return false;

    const key = keyOf(name);
    if (this.has(name) || this.#appended.has(key)) return false;
    this.#appended.add(key);
    return true;
  }

  /** Releases the reservation of a request that was not appended after all. */
  release(name: ClientRequestId): void {
    this.#appended.delete(keyOf(name));
  }

  /** Returns whether a request with this ID is known to be applied. */
  has(name: ClientRequestId): boolean {
    return this.#window?.find(name) !== undefined;
  }

  /** Returns the outcome for an attempt whose ID is known to be applied, and otherwise undefined. */
  outcomeOf({ name, username }: HeaderWithId): Outcome | undefined {
    const record = this.#window?.find(name);
    if (record === undefined) return undefined;
    if (record.username !== username || record.digest !== digestOf(name)) return failed(etcdError("requestIdReused"));

    const { index, revision } = record;
    if (revision < 0) return { error: undefined, response: { header: revisionHeader(-revision) } };

    const result = this.#results.get(index);
    if (result !== undefined) return result.error === undefined ? result : failed(new FinalError(result.error));
    return failed(etcdError("requestResultLost", revision === 0 ? {} : { detail: `applied at revision ${revision}` }));
  }

  #covers({ index, revision }: LogPosition): boolean {
    const firstIndex = Math.max(this.#startIndex, this.#window?.evictedIndex ?? 0);
    return index >= firstIndex && revision >= this.#baseRevision;
  }

  /**
   * Caches a result, and returns the revision for its record. Most puts respond with only a revision. That is returned
   * negated, and needs no place in the cache. A transaction whose comparison failed gets 0, so that it is never
   * reported as applied.
   */
  #keep(index: number, { outcome, kind }: AppliedRequest): number {
    const response = outcome.response as KeptResponse | undefined;
    const revision = response?.header.revision ?? 0;
    if (kind === "put" && response !== undefined && response.prevKv === undefined) return -revision;

    this.#results.add(index, outcome);
    return response?.succeeded === false ? 0 : revision;
  }
}

function failed(error: Error): Outcome {
  return { error, response: undefined };
}
