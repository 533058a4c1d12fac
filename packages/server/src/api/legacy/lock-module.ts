/**
 * `/mod/v2/lock`: a lock is a directory of in-order keys, one per contender, and the first key holds the lock. A waiter
 * keeps its key alive, and removes a key that it created on timeout or disconnect. These are ordinary keys below
 * `_etcd/mod/lock`, so a lock outlives the member that granted it. Source: the chapters Lock and Leader Module of the
 * API document.
 */
import { Request, type V2ErrorCode, v2Errors } from "@etcd-ts/proto";
import type { ClientSignal, Clock, HttpAnswer, HttpRequest, HttpResponse, Timer } from "../../ports/index.ts";
import {
  cleanPath,
  type NodeView,
  namespaces,
  nanosOf,
  type V2Failure,
  type V2Result,
  v2Methods,
} from "../../state/v2/index.ts";
import { closeOnAbort, expirationAfter, failureBody, plainError } from "../http/index.ts";
import { propose, type V2AuthGuard, type V2Member } from "../v2/index.ts";
import { guessedType } from "./legacy-dialect.ts";
import { textResponse } from "./legacy-responses.ts";
import { anyFormValues } from "./multipart-form.ts";

/** The directory that holds the keys of all locks, as a v2 client names it (without the namespace). */
export const lockKeys = "/_etcd/mod/lock";
const prefix = `${namespaces.keys}${lockKeys}`;
/** The release whose in-order key numbering the module uses. */
const dialect = "0.3";

/** The parameters of a request to acquire a lock. */
export interface AcquireFields {
  readonly value: string;
  readonly ttl: string;
  /** Number of seconds to wait for the lock. "0" means not to wait, and an empty string means to wait indefinitely. */
  readonly timeout: string;
  /** The request, with the client's credentials and the signal that it has gone. */
  readonly request: HttpRequest;
}

/** The key with which a client holds or waits for a lock. */
interface Place {
  readonly path: string;
  readonly value: string;
  readonly ttl: bigint;
}

/** The member and its auth guard, and the wording of errors. */
export interface LockModuleParts {
  readonly member: V2Member;
  readonly clock: Clock;
  readonly guard: V2AuthGuard;
  /** Whether a missing lock gives 404 with error 100, as documented, instead of the 500 of etcd 0.3.0. */
  readonly followsDocument: boolean;
}

/** Takes, shows, renews and releases locks for clients of `/mod/v2/lock`. */
export class LockModule {
  readonly #member: V2Member;
  readonly #clock: Clock;
  readonly #guard: V2AuthGuard;
  readonly #followsDocument: boolean;
  /** One `AbortController` for each client that is waiting for a lock. `dismissWaiters` aborts them. */
  readonly #waiters = new Set<AbortController>();

  constructor({ member, clock, guard, followsDocument }: LockModuleParts) {
    this.#followsDocument = followsDocument;
    this.#member = member;
    this.#clock = clock;
    this.#guard = guard;
  }

  /** Handles a request to the lock module. `key` is the decoded path after `/mod/v2/lock`. */
  serve(request: HttpRequest, key: string): HttpAnswer | undefined {
    const values = anyFormValues(request);
    const field = (name: string): string => values.get(name) ?? "";
    switch (request.method) {
      case "GET":
        return this.show(key, field("field") || "value");
      case "POST":
        return this.acquire(key, {
          value: field("value"),
          ttl: field("ttl"),
          timeout: field("timeout"),
          request,
        });
      case "PUT":
        return this.renew(key, { index: field("index"), value: field("value"), ttl: field("ttl") });
      case "DELETE":
        return this.release(key, { index: field("index"), value: field("value") });
      default:
        return undefined;
    }
  }

