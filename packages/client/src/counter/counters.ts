/**
 * Changes counters. A counter is a key whose value is a decimal integer. All calls of one client that wait for a key
 * are written together, with one compare-and-swap.
 *
 * That transaction also writes a marker key, which nothing else writes meanwhile. If its outcome is unknown, it is sent
 * again: at most one copy can succeed, and if the last one fails, the marker shows whether an earlier one did.
 */
import { binaryText, decodeText, encodeText, grpcCodes, joined, services } from "@etcd-ts/proto";
import { InvalidValueError } from "../json/index.ts";
import { Contender, type Entry, KeySpace, KeyValues, op } from "../kv/index.ts";
import { type Caller, type CallOptions, Deadline, EtcdError, retryUnavailable, throwAtCaller } from "../rpc/index.ts";
import { type Lifetime, SharedLeases } from "./shared-leases.ts";

const timeoutMsDefault = 30_000;
/** After a lost swap, a client pauses after each of its next wins, for these numbers of its own round trips. */
const yieldedTrips = [2, 4, 8];
const yieldMsMax = 100;
const markerLifetime: Lifetime = { group: "markers", ttlSeconds: 120, sharedMs: 60_000 };

/** One call's change of a counter. */
export interface Change {
  /** Returns the new count, or undefined to refuse the change. It may run several times. */
  apply(count: number): number | undefined;
  /** The lifetime of the key, if this change creates it. */
  readonly lifetime: Lifetime | undefined;
}

/** The count after a change, or at its refusal. */
export interface Outcome {
  readonly count: number;
  readonly isApplied: boolean;
}

interface Call extends Change {
  settle(outcome: Outcome | Error): void;
}

/** The calls that wait for one key. Its signal aborts when none is left. */
interface Line {
  readonly key: Uint8Array;
  readonly calls: Set<Call>;
  readonly signal: AbortSignal;
  abort(): void;
  /** The number of swaps that have succeeded since one last failed, and the duration of the last swap. */
  winCount: number;
  swapMs: number;
}

/** A counter as it was at a revision. */
interface Reading {
  readonly entry: Pick<Entry, "value" | "modRevision"> | undefined;
  readonly revision: number;
}

/** A new value for the counter that was read. */
interface Swap {
  readonly reading: Reading;
  readonly value: string;
  readonly lifetime: Lifetime | undefined;
  /** The number that distinguishes the marker from those of the client's other keys. */
  readonly slot: number;
  /** Whether the marker begins with the counter's key, because the user may not write it elsewhere. */
  readonly isRestricted: boolean;
}

/** The counters of one client, by their full keys. */
export class Counters {
  readonly caller: Caller;
  readonly #values: KeyValues;
  readonly #leases: SharedLeases;
  readonly #lines = new Map<string, Line>();
  /** Slots whose markers no transaction can still write. */
  readonly #freeSlots: number[] = [];
  #slotCount = 0;
  #isRestricted = false;

  constructor(caller: Caller) {
    this.caller = caller;
    this.#values = new KeyValues(caller, new KeySpace(""));
    this.#leases = new SharedLeases(caller);
  }

  /** Applies a change exactly once. If it rejects because of `options` or an outage, the outcome is unknown. */
  change(key: Uint8Array, change: Change, options: CallOptions): Promise<Outcome> {
    const name = binaryText(key);
    const deadline = new Deadline(this.caller.ports.clock, { timeoutMs: timeoutMsDefault, ...options });

    return new Promise<Outcome>((resolve, reject) => {
      deadline.check();
      const line = this.#lines.get(name) ?? this.#open(name, key);
      const settle: Call["settle"] = (outcome) => {
        line.calls.delete(call);
        if (outcome instanceof Error) reject(outcome);
        else resolve(outcome);
      };
      const call = { ...change, settle };
      line.calls.add(call);

      deadline.signal.addEventListener("abort", () => {
        settle(deadline.signal.reason);
        if (line.calls.size === 0) line.abort();
      });
    })
      .finally(() => deadline.end())
      .catch(throwAtCaller);
  }

  #open(name: string, key: Uint8Array): Line {
    const controller = new AbortController();
    const abort = (): void => {
      if (this.#lines.get(name) === line) this.#lines.delete(name);
      controller.abort(null);
    };
    const line = { key, calls: new Set<Call>(), signal: controller.signal, abort, winCount: Infinity, swapMs: 0 };
    this.#lines.set(name, line);
    void this.#serve(line);
    return line;
  }

  /** Writes batches until no call waits. It never rejects. */
  async #serve(line: Line): Promise<void> {
    const { clock } = this.caller.ports;
    let slot = this.#freeSlots.pop() ?? this.#slotCount++;
    let reading: Reading | undefined;

    for (;;) {
      // Callers that have just been answered join the next batch.
      await new Promise<void>((resolve) => clock.endOfTurn(resolve));
      if (line.calls.size === 0) break;

      // The winner learns the new value first, and would win every time.
      const trips = yieldedTrips[line.winCount++];
      if (trips !== undefined) await this.caller.pause(Math.min(yieldMsMax, trips * line.swapMs), undefined);

      const contender = new Contender(this.caller, () => ({ signal: line.signal }));
      try {
        reading = await this.#writeBatch(line, { contender, slot, reading });
      } catch (error) {
        for (const call of [...line.calls]) call.settle(error as Error);
        reading = undefined;
        slot = this.#slotCount++;
      }
      contender.end();
    }

