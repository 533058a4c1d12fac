/**
 * Makes optimistic writes fair. Nothing here is needed for correctness, which the comparisons of each commit ensure, so
 * every wait is bounded and every failed request is ignored.
 *
 * - In one client, the calls that have lost a key form a queue, which new calls for that key join.
 * - Between clients, a call that keeps losing claims the key, and clients that often write the key wait while it is
 *   claimed. A claim is a lease whose ID is a hash of the key, so it needs no permission and changes no key.
 */
import { binaryText, services } from "@etcd-ts/proto";
import { Backoff, type Caller, type CallOptions, Deadline, EtcdError } from "../rpc/index.ts";

const { LeaseGrant, LeaseRevoke, LeaseTimeToLive } = services.Lease;
/** The time after which a queue moves on, although the first call has not ended. */
const turnMsMax = 1_000;
/** A call claims a key after this many lost attempts that have taken this long together. */
const claimAfter = { losses: 4, ms: 80 } as const;
const claimSeconds = { min: 2, max: 10 } as const;
/** A client looks for a claim on a key after this many commits to it, and this much time. */
const checkEvery = { commits: 4, ms: 50 } as const;
const writtenKeysMax = 10_000;

/** A client's commits to one key since it last looked for a claim. */
interface Writes {
  commits: number;
  checkedMs: number;
  isClaimed: boolean;
}

interface ContendedKeys {
  readonly caller: Caller;
  /** For each key that a call has the turn for, the functions that start the waiting calls. */
  readonly queues: Map<string, Set<() => void>>;
  readonly writes: Map<string, Writes>;
}

const keysByCaller = new WeakMap<Caller, ContendedKeys>();

/** One optimistic call, through all its attempts. It has the turn for at most one key. Call `end` afterwards. */
export class Contender {
  readonly #keys: ContendedKeys;
  readonly #options: () => CallOptions;
  #turn: { readonly name: string; pass(): void } | undefined;
  #claim: { readonly id: bigint; readonly untilMs: number } | undefined;
  #losses = 0;
  #lostMs = 0;

