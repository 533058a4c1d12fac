/**
 * The admission point, which every client request on every API passes before it is executed. `api/v3/admitted-call.ts`
 * routes the gRPC and JSON calls here, and `api/v2/http-admission.ts` routes the other HTTP requests. Features add
 * checks, which may delay or refuse a request, and observers, which see its result.
 */

import type { RequestKind } from "@etcd-ts/proto";
import type { HttpRequest, HttpResponse } from "../../ports/index.ts";

/** The sender of a request. A field that does not apply is empty. */
export interface Client {
  /** The authenticated user. It is never an unverified name. */
  readonly user: string;
  /** The common name of the verified client certificate. */
  readonly commonName: string;
  /** The IP address, without port or brackets; `local` for a Unix socket or an in-process client. */
  readonly address: string;
  /** The name that the host program gave an in-process client. It is unverified, and only for the audit log. */
  readonly actor?: string;
}

/** A request that is about to be served. Checks and observers get the same object, so they can use it as a map key. */
export interface ClientRequest {
  /** The API that received the request. `http` stands for the v2 and 0.x APIs and the operational endpoints. */
  readonly api: "grpc" | "json" | "http";
  /** The path of a v3 method (`/etcdserverpb.KV/Put`), or an HTTP method and route (`PUT /v2/keys`). */
  readonly method: string;
  readonly kind: RequestKind;
  readonly client: Client;
  /** Whether the server makes this call itself, as a step of a Lock or Election call that was already admitted. */
  readonly isNested: boolean;
  /** If `isNested`, the method path of the enclosing Lock or Election call. */
  readonly outerMethod?: string | undefined;
  /** The encoded request of a unary v3 call, or of a streamed read once it has arrived. */
  readonly message: Uint8Array | undefined;
  /** The HTTP request, if `api` is `http`. */
  readonly http: HttpRequest | undefined;
}

/** Why a request is not served. The HTTP APIs derive their status from the gRPC code. */
export interface Refusal {
  readonly code: number;
  readonly message: string;
  /** How long the client should wait before it retries. Set it only if a retry can succeed. */
  readonly retryAfterMs?: number;
}

/** The result of an `AdmissionCheck` that makes a request wait before it is served. */
export interface Delay {
  /**
   * Starts the wait. Calls `done` once, possibly synchronously: without an argument if the request may proceed, or else
   * with its refusal, ahead of the deadline. Returns a function that abandons the wait; that function returns false if
   * the wait had already ended.
   */
  start(deadlineMs: number | undefined, done: (refusal?: Refusal) => void): () => boolean;
}

/** The status and the response with which a request ended. */
export interface RequestResult {
  /** The gRPC status code. For `http` it is 0 unless a check refused the request; see `http.status`. */
  readonly code: number;
  /** The error message; empty on success. */
  readonly message: string;
  /** The size of the response, or of all messages of a v3 stream. */
  readonly responseBytes: number;
  /**
   * The encoded response of a unary v3 call, unless it was written directly to the connection, as read responses are.
   */
  readonly response?: Uint8Array | undefined;
  readonly http?: HttpResponse;
}

/**
 * Returns a refusal, a delay, or undefined to let the request pass. It runs after authentication, and must not throw.
 */
export type AdmissionCheck = (request: ClientRequest) => Refusal | Delay | undefined;

/**
 * Called at most once per request, just before the response is sent, also for requests that were denied or refused. A
 * write is reported with its real result even if the client has gone. A read that its client abandoned may not be
 * reported. A v3 stream is reported when it ends, and an HTTP stream when it starts.
 */
export type RequestObserver = (request: ClientRequest, result: RequestResult) => void;

/**
 * An observer that may delay the response of a unary or HTTP request by returning a promise, which must not reject. If
 * that resolves to a refusal, the client gets the refusal in place of a successful response.
 */
export type RequestRecorder = (
  request: ClientRequest,
  result: RequestResult,
) => Promise<Refusal | undefined> | undefined;

/**
 * Called with the size of a long response to a write, which is known only after the write was reported to the
 * observers.
 */
export type LateBytesObserver = (request: ClientRequest, responseBytes: number) => void;

