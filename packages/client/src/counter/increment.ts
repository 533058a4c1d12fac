/** The public forms of a counter: an increment, and a rate limit with fixed windows. */
import { encodeText, joined } from "@etcd-ts/proto";
import {
  checkCount,
  checkInteger,
  checkMilliseconds,
  checkSignal,
  checkTtl,
  optionsCheck,
} from "../arguments/index.ts";
import type { Counters } from "./counters.ts";

/** How long a window's key outlives the window, for instances whose clocks are behind. */
const skewSeconds = 10;
const waiting = { signal: checkSignal, timeoutMs: checkMilliseconds };
const checkIncrementOptions = optionsCheck(
  { ...waiting, ttlSeconds: checkTtl },
  { ttl: "use ttlSeconds", lease: "use ttlSeconds", guard: "use json().update", timeout: "use timeoutMs" },
);
const checkRateLimitOptions = optionsCheck(
  { ...waiting, limit: checkCount, windowMs: checkTtl, cost: checkInteger },
  { max: "use limit", window: "use windowMs", windowSeconds: "use windowMs", timeout: "use timeoutMs" },
);

/** Options for incrementing a counter. */
export interface IncrementOptions {
  /** If this call creates the counter, it is deleted after this many seconds. Later increments do not extend that. */
  readonly ttlSeconds?: number | undefined;
  /** Ends the wait. The counter may have been changed nevertheless. */
  readonly signal?: AbortSignal | undefined;
  /** Timeout for the whole call, including an outage. Default: 30 s. */
  readonly timeoutMs?: number | undefined;
}

/** A rate limit, and the options of one call against it. */
export interface RateLimitOptions extends Omit<IncrementOptions, "ttlSeconds"> {
  /** The total cost that one window allows. */
  readonly limit: number;
  /** The length of a window. Windows begin at multiples of it since 1970, by the clock of this process. */
  readonly windowMs: number;
  /** The cost of this call. Default: 1. With 0 the call only reads, and a negative cost gives some back. */
  readonly cost?: number | undefined;
}

/** The verdict on one call against a rate limit. */
export interface RateLimitResult {
  readonly isAllowed: boolean;
  /** The cost that the window still allows after this call. */
  readonly remaining: number;
  /** The end of the window. */
  readonly resetsAt: Date;
}

/** Adds an amount to the counter at a full key, and resolves to the count after this call. */
export async function increment(
  counters: Counters,
  { key, amount, options }: { readonly key: Uint8Array; readonly amount: unknown; readonly options: IncrementOptions },
): Promise<number> {
  const by = checkInteger(amount, "amount");
  const { ttlSeconds, ...waits } = checkIncrementOptions(options);
  counters.caller.warnings.checkUnused(options, { call: "increment", uses: checkIncrementOptions.names });

  const lifetime = ttlSeconds === undefined ? undefined : { group: "", ttlSeconds, sharedMs: 0 };
  return (await counters.change(key, { apply: (count) => count + by, lifetime }, waits)).count;
}

/** Counts a call in the current window of a full key, unless that would exceed the limit. */
export async function rateLimit(
  counters: Counters,
  { key, options }: { readonly key: Uint8Array; readonly options: RateLimitOptions },
): Promise<RateLimitResult> {
  const { limit, windowMs, cost = 1, ...waits } = checkRateLimitOptions(options);
  if (limit === undefined || windowMs === undefined) throw new TypeError("rateLimit needs limit and windowMs");
  counters.caller.warnings.checkUnused(options, { call: "rateLimit", uses: checkRateLimitOptions.names });

  const nowMs = counters.caller.ports.dateMs!();
  const endMs = nowMs - (nowMs % windowMs) + windowMs;
  const leftMs = endMs - nowMs;
  const lifetime = { group: String(endMs), ttlSeconds: Math.ceil(leftMs / 1000) + skewSeconds, sharedMs: leftMs };
  const apply = (used: number) => (cost > 0 && used + cost > limit ? undefined : Math.max(0, used + cost));

  const windowKey = joined([key, encodeText(`@${endMs - windowMs}-${endMs}`)]);
  const { count, isApplied } = await counters.change(windowKey, { apply, lifetime }, waits);
  return { isAllowed: isApplied, remaining: Math.max(0, limit - count), resetsAt: new Date(endMs) };
}