    line.abort();
    this.#freeSlots.push(slot);
  }

  /** Settles at least the calls that wait now. `from.reading` is a guess, which saves a read if it is current. */
  async #writeBatch(
    line: Line,
    { contender, slot, ...from }: { contender: Contender; slot: number; reading: Reading | undefined },
  ): Promise<Reading> {
    const { key, signal } = line;
    const { clock } = this.caller.ports;
    await contender.admit(key);

    for (let known = from.reading; ; ) {
      const waiting = [...line.calls];
      const reading = known ?? (await this.#read(line));
      const calls = waiting.filter((call) => line.calls.has(call));
      const { outcomes, value, lifetime } = applyAll(calls, { key, reading });

      // A call that writes nothing must see a state from after its start.
      if (value === undefined && known !== undefined) {
        known = undefined;
        continue;
      }

      const startedMs = clock.nowMs();
      const swap = () => this.#swap(line, { reading, value: value!, lifetime, slot, isRestricted: this.#isRestricted });
      const after = value === undefined ? { ...reading, isDone: true } : await swap();
      line.swapMs = clock.nowMs() - startedMs;
      if (after.isDone) {
        for (const [at, call] of calls.entries()) call.settle(outcomes[at]!);
        if (value !== undefined) contender.onCommit(key);
        return after;
      }

      signal.throwIfAborted();
      known = after;
      line.winCount = 0;
      await contender.onLoss(key, line.swapMs);
    }
  }

  async #read({ key, signal }: Line): Promise<Reading> {
    const run = () => this.#values.do(op.get(key)).commit({ signal });
    const { results, revision } = await retryUnavailable(this.caller, { run, signal });
    return { entry: results[0], revision };
  }

  /** Stores a value unless the counter has changed, and returns the counter's state afterwards. */
  async #swap(line: Line, swap: Swap): Promise<Reading & { readonly isDone: boolean }> {
    const { key, signal } = line;
    const { reading, value, slot, isRestricted } = swap;
    const lifetime = reading.entry === undefined ? swap.lifetime : undefined;
    const markerPrefix = isRestricted ? key : new Uint8Array();
    const leaseFor = (user: string, wanted: Lifetime) =>
      retryUnavailable(this.caller, { run: () => this.#leases.leaseFor(user, wanted), signal });

    const markerLease = await leaseFor(binaryText(markerPrefix) + slot, markerLifetime);
    const marker = joined([markerPrefix, encodeText(`.increments/${markerLease.toString(16)}-${slot}`)]);
    const lease = lifetime && (await leaseFor(binaryText(key), lifetime));
    const transaction = this.#values
      .if({ key, modRevision: reading.entry?.modRevision ?? 0 })
      .and({ key: marker, modRevision: { below: reading.revision + 1 } })
      .do(op.put(key, value, { lease, keepsLease: reading.entry !== undefined }))
      .do(op.put(marker, "0", { lease: markerLease }))
      .else(op.get(key), op.get(marker));

    let sendCount = 0;
    try {
      const run = () => {
        sendCount++;
        return transaction.commit({ signal }).catch((error: EtcdError) => {
          throw error.code === "requestResultLost" ? unknownOutcome(error) : error;
        });
      };
      const { succeeded, results, revision } = await retryUnavailable(this.caller, { run, signal });
      this.#isRestricted ||= isRestricted;
      if (succeeded) return { entry: { value, modRevision: revision }, revision, isDone: true };

      const isDone = (results[1]?.modRevision ?? 0) > reading.revision;
      if (!isDone && sendCount > 1) await this.#requireLease(markerLease, signal);
      return { entry: results[0], revision, isDone };
    } catch (cause) {
      if (!(cause instanceof EtcdError) || signal.aborted || this.caller.isClosed) throw cause;
      if (sendCount > 1) throw unknownOutcome(cause);

      if (cause.code === "permissionDenied" && !isRestricted) return this.#swap(line, { ...swap, isRestricted: true });
      if (cause.code !== "leaseNotFound") throw cause;
      this.#leases.clear();
      return this.#swap(line, swap);
    }
  }

  /** Throws unless a marker's lease still exists. Otherwise a missing marker proves nothing. */
  async #requireLease(id: bigint, signal: AbortSignal): Promise<void> {
    const run = () => this.caller.call(services.Lease.LeaseTimeToLive, { id }, { signal });
    const { ttl } = await retryUnavailable(this.caller, { run, signal });
    if (ttl < 0) throw new EtcdError({ grpc: grpcCodes.notFound, text: "its marker has expired" });
  }
}

/** Applies the changes in order. `value` is undefined if none of them has an effect. */
function applyAll(changes: readonly Change[], { key, reading }: { key: Uint8Array; reading: Reading }) {
  const text = reading.entry?.value.trim() ?? "0";
  let count = /^-?\d+$/.test(text) ? Number(text) : Number.NaN;
  const invalid = Number.isSafeInteger(count)
    ? undefined
    : new InvalidValueError(decodeText(key), [
        { message: "the stored value is not a decimal integer, so the key is no counter" },
      ]);
  let first: Change | undefined;

  const outcomes = changes.map((change): Outcome | Error => {
    if (invalid !== undefined) return invalid;
    const next = change.apply(count);
    if (next === undefined) return { count, isApplied: false };
    if (!Number.isSafeInteger(next)) return new RangeError(`the counter at ${count} would leave the safe integers`);

    if (next !== count) first ??= change;
    count = next;
    return { count, isApplied: true };
  });
  return { outcomes, value: first && String(count), lifetime: first?.lifetime };
}

function unknownOutcome(cause: EtcdError): EtcdError {
  const text = `the counter may or may not have been changed: ${cause.message}`;
  return new EtcdError({ grpc: grpcCodes.unavailable, text }, { cause });
}