  /**
   * Fails all waiting acquire requests with 401. Otherwise they would keep renewing their keys without being
   * authenticated.
   */
  dismissWaiters(): void {
    for (const waiter of this.#waiters) waiter.abort();
  }

  /**
   * Responds with the lock holder's value or index, as `field` selects. The body is empty if the lock's queue is empty.
   */
  show(key: string, field: string): HttpResponse {
    const places = this.#places(lockPath(key));
    if ("code" in places) return this.#failure(places, "Get");
    const holder = places[0];
    if (holder === undefined) return textResponse("");
    if (field === "index") return textResponse(String(indexOf(holder)));
    return field === "value" ? textResponse(holder.value ?? "") : moduleError(209, "Get");
  }

  /**
   * Acquires a lock, waiting for earlier contenders. If the queue already has a key with the request's value, the
   * request reuses that key and its position.
   */
  async acquire(key: string, fields: AcquireFields): Promise<HttpResponse> {
    const timeout = fields.timeout === "" ? undefined : parseInteger(fields.timeout);
    if (fields.timeout !== "" && timeout === undefined) return moduleError(205, "Acquire");
    const ttl = parseInteger(fields.ttl);
    if (ttl === undefined) return moduleError(202, "Acquire");

    const directory = lockPath(key);
    const places = fields.value === "" ? [] : this.#places(directory);
    const known = "code" in places ? undefined : places.find((one) => one.value === fields.value);
    const value = fields.value === "" ? "-" : fields.value;
    const path = known?.key ?? (await this.#join(directory, { value, ttl }));
    if (typeof path !== "string") return failureText(path);

    const place = { path, value, ttl };
    const { request } = fields;
    let failure = await this.#wait(directory, { place, timeout, signal: request.signal });

    // The user may have lost the permission while the request waited.
    const isAllowed = this.#guard.allows(request, { path: `${lockKeys}${key}`, recursive: false, writes: true });
    if (isAllowed !== true && !(await isAllowed)) failure ??= moduleError(110, "Insufficient credentials");
    if (failure !== undefined) {
      if (known === undefined) await this.#leave(path);
      return failure;
    }

    if (known === undefined || this.#before(directory, path) === "none") {
      const extended = await this.#extend(place);
      if (extended.failure !== undefined) return failureText(extended.failure);
    }

    return textResponse(String(indexOf({ key: path })));
  }

  /** Extends the TTL of the key with which a client holds or waits for a lock. */
  async renew(key: string, fields: { index: string; value: string; ttl: string }): Promise<HttpResponse> {
    const ttl = parseInteger(fields.ttl);
    if (ttl === undefined) return moduleError(202, "Renew");
    if (fields.index === "" && fields.value === "") return moduleError(207, "Renew");
    const place = this.#place(lockPath(key), { ...fields, cause: "Renew" });
    if ("status" in place) return place;
    const { failure } = await this.#extend({ path: place.path, value: fields.value || place.value, ttl });
    return failure === undefined ? textResponse("") : this.#failure(failure, "Renew");
  }

  /** Releases a lock, or a position in its queue. */
  async release(key: string, fields: { index: string; value: string }): Promise<HttpResponse> {
    if (fields.index === "" && fields.value === "") return moduleError(207, "Release");
    if (fields.index !== "" && fields.value !== "") return moduleError(208, "Release");

    const directory = lockPath(key);
    const place =
      fields.index === ""
        ? this.#place(directory, { ...fields, cause: "Release" })
        : this.#placeAt(directory, fields.index, "Release");
    if ("status" in place) return place;

    const { failure } = await this.#leave(place.path);
    return failure === undefined ? textResponse("") : this.#failure(failure, "Release");
  }

  /**
   * Returns the path and value of the queue entry with the given `index` or, if that is empty, the given `value`.
   * Returns an error response if the lookup fails.
   */
  #place(
    directory: string,
    { index, value, cause }: { index: string; value: string; cause: string },
  ): { path: string; value: string } | HttpResponse {
    if (index !== "") {
      const place = this.#placeAt(directory, index, cause);
      if ("status" in place || value !== "") return "status" in place ? place : { ...place, value };
      const { event, failure } = this.#read(place.path);
      return failure === undefined ? { ...place, value: event?.node.value ?? "" } : this.#failure(failure, cause);
    }

    const places = this.#places(directory);
    if ("code" in places) return this.#failure(places, cause);

    const found = places.find((one) => one.value === value);
    return found === undefined ? moduleError(100, cause) : { path: found.key, value };
  }

  /**
   * Returns the key path for an index. Only digits are accepted, because other text could escape the authorized
   * directory.
   */
  #placeAt(directory: string, index: string, cause: string): { path: string } | HttpResponse {
    const path = `${directory}/${index}`;
    if (/^\d{1,20}$/.test(index)) return { path };
    return this.#failure({ code: 100, cause: path, index: this.#member.index() }, cause);
  }

