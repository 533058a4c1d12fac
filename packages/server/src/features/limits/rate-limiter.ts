/**
 * Enforces the replicated rate limits on this member's requests; members do not share budgets. Every named limit that
 * matches a client applies, with one budget for all clients that it matches. A client that matches no named limit gets
 * its own budget from the default limit, unless it has the root role. A request that exceeds a budget waits in the
 * `WaitQueue`.
 *
 * Only reads, writes and watches are limited, so keep-alives, health checks, logins and administration always work.
 * Health probes and releases, such as deletes and unlocks, bypass the limit too (`exempt-requests.ts`). To prevent
 * abuse of this exemption, probes, and releases that release nothing, are charged to a fixed allowance. While the
 * allowance is used up, they are limited like ordinary requests.
 */
import { grpcCodes, isQuorumProbe, type quotapb, services, TxnRequest } from "@etcd-ts/proto";
import {
  type Client,
  type ClientRequest,
  type Delay,
  type Refusal,
  type RequestResult,
  requestBytesOf,
} from "../../member/index.ts";
import type { Clock, Counter, Metrics } from "../../ports/index.ts";
import { defaultLimitName, isBareName, type QuotaStore } from "../../state/quota/index.ts";
import { namesOf } from "./client-names.ts";
import { type Exemption, exemptionOf, releasedNothing } from "./exempt-requests.ts";
import { OpenWatches } from "./open-watches.ts";
import type { Obstacle, WaitQueue } from "./wait-queue.ts";

/** Dependencies of `RateLimiter`, including the configured rate limits. */
export interface RateLimiterParts {
  readonly rules: Pick<QuotaStore, "rateLimits" | "changeCount">;
  readonly clock: Clock;
  readonly metrics: Metrics;
  readonly queue: WaitQueue;
  isRoot(user: string): boolean;
  /**
   * Returns the number of bytes that a successful write stored beyond the size of its request, such as values kept by
   * `ignore_value`.
   */
  rewrittenBytesOf(request: ClientRequest): number;
}

const rates = { writes: "writes", reads: "reads", readBytes: "read bytes", writeBytes: "written bytes" } as const;
type Rate = keyof typeof rates;

/**
 * The maximum number of cached budgets. Beyond it the older half is dropped, and their clients start again with full
 * budgets.
 */
const budgetsMax = 50_000;
/**
 * The minimum size at which the response to a write is charged as read bytes. A transaction that writes can also read.
 */
const writeResponseBytesMin = 1024;
/** The retry delay suggested after a rejected watch. It is fixed, because the time until a watch closes is unknown. */
const watchRetryMs = 1_000;
/**
 * Number of health probes per second that bypass a rate limit. Deletes and unlocks that release nothing have a separate
 * allowance of the same size.
 */
const exemptPerSecond = 50;
/** Number of response bytes for which an exempt request is charged one extra token of its allowance. */
const exemptResponseBytes = 1024;

/**
 * The token buckets of one rate limit. They refill at the limit's rates, and hold at most one second's worth of tokens.
 */
class Budget {
  readonly limit: quotapb.RateLimit;
  writes: number;
  reads: number;
  /**
   * The remaining tokens for read bytes. It goes negative after a large response, because the size is known only after
   * the request is admitted.
   */
  readBytes: number;
  /**
   * The remaining tokens for written bytes. It goes negative after a large write, so that a single write larger than
   * the rate can be admitted.
   */
  writeBytes: number;
  /** The size of the latest response, as an estimate for the next. */
  responseBytes = 0;
  readonly allowance: Record<Exemption, number> = { probe: exemptPerSecond, release: exemptPerSecond };
  #refilledMs: number;

  constructor(limit: quotapb.RateLimit, nowMs: number) {
    this.limit = limit;
    this.writes = limit.writes;
    this.reads = limit.reads;
    this.readBytes = limit.readBytes;
    this.writeBytes = limit.writeBytes;
    this.#refilledMs = nowMs;
  }

