/**
 * Decides how a server learns of other servers' batches between its periodic reads and pulses.
 *
 * Normally every commit sends a hint (a notification through the database). That costs the database one wake-up and one
 * read per commit and server. So while more than `hintedServersMax` servers share a busy journal, they poll instead, at
 * a bounded total rate. All servers see the same batches, and start to poll at half the rate at which hints stop.
 *
 * Among that many servers, the response to a message sends no hint either, because only one server wants it. That one
 * polls for it. Requests mostly go to the leader, so the others follow a request's hint a tick later, and read the
 * request and its response together.
 *
 * A server that can miss hints polls on every tick. It also polls after an entry, because a client may be waiting for
 * the next, but not after a message, such as the renewal of a lease. All polls back off while they find nothing.
 */
import type { Clock, Timer } from "../../ports/index.ts";
import type { HintKind } from "./database.ts";

const hintedServersMax = 4;
const pollMsMin = 5;
/** The maximum number of polls per second by all servers together. */
const pollsPerSecondMax = 2_000;
/** Batches per second. From `max`, the estimate falls below `polled` in 1.4 s, and below `unhinted` in 0.7 s. */
const rates = { polled: 15, unhinted: 30, max: 60 } as const;
/** How long a server that can miss hints keeps polling after an entry. */
const followUpMs = 1_000;

/** The content of a batch: only `responses`, only those and `requests`, or `changes` that concern every server. */
export type BatchContent = "changes" | "requests" | "responses";

/** Dependencies of `PollSchedule`, and the read that it triggers. */
export interface PollScheduleParts {
  readonly clock: Clock;
  /** The time between two ticks, which no poll interval exceeds. */
  readonly tickMs: number;
  /** Returns whether this server receives hints. */
  hasHints(): boolean;
  /** Returns whether this server waits for the response to a message. */
  awaitsResponse(): boolean;
  /** Returns the other live servers. */
  others(): ReadonlyMap<bigint, unknown>;
  poll(): void;
}

/**
 * Schedules one server's polls of the journal, and decides whether its appends send change hints to the other servers.
 */
export class PollSchedule {
  readonly #parts: PollScheduleParts;
  #changedMs = Number.NEGATIVE_INFINITY;
  #entryMs = Number.NEGATIVE_INFINITY;
  /** The batches per second at `#changedMs`, as an exponential average over about a second. */
  #lastRate = 0;
  #timer: Timer | undefined;
  #dueMs = Number.POSITIVE_INFINITY;
  #isStopped = false;

  constructor(parts: PollScheduleParts) {
    this.#parts = parts;
  }

  /** Returns the change hint that the next append must send, or undefined for none. */
  hintFor(content: BatchContent): HintKind | undefined {
    const count = this.#serverCount;
    if (count <= hintedServersMax) return count > 1 ? "change" : undefined;

    if (this.#rate >= rates.unhinted) return undefined;
    if (content === "changes") return "change";
    return content === "requests" ? "request" : undefined;
  }

  /** Reads the batch that another server's hint has announced, at once or within a tick. */
  onHint(kind: HintKind, isLeader: boolean): void {
    if (kind === "change" || isLeader) this.#parts.poll();
    else this.#pollWithin(this.#parts.tickMs);
  }

  /** Whether a batch can arrive without a hint although the journal is not busy. */
  get canMissHints(): boolean {
    return !this.#parts.hasHints();
  }

  get #serverCount(): number {
    return this.#parts.others().size + 1;
  }

  get #quietMs(): number {
    return this.#parts.clock.nowMs() - this.#changedMs;
  }

  get #rate(): number {
    return this.#lastRate * Math.exp(-this.#quietMs / 1000);
  }

  /** Records that batches have been delivered. `hasEntries` is false if they held only messages. */
  onChanged({ batchCount, hasEntries }: { readonly batchCount: number; readonly hasEntries: boolean }): void {
    this.#lastRate = Math.min(rates.max, this.#rate + batchCount);
    this.#changedMs = this.#parts.clock.nowMs();
    if (hasEntries) this.#entryMs = this.#changedMs;
    this.onRead();
  }

  /** Schedules the next poll, unless hints or ticks are enough. Call it after each read. */
  onRead(): void {
    const delayMs = this.#delayMs();
    if (delayMs !== undefined) this.#pollWithin(delayMs);
  }

  #pollWithin(delayMs: number): void {
    const { clock, poll } = this.#parts;
    if (this.#isStopped || clock.nowMs() + delayMs >= this.#dueMs) return;

    this.#timer?.cancel();
    this.#dueMs = clock.nowMs() + delayMs;
    this.#timer = clock.setTimer(delayMs, () => {
      this.#dueMs = Number.POSITIVE_INFINITY;
      poll();
    });
  }

  /** Cancels the next poll, and schedules no more. */
  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  #delayMs(): number | undefined {
    const { clock, awaitsResponse, tickMs } = this.#parts;
    const count = this.#serverCount;
    if (count === 1) return undefined;

    // A server polls for a response at any count, because the responder may already know of more servers.
    const isBusy = this.#rate >= rates.polled;
    const delayMs = Math.max(pollMsMin, (1000 * count) / pollsPerSecondMax, Math.min(tickMs, this.#quietMs / 2));
    if (!this.canMissHints) return awaitsResponse() || (isBusy && count > hintedServersMax) ? delayMs : undefined;

    const followsEntry = clock.nowMs() - this.#entryMs < followUpMs;
    return (isBusy || followsEntry) && delayMs < tickMs ? delayMs : undefined;
  }
}