/** The creation of one watch within a v3 stream. */
export interface WatchCreation {
  readonly api: "grpc" | "json";
  client(): Client;
  readonly keys: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array };
  /** The reason why the watch was denied; undefined if it was allowed. */
  readonly denial: string | undefined;
}

/** The admission checks and request observers of one member. */
export class Admission {
  readonly #checks: AdmissionCheck[] = [];
  readonly #observers: RequestObserver[] = [];
  readonly #watchObservers: ((creation: WatchCreation) => void)[] = [];
  readonly #lateBytesObservers: LateBytesObserver[] = [];
  #recorder: RequestRecorder | undefined;

  /** Adds a check. Checks run in the order in which they were added, until one refuses. */
  addCheck(check: AdmissionCheck): void {
    this.#checks.push(check);
  }

  addObserver(observer: RequestObserver): void {
    this.#observers.push(observer);
  }

  /** Sets the only `RequestRecorder`, which runs after the observers. */
  setRecorder(recorder: RequestRecorder): void {
    this.#recorder = recorder;
  }

  addLateBytesObserver(observer: LateBytesObserver): void {
    this.#lateBytesObservers.push(observer);
  }

  /** Reports the size of a response whose request has already been finished. */
  reportLateBytes(request: ClientRequest, responseBytes: number): void {
    for (const observer of this.#lateBytesObservers) observer(request, responseBytes);
  }

  addWatchObserver(observer: (creation: WatchCreation) => void): void {
    this.#watchObservers.push(observer);
  }

  /** Reports the creation of a watch, or its denial. */
  watchCreated(creation: WatchCreation): void {
    for (const observer of this.#watchObservers) observer(creation);
  }

  /**
   * Runs the checks in order, and returns the first refusal or delay. If a check delays the request, the remaining
   * checks run when the wait is over.
   */
  admit(request: ClientRequest): Refusal | Delay | undefined {
    return this.#admitFrom(0, request);
  }

  #admitFrom(first: number, request: ClientRequest): Refusal | Delay | undefined {
    for (let i = first; i < this.#checks.length; i++) {
      const verdict = this.#checks[i]!(request);
      if (verdict === undefined) continue;
      return isDelay(verdict) ? chained(verdict, () => this.#admitFrom(i + 1, request)) : verdict;
    }
    return undefined;
  }

  /**
   * Reports the result of a request to the observers and the recorder. Returns the recorder's promise, if the response
   * must wait.
   */
  finish(request: ClientRequest, result: RequestResult): ReturnType<RequestRecorder> {
    for (let i = 0; i < this.#observers.length; i++) this.#observers[i]!(request, result);
    return this.#recorder?.(request, result);
  }
}

/** Returns whether a check has delayed the request, rather than refused it. */
export function isDelay(verdict: Refusal | Delay): verdict is Delay {
  return "start" in verdict;
}

/** Returns a delay that waits for `first`, and then follows the verdict of `next`. */
function chained(first: Delay, next: () => Refusal | Delay | undefined): Delay {
  return {
    start(deadlineMs, done) {
      let abandonNext: (() => boolean) | undefined;
      const abandonFirst = first.start(deadlineMs, (refusal) => {
        const verdict = refusal ?? next();
        if (verdict !== undefined && isDelay(verdict)) abandonNext = verdict.start(deadlineMs, done);
        else done(verdict);
      });
      return () => (abandonNext ?? abandonFirst)();
    },
  };
}

/** Returns the size of a request: its v3 message, or its HTTP path, query and body. */
export function requestBytesOf({ message, http }: ClientRequest): number {
  return http === undefined ? (message?.length ?? 0) : http.path.length + http.query.length + http.body.length;
}

/**
 * Returns `Client.address` for the `address:port` of a connection. An IPv4-mapped IPv6 address becomes the IPv4
 * address.
 */
export function clientAddressOf(remote: string): string {
  const host = /^\[?(?:::ffff:(?=\d+\.))?([\d.]+|[\da-f]*:[\da-f:.]*(?:%[^\]]+)?)\]?:\d+$/i.exec(remote)?.[1];
  return host ?? "local";
}