  /** `options` returns the call's signal and remaining time, which end a wait with their error. */
  constructor(caller: Caller, options: () => CallOptions) {
    this.#keys = keysByCaller.get(caller) ?? { caller, queues: new Map(), writes: new Map() };
    keysByCaller.set(caller, this.#keys);
    this.#options = options;
  }

  /** Waits before the first read of a key, if other calls have a better right to it. */
  async admit(key: Uint8Array): Promise<void> {
    const name = binaryText(key);
    const isContended = this.#keys.queues.has(name) || this.#keys.writes.get(name)?.isClaimed === true;
    if (isContended && this.#turn === undefined) await this.#waitFor((deadline) => this.#takeTurn(name, deadline));
  }

  /** Waits for the next attempt, after one that took `tookMs` and failed because `key` had changed. */
  onLoss(key: Uint8Array, tookMs: number): Promise<void> {
    const name = binaryText(key);
    return this.#waitFor(async (deadline) => {
      if (this.#turn?.name !== name) await this.#takeTurn(name, deadline);
      this.#lostMs += tookMs;
      if (++this.#losses < claimAfter.losses || this.#lostMs < claimAfter.ms) return;
      await this.#takeClaim(claimIdOf(name), { tookMs, deadline });
    });
  }

  /** Records a commit to a key, and now and then looks in the background whether another client has claimed it. */
  onCommit(key: Uint8Array): void {
    const { caller, writes } = this.#keys;
    const name = binaryText(key);
    const nowMs = caller.ports.clock.nowMs();
    if (writes.size >= writtenKeysMax) writes.clear();

    const seen = writes.get(name) ?? { commits: 0, checkedMs: nowMs, isClaimed: false };
    writes.set(name, seen);
    if (++seen.commits < checkEvery.commits || nowMs - seen.checkedMs < checkEvery.ms) return;
    if (this.#claim !== undefined) return;

    seen.commits = 0;
    seen.checkedMs = nowMs;
    void this.#isClaimed(claimIdOf(name)).then((isClaimed) => (seen.isClaimed = isClaimed));
  }

  /** Passes the turn on, and releases the claim. */
  end(): void {
    this.#turn?.pass();
    this.#turn = undefined;

    const { caller } = this.#keys;
    if (this.#holdsClaim) caller.call(LeaseRevoke, { id: this.#claim!.id }, { timeoutMs: turnMsMax }).catch(() => {});
    this.#claim = undefined;
  }

  get #holdsClaim(): boolean {
    return this.#keys.caller.ports.clock.nowMs() < (this.#claim?.untilMs ?? 0);
  }

  async #waitFor(wait: (deadline: Deadline) => Promise<void>): Promise<void> {
    const deadline = new Deadline(this.#keys.caller.ports.clock, this.#options());
    try {
      await wait(deadline);
    } catch (error) {
      deadline.check();
      throw error;
    } finally {
      deadline.end();
    }
  }

  async #takeTurn(name: string, deadline: Deadline): Promise<void> {
    const { caller, queues, writes } = this.#keys;
    this.end();
    deadline.check();

    const waiting = queues.get(name);
    if (waiting === undefined) queues.set(name, new Set());
    else {
      await new Promise<void>((start, reject) => {
        waiting.add(start);
        deadline.signal.addEventListener("abort", () => waiting.delete(start) && reject(deadline.signal.reason));
      });
    }

    let isPassed = false;
    const timer = caller.ports.clock.setTimer(turnMsMax, () => pass());
    const pass = (): void => {
      if (isPassed) return;
      isPassed = true;
      timer.cancel();
      const queue = queues.get(name)!;
      const [next] = queue;
      if (next === undefined) queues.delete(name);
      else if (queue.delete(next)) next();
    };
    this.#turn = { name, pass };

    const seen = writes.get(name);
    if (seen?.isClaimed !== true) return;
    await this.#untilUnclaimed(claimIdOf(name), deadline);
    seen.isClaimed = false;
  }

  async #takeClaim(id: bigint, { tookMs, deadline }: { tookMs: number; deadline: Deadline }): Promise<void> {
    const { caller } = this.#keys;
    const { clock, random } = caller.ports;
    // The winners have yet to notice the claim, or do not look for claims.
    if (this.#holdsClaim) return await caller.pause(random() * checkEvery.ms, deadline.signal);

    const ttl = Math.min(claimSeconds.max, Math.max(claimSeconds.min, Math.ceil((4 * tookMs) / 1000)));
    const untilMs = clock.nowMs() + 1000 * ttl;
    try {
      await caller.call(LeaseGrant, { id, ttl }, deadline.callOptions);
      this.#claim = { id, untilMs };
    } catch (error) {
      if (error instanceof EtcdError && error.code === "leaseExist") await this.#untilUnclaimed(id, deadline);
      else await caller.pause(random() * checkEvery.ms, deadline.signal);
    }
  }

  async #untilUnclaimed(id: bigint, { signal }: Deadline): Promise<void> {
    const { caller } = this.#keys;
    const { clock, random } = caller.ports;
    const backoff = new Backoff(random, { minMs: 4, maxMs: checkEvery.ms });
    const untilMs = clock.nowMs() + 1000 * claimSeconds.max;
    do await caller.pause(backoff.next(), signal);
    while (clock.nowMs() < untilMs && (await this.#isClaimed(id, signal)));
  }

  #isClaimed(id: bigint, signal?: AbortSignal): Promise<boolean> {
    return this.#keys.caller.call(LeaseTimeToLive, { id }, { timeoutMs: turnMsMax, signal }).then(
      ({ ttl }) => ttl >= 0,
      () => false,
    );
  }
}

/** Returns the ID of the lease that claims a key: its FNV-1a hash, as a positive number that is never 0. */
function claimIdOf(name: string): bigint {
  let hash = 0xcbf29ce484222325n;
  for (let at = 0; at < name.length; at++) {
    hash = BigInt.asUintN(64, (hash ^ BigInt(name.charCodeAt(at))) * 0x100000001b3n);
  }
  return (hash >> 1n) | 1n;
}
