/**
 * A watch that survives a lost connection or an expired token. It resumes from the revision after the last event, so
 * that no event is missed or repeated. It ends on a permanent error, such as a compacted revision, or when its signal
 * aborts.
 */
import { type EtcdClient, EtcdError, type MessageStream, services } from "@etcd-ts/client";
import {
  WatchCreateRequest as CreateType,
  grpcCodes,
  type WatchCreateRequest,
  WatchProgressRequest,
  type WatchRequest,
  type WatchResponse,
  wireErrors,
} from "@etcd-ts/proto";
import type { Shell } from "../ports/index.ts";
import { Backoff } from "./backoff.ts";

/** Watch cancel reasons that a new token may fix. etcd 3.4 reports a stale token as a denied permission. */
const authRefusals = [
  wireErrors.invalidAuthToken,
  wireErrors.authOldRevision,
  wireErrors.userEmpty,
  wireErrors.permissionDenied,
];

/**
 * The options of a `ResumedWatch`. `onCut` is called when the stream fails with Unavailable, before the watch is
 * resumed.
 */
export interface WatchOptions {
  readonly request: Partial<WatchCreateRequest>;
  readonly shell: Shell;
  readonly signal?: AbortSignal;
  readonly onCut?: (error: EtcdError) => void;
}

/** Watches one key range, and reopens the watch stream after a transient failure. */
export class ResumedWatch implements AsyncIterable<WatchResponse> {
  readonly #client: EtcdClient;
  readonly #options: WatchOptions;
  #stream: MessageStream<WatchRequest, WatchResponse> | undefined;
  #nextRevision: number;

  constructor(client: EtcdClient, options: WatchOptions) {
    this.#client = client;
    this.#options = options;
    this.#nextRevision = options.request.startRevision ?? 0;
  }

  /** Requests a progress notification, which arrives among the other responses. */
  requestProgress(): void {
    void this.#stream?.send({ progressRequest: WatchProgressRequest.create() });
  }

  /**
   * Yields the responses, except those that confirm a creation and cancellations that are retried. The last may be a
   * cancellation.
   */
  async *[Symbol.asyncIterator](): AsyncGenerator<WatchResponse, void, void> {
    const { signal, shell, onCut } = this.#options;
    const isOver = (): boolean => signal?.aborted === true;
    const backoff = new Backoff(this.#client, { shell, signal });
    while (!isOver()) {
      try {
        for await (const response of this.#open()) {
          if (response.canceled) {
            if (await this.#mayRetry(response, backoff)) break;
            return yield response;
          }
          if (!response.created) backoff.reset();
          this.#note(response);
          if (!response.created) yield response;
        }
        await backoff.wait();
      } catch (error) {
        if (!isOver() && error instanceof EtcdError && error.grpc === grpcCodes.unavailable) onCut?.(error);
        await backoff.recover(error);
      }
    }
  }

  /** Logs in again if an authentication error canceled the watch. Returns whether the watch should be retried. */
  async #mayRetry({ cancelReason }: WatchResponse, backoff: Backoff): Promise<boolean> {
    if (!authRefusals.some(({ text }) => cancelReason.endsWith(text))) return false;
    return (await backoff.logInAgain(CreateType.create(this.#options.request))) === undefined;
  }

  #open(): MessageStream<WatchRequest, WatchResponse> {
    const { request, signal } = this.#options;
    this.#stream = this.#client.stream(services.Watch.Watch, { requireLeader: true, signal });
    void this.#stream.send({ createRequest: CreateType.create({ ...request, startRevision: this.#nextRevision }) });
    return this.#stream;
  }

  /**
   * Advances `#nextRevision` past the last revision that a response covers. This is safe because the events of one
   * revision are never split across responses.
   */
  #note({ header, events, created }: WatchResponse): void {
    const last = events.at(-1)?.kv?.modRevision;
    const isCaughtUp = events.length === 0 && (!created || this.#nextRevision === 0);
    const told = last ?? (isCaughtUp ? (header?.revision ?? 0) : 0);
    this.#nextRevision = Math.max(this.#nextRevision, told === 0 ? 0 : told + 1);
  }
}