  refill(nowMs: number): void {
    const { writes, reads, readBytes, writeBytes } = this.limit;
    const seconds = Math.max(0, nowMs - this.#refilledMs) / 1000;
    this.#refilledMs = nowMs;
    this.writes = Math.min(writes, this.writes + writes * seconds);
    this.reads = Math.min(reads, this.reads + reads * seconds);
    this.readBytes = Math.min(readBytes, this.readBytes + readBytes * seconds);
    this.writeBytes = Math.min(writeBytes, this.writeBytes + writeBytes * seconds);
    this.allowance.probe = Math.min(exemptPerSecond, this.allowance.probe + exemptPerSecond * seconds);
    this.allowance.release = Math.min(exemptPerSecond, this.allowance.release + exemptPerSecond * seconds);
  }

  take(request: ClientRequest): void {
    if (request.kind !== "write") return void this.reads--;
    this.writes--;
    this.writeBytes -= requestBytesOf(request);
  }

  /**
   * Returns the name of the rate whose tokens are used up and that blocks the request, or undefined if there is none.
   */
  exhaustedFor(request: ClientRequest): Rate | undefined {
    const { limit } = this;
    const isWrite = request.kind === "write";
    if (limit.readBytes > 0 && this.readBytes < 1 && (!isWrite || isTxnThatLists(request))) return "readBytes";
    if (isWrite && limit.writeBytes > 0 && this.writeBytes < 1) return "writeBytes";
    if (isWrite) return limit.writes > 0 && this.writes < 1 ? "writes" : undefined;
    return limit.reads > 0 && this.reads < 1 ? "reads" : undefined;
  }
}

/** A rate limit that applies to a client, and the key of the budget to which the client's requests are charged. */
interface Match {
  readonly key: string;
  readonly limit: quotapb.RateLimit;
}

/** The rate limiter of one member. */
export class RateLimiter {
  readonly watches = new OpenWatches((client, change) => this.#countWatches(client, change));
  readonly #parts: RateLimiterParts;
  readonly #rejected: Readonly<Record<Rate | "watches", Counter>>;
  /** Recently used budgets, by `Match.key`. A budget moves from `#older` to `#recent` when it is used. */
  #recent = new Map<string, Budget>();
  #older = new Map<string, Budget>();
  /**
   * A cache of the limits that match each client. Like `#watchCounts`, it is rebuilt when the rules' `changeCount`
   * changes.
   */
  #matches = new WeakMap<Client, readonly Match[]>();
  readonly #watchCounts = new Map<string, number>();
  #changeCount = -1;
  /** Map from a request to the read bytes that each budget was charged in advance for its response. */
  readonly #advances = new WeakMap<ClientRequest, Map<Budget, number>>();

  constructor(parts: RateLimiterParts) {
    this.#parts = parts;
    const help = "The number of requests rejected by a rate limit.";
    const counter = (limit: string) =>
      parts.metrics.counter({ name: "etcd_server_rate_limit_rejected_total", help, labels: { limit } });
    this.#rejected = {
      writes: counter("writes"),
      reads: counter("reads"),
      readBytes: counter("read_bytes"),
      writeBytes: counter("write_bytes"),
      watches: counter("watches"),
    };
  }

  /** An `AdmissionCheck`: takes a token from each of the client's budgets, or delays the request until it can. */
  readonly check = (request: ClientRequest): Refusal | Delay | undefined => {
    if (this.#parts.rules.rateLimits.size === 0 || request.isNested) return undefined;
    const { kind, client } = request;
    // Opening a v3 watch stream is not limited. Instead, each watch that the stream creates is checked separately.
    if (kind !== "write" && !isRead(request)) return undefined;
    const tooManyWatches = kind === "watch" ? this.refusalOfWatch(client) : undefined;
    if (tooManyWatches !== undefined) return tooManyWatches;
    const matches = this.#limitsOf(client);
    if (matches.length === 0) return undefined;
    const budgets = this.#refilled(matches);
    const exemption = exemptionOf(request);
    if (exemption !== undefined && budgets.every(({ allowance }) => allowance[exemption] >= 1)) {
      // Charge only a probe here. A release (a delete or unlock) is charged later, because its cost depends on whether
      // it released anything.
      if (exemption === "probe") for (const { allowance } of budgets) allowance.probe--;
      return undefined;
    }
    // Queue a transaction that waits for read bytes with the reads, so that it does not block its client's other
    // writes.
    const asRead = kind !== "write" || budgets.some((budget) => budget.exhaustedFor(request) === "readBytes");
    return this.#parts.queue.request({
      lane: `${asRead ? "reads" : "writes"} of ${matches.map(({ key }) => key).join("\0")}`,
      sizeBytes: requestBytesOf(request),
      attempt: (hasWaited) => (hasWaited ? this.#takeAfterWait(request) : this.#take(request, budgets)),
    });
  };