  #failure(failure: V2Failure, cause: string): HttpResponse {
    return this.#followsDocument && failure.code === 100 ? moduleError(100, cause) : failureText(failure);
  }

  /** Returns the keys of the lock's holder and waiters in queue order, with the holder first. */
  #places(directory: string): readonly NodeView[] | V2Failure {
    const { event, failure } = this.#read(directory);
    if (failure !== undefined) return failure;
    return (event?.node.nodes ?? []).toSorted((left, right) => indexOf(left) - indexOf(right));
  }

  #read(path: string): V2Result {
    return this.#member.read({ path, recursive: true, sorted: true, nowMs: this.#member.nowMs() });
  }

  async #join(directory: string, { value, ttl }: { value: string; ttl: bigint }): Promise<string | V2Failure> {
    if (ttl < 0n) return { code: 202, cause: "Create", index: this.#member.index() };
    const request = { method: v2Methods.post, path: directory, val: value, dialect, ...this.#times(ttl) };
    const { event, failure } = await propose(Request.create(request), this.#member);
    return event?.node.key ?? failure ?? { code: 300, cause: "", index: this.#member.index() };
  }

  #extend({ path, value, ttl }: Place): Promise<V2Result> {
    const request = { method: v2Methods.put, path, val: value, prevExist: true, dialect, ...this.#times(ttl) };
    return propose(Request.create(request), this.#member);
  }

  #leave(path: string): Promise<V2Result> {
    const time = nanosOf(this.#member.nowMs());
    return propose(Request.create({ method: v2Methods.delete, path, time }), this.#member);
  }

  /**
   * Returns the `time` and `expiration` fields of a request. A TTL of 0 means no expiry, as the module's original
   * client assumed.
   */
  #times(ttl: bigint): { time: bigint; expiration: bigint } {
    const nowMs = this.#member.nowMs();
    return { time: nanosOf(nowMs), expiration: ttl <= 0n ? 0n : expirationAfter(ttl, nowMs) };
  }

  /** Waits until `place` is first in the queue. Resolves with an error response if that cannot happen. */
  async #wait(
    directory: string,
    { place, timeout, signal }: { place: Place; timeout: bigint | undefined; signal: ClientSignal },
  ): Promise<HttpResponse | undefined> {
    const deadline = timeout === undefined ? undefined : this.#clock.nowMs() + Number(timeout) * 1000;
    const keepAlive = this.#keepAlive(place);
    const dismissal = new AbortController();
    this.#waiters.add(dismissal);

    try {
      for (let hasWaited = false; ; hasWaited = true) {
        if (dismissal.signal.aborted) return moduleError(110, "Insufficient credentials");
        if (keepAlive.broken.aborted) return plainError(500, "lock renewal failed");
        const before = this.#before(directory, place.path);
        if (before === undefined) return plainError(500, "lock watch lookup error: the waiter's key no longer exists");
        if (before === "none" && !hasWaited) return undefined;

        // A client that has half-closed gets a lock that is free, but does not wait for one.
        if (signal.aborted) return plainError(500, "user interrupted");
        if (before === "none") return undefined;
        if (deadline !== undefined && this.#clock.nowMs() >= deadline) return plainError(500, "lock acquire timeout");
        await this.#changeAt(before, { signals: [signal, keepAlive.broken, dismissal.signal], deadline });
      }
    } finally {
      keepAlive.stop();
      this.#waiters.delete(dismissal);
    }
  }

  /**
   * Returns the path of the queue entry just before `path`, "none" if `path` is first, and undefined if `path` no
   * longer exists.
   */
  #before(directory: string, path: string): string | "none" | undefined {
    const places = this.#places(directory);
    const at = "code" in places ? -1 : places.findIndex(({ key }) => key === path);
    if (at < 0 || "code" in places) return undefined;
    return at === 0 ? "none" : places[at - 1]!.key;
  }

  async #changeAt(
    path: string,
    { signals, deadline }: { signals: readonly ClientSignal[]; deadline: number | undefined },
  ): Promise<void> {
    const watcher = this.#member.watch({ path, recursive: false, stream: false, sinceIndex: 0, rules: "0.4" });
    if ("code" in watcher) return;

    const closes = signals.map((signal) => closeOnAbort(watcher, signal));
    const timer =
      deadline === undefined
        ? undefined
        : this.#clock.setTimer(Math.max(deadline - this.#clock.nowMs(), 0), () => watcher.close());
    await watcher.next();
    timer?.cancel();
    for (const close of closes) close();
  }

  /**
   * Renews a queue entry at intervals of half its TTL, so that it does not expire while its client waits for the lock.
   */
  #keepAlive(place: Place): KeepAlive {
    const broken = new AbortController();
    if (place.ttl <= 0n) return { broken: broken.signal, stop() {} };

    const delayMs = Math.min(Math.max(Number(place.ttl) * 500, leastRenewalMs), longestRenewalMs);
    let isRunning = true;
    const renewLater = (): Timer =>
      this.#clock.setTimer(delayMs, () => {
        void this.#extend(place).then(
          () => {
            if (isRunning) timer = renewLater();
          },
          () => broken.abort(),
        );
      });

    let timer = renewLater();
    return {
      broken: broken.signal,
      stop() {
        isRunning = false;
        timer.cancel();
      },
    };
  }
}