  /**
   * A `RequestObserver` that charges the client's budgets for the size of the response, for values that `ignore_value`
   * rewrote, and for a delete or unlock that released nothing.
   */
  readonly observe = (request: ClientRequest, result: RequestResult): void => {
    const { code, responseBytes } = result;
    if (this.#parts.rules.rateLimits.size === 0 || code === grpcCodes.resourceExhausted) return;
    for (const [budget, bytes] of this.#advances.get(request) ?? []) budget.readBytes += bytes;
    this.#chargeAllowance(request, result);
    if (request.kind === "write" && code === grpcCodes.ok) this.#chargeRewrites(request);
    const isCharged = isRead(request) || (request.kind === "write" && responseBytes >= writeResponseBytesMin);
    if (isCharged && !request.isNested) this.chargeBytes(request, responseBytes);
  };

  /** A `LateBytesObserver`: subtracts the size of a response from the client's read-byte budgets. */
  readonly chargeBytes = ({ client }: ClientRequest, responseBytes: number): void => {
    for (const match of this.#limitsOf(client)) {
      if (match.limit.readBytes === 0) continue;
      const budget = this.#budgetOf(match);
      budget.refill(this.#parts.clock.nowMs());
      budget.readBytes -= responseBytes;
      budget.responseBytes = responseBytes;
    }
  };

  /** Returns a refusal if the client has reached its limit of open watches, or undefined if it may open another. */
  refusalOfWatch(client: Client): Refusal | undefined {
    if (this.#parts.rules.rateLimits.size === 0) return undefined;
    for (const { key, limit } of this.#limitsOf(client)) {
      if (limit.watches === 0 || (this.#watchCounts.get(key) ?? 0) < limit.watches) continue;
      this.#rejected.watches.inc();
      return refusalOf(limit, `${limit.watches} open watches`, watchRetryMs);
    }
    return undefined;
  }

  #refilled(matches: readonly Match[]): Budget[] {
    const nowMs = this.#parts.clock.nowMs();
    const budgets = matches.map((match) => this.#budgetOf(match));
    for (const budget of budgets) budget.refill(nowMs);
    return budgets;
  }

  /** Takes a token from every budget. If one budget is exhausted, takes none and returns the `Obstacle`. */
  #take(request: ClientRequest, budgets: readonly Budget[]): Obstacle | undefined {
    for (const budget of budgets) {
      const rate = budget.exhaustedFor(request);
      if (rate !== undefined) return this.#obstacle(budget, rate);
    }
    for (const budget of budgets) budget.take(request);
    return undefined;
  }

  /**
   * Like `#take`, but also charges a read for its estimated response size. Otherwise a single token would release all
   * reads that are waiting for the byte budget.
   */
  #takeAfterWait(request: ClientRequest): Obstacle | undefined {
    const budgets = this.#refilled(this.#limitsOf(request.client));
    const obstacle = this.#take(request, budgets);
    if (obstacle !== undefined || request.kind === "write") return obstacle;
    const advances = new Map(budgets.map((one) => [one, Math.min(one.responseBytes, one.limit.readBytes)]));
    for (const [budget, bytes] of advances) budget.readBytes -= bytes;
    this.#advances.set(request, advances);
    return undefined;
  }

  /**
   * Charges the write budget for the values that `ignore_value` rewrites. Call it only after the request succeeds, or
   * the retry delay would reveal the size of a value that the client may not read.
   */
  #chargeRewrites(request: ClientRequest): void {
    const matches = this.#limitsOf(request.client).filter(({ limit }) => limit.writeBytes > 0);
    if (matches.length === 0) return;
    const bytes = this.#parts.rewrittenBytesOf(request);
    for (const budget of this.#refilled(matches)) budget.writeBytes -= bytes;
  }

  #chargeAllowance(request: ClientRequest, result: RequestResult): void {
    if (request.kind === "read" && result.responseBytes < exemptResponseBytes) return;
    const matches = this.#limitsOf(request.client);
    const exemption = matches.length === 0 ? undefined : exemptionOf(request);
    if (exemption === undefined || (exemption === "release" && !releasedNothing(request, result))) return;
    const cost = Math.floor(result.responseBytes / exemptResponseBytes) + (exemption === "release" ? 1 : 0);
    for (const match of matches) this.#budgetOf(match).allowance[exemption] -= cost;
  }

  #obstacle(budget: Budget, rate: Rate): Obstacle {
    const perSecond = budget.limit[rate];
    const lastsMs = Math.ceil(((1 - budget[rate]) * 1000) / perSecond);
    const refuse = () => {
      this.#rejected[rate].inc();
      return refusalOf(budget.limit, `${perSecond} ${rates[rate]} per second`, lastsMs);
    };
    return { lastsMs, refuse };
  }

  /** Returns the limits that apply to a client now. Roles can change at any time, so root's exemption is not cached. */
  #limitsOf(client: Client): readonly Match[] {
    this.#followRules();
    const matches = this.#matchesOf(client);
    const isExempt =
      client.user !== "" && matches[0]?.limit.name === defaultLimitName && this.#parts.isRoot(client.user);
    return isExempt ? [] : matches;
  }

  #matchesOf(client: Client): readonly Match[] {
    const known = this.#matches.get(client);
    if (known !== undefined) return known;
    const { rateLimits } = this.#parts.rules;
    const names = namesOf(client);
    const bare = [client.user, client.commonName, client.address].filter(isBareName);
    const limits = [...new Set([...names, ...bare])].flatMap((name) => rateLimits.get(name) ?? []);
    const matches = limits.map((limit) => ({ key: `=${limit.name}`, limit }));
    const fallback = rateLimits.get(defaultLimitName);
    if (matches.length === 0 && fallback !== undefined) matches.push({ key: names[0]!, limit: fallback });
    this.#matches.set(client, matches);
    return matches;
  }

  #budgetOf({ key, limit }: Match): Budget {
    let budget = this.#recent.get(key);
    if (budget?.limit !== limit) {
      const older = this.#older.get(key);
      budget = older?.limit === limit ? older : new Budget(limit, this.#parts.clock.nowMs());
      if (this.#recent.size >= budgetsMax / 2) [this.#older, this.#recent] = [this.#recent, new Map<string, Budget>()];
      this.#recent.set(key, budget);
    }
    return budget;
  }

  /** Rebuilds the cached matches and watch counts if the rate limits have changed. */
  #followRules(): void {
    const { changeCount } = this.#parts.rules;
    if (changeCount === this.#changeCount) return;
    this.#changeCount = changeCount;
    this.#matches = new WeakMap();
    this.#watchCounts.clear();
    for (const { client, count } of this.watches.all()) this.#countWatches(client, count);
  }

  #countWatches(client: Client, change: number): void {
    // If the rate limits have changed, skip the update. The counts are stale, and are rebuilt when they are next
    // needed.
    if (this.#parts.rules.changeCount !== this.#changeCount) return;
    for (const { key } of this.#matchesOf(client)) {
      const count = (this.#watchCounts.get(key) ?? 0) + change;
      if (count === 0) this.#watchCounts.delete(key);
      else this.#watchCounts.set(key, count);
    }
  }
}

/**
 * Returns whether a request is rate-limited as a read. An HTTP watch counts as a read, because some routes ignore
 * `wait` and respond at once. A failure detector's probe does not, because a delay would make the member look frozen.
 */
function isRead({ kind, api, method, message }: ClientRequest): boolean {
  return kind === "read" ? !isQuorumProbe(method, message) : kind === "watch" && api === "http";
}

function refusalOf({ name }: quotapb.RateLimit, allowance: string, retryAfterMs: number): Refusal {
  const message =
    `etcdserver: rate limit exceeded: ${JSON.stringify(name)} allows ${allowance}; ` + `retry in ${retryAfterMs}ms`;
  return { code: grpcCodes.resourceExhausted, message, retryAfterMs };
}

/**
 * Returns whether a request is a transaction that may read a range of keys. A get of one key, as in a failed update, is
 * not a list.
 */
function isTxnThatLists({ method, message }: ClientRequest): boolean {
  const lists = ({ success, failure }: TxnRequest): boolean =>
    [...success, ...failure].some(({ requestRange, requestTxn }) =>
      requestTxn === undefined ? (requestRange?.rangeEnd.length ?? 0) > 0 : lists(requestTxn),
    );
  try {
    return method === services.KV.Txn.path && message !== undefined && lists(TxnRequest.decode(message));
  } catch {
    // The handler reports the decoding error.
    return false;
  }
}