/** A periodic renewal that runs until it is stopped. */
interface KeepAlive {
  /** Aborted when a renewal fails unexpectedly. */
  readonly broken: AbortSignal;
  stop(): void;
}

const leastRenewalMs = 250;
/** Maximum interval between renewals, because timer delays are limited to 31 bits of milliseconds. */
const longestRenewalMs = 2_000_000_000;

/** Returns an error that originates in the lock module itself. */
export function moduleError(code: V2ErrorCode, cause: string): HttpResponse {
  const { message, http } = v2Errors[code];
  const headers = { "Content-Type": guessedType, "X-Content-Type-Options": "nosniff", "X-Etcd-Index": "0" };
  return { status: http, headers, body: failureBody({ code, cause, index: 0 }, message) };
}

/** Returns a plain-text 500 response for a failure of the v2 tree, worded as by the original lock module. */
function failureText({ code, cause, index }: V2Failure): HttpResponse {
  const shown = cause.startsWith(namespaces.keys) ? cause.slice(namespaces.keys.length) : cause;
  return plainError(500, `${code}: ${v2Errors[code].message} (${shown}) [${index}]`);
}

function lockPath(key: string): string {
  return cleanPath(`${prefix}${key}`);
}

function indexOf({ key }: Pick<NodeView, "key">): number {
  const number = Number(key.slice(key.lastIndexOf("/") + 1));
  return Number.isSafeInteger(number) ? number : 0;
}

function parseInteger(text: string): bigint | undefined {
  return /^[+-]?\d{1,18}$/.test(text) ? BigInt(text.replace(/^\+/, "")) : undefined;
}
