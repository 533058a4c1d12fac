/**
 * Follows the journal: reads the batches after this server's position, verifies their hash chain, and delivers them in
 * order, each once. At most one read is in flight, and it serves all requests made before it was sent.
 *
 * Invariant: a batch is delivered only if its hash continues the chain of everything delivered before. If the journal
 * does not contain that history, this member stops. If a change is missing that came from this same journal, it also
 * sets the journal's stop reason, so that servers that never saw the lost entries stop too. See `lost-entries.ts`.
 */

import { equalBytes } from "../../lib/bytes.ts";
import type { Clock, Counter, OpenDigest } from "../../ports/index.ts";
import { decodeBatch, type JournalRecord, sha256 } from "./batch.ts";
import {
  historyOf,
  type JournalDatabase,
  JournalError,
  type JournalHead,
  type JournalOrigin,
  type JournalPosition,
  type JournalReading,
  type JournalTerm,
  JournalUnavailableError,
  journalFormat,
  leaderTimer,
  type Pulse,
  type StoredBatch,
} from "./database.ts";
import { checkHead, stoppedError } from "./head-check.ts";
import { isLossAccepted, isStoppedByLoss, lossReason, StaleStoreError, type SurvivedLosses } from "./lost-entries.ts";

/** A batch that continues the hash chain. Its position is that of its last record. */
export interface VerifiedBatch extends JournalPosition, JournalTerm {
  readonly records: readonly JournalRecord[];
}

/** Dependencies and callbacks of `Tail`. */
export interface TailParts {
  readonly database: JournalDatabase;
  readonly clock: Clock;
  readonly openDigest: OpenDigest;
  readonly clusterId: bigint;
  /** The name by which the journal's stop reason refers to this server. */
  readonly serverName: string;
  /** The metric that counts the bytes of the batches that were read. */
  readonly readBytes: Counter;
  readonly survivedLosses: SurvivedLosses;
  /** The journal head when this server started. */
  readonly head: JournalHead;
  /** Returns the `Anchors` of the store, once everything that was delivered is applied. */
  anchors(): Promise<readonly JournalPosition[]>;
  /** Returns whether reading must wait, because the local store has not kept up. */
  isPaused(): boolean;
  /** Returns the database that the last applied batch came from, if that is known. */
  appliedOrigin(): JournalOrigin | undefined;
  appliedRevision(): number;
  deliver(batches: readonly VerifiedBatch[]): void;
  /**
   * Replaces the state with the head's checkpoint and returns its position. A `JournalUnavailableError` causes a retry.
   */
  loadCheckpoint(head: JournalHead): Promise<JournalPosition>;
  /**
   * Called after each successful read or `confirm`, when its batches have been delivered. The read was sent at
   * `askedMs`.
   */
  onHead(head: JournalHead, askedMs: number): void;
  onUnavailable(error: JournalUnavailableError): void;
  onFatal(error: Error): void;
}

/** Thrown if the journal does not contain the history that this server has applied. */
export class HistoryLostError extends Error {}

/** Delivers the journal's batches after a position. Nothing is read until `poll` or `readHead` is called. */
export class Tail {
  readonly #parts: TailParts;
  readonly #hasStartedEmpty: boolean;
  #position: JournalPosition;
  #knownIndex: number;
  #origin: JournalOrigin | undefined;
  /** The database instance that served the last read, whether or not that read passed verification. */
  #readOrigin: JournalOrigin | undefined;
  #waiting: ((index: number) => void)[] = [];
  #isWanted = false;
  #running: Promise<void> | undefined;
  #isSuspended = false;
  #hasReadFailed = false;
  #isStopped = false;

  constructor(parts: TailParts, position: JournalPosition) {
    this.#parts = parts;
    this.#hasStartedEmpty = position.index === 0;
    this.#position = position;
    this.#knownIndex = position.index;
  }

  /** The position of the last delivered batch. */
  get position(): JournalPosition {
    return this.#position;
  }

  /** The highest index that is known to be committed. */
  get knownIndex(): number {
    return Math.max(this.#knownIndex, this.#position.index);
  }

  /**
   * The database instance that was last verified to contain everything delivered so far. The batches being delivered
   * come from it.
   */
  get origin(): JournalOrigin | undefined {
    return this.#origin;
  }

  /** Whether the last read succeeded, and no other is in progress or wanted. */
  get isSettled(): boolean {
    return this.#running === undefined && !this.#isWanted && !this.#hasReadFailed;
  }

  /** Starts a read of the journal. If a read is in progress, another one follows it. */
  poll(): void {
    this.#isWanted = true;
    if (this.#running !== undefined || this.#isStopped || this.#parts.isPaused()) return;
    this.#running = this.#run();
  }

  /**
   * Calls `done` with the head's index from a read that starts after this call; never, if that read fails or a
   * checkpoint is loading.
   */
  readHead(done: (index: number) => void): void {
    if (this.#isStopped || this.#isSuspended) return;
    this.#waiting.push(done);
    this.poll();
  }

  /**
   * Delivers a batch that this server has just appended, without reading it back, if it is the next batch. Otherwise
   * calls `poll`.
   */
  offer(batch: StoredBatch & { readonly digest: Uint8Array }): void {
    if (this.#isStopped) return;
    const hash = sha256(this.#parts.openDigest, this.#position.hash, batch.digest);
    if (!this.#isSuspended && equalBytes(hash, batch.hash)) {
      this.#deliver([{ ...batch, records: decodeBatch(batch.data) }]);
    } else if (batch.index !== this.#position.index || !equalBytes(batch.hash, this.#position.hash)) this.poll();
  }

  /**
   * Takes a pulse that was sent at `askedMs` in place of a read, if it shows that a read would have found nothing new.
   * Otherwise calls `poll`, so that only reads deliver batches and detect lost entries.
   */
  confirm({ head, instance }: Pulse, askedMs: number): void {
    if (this.#isStopped) return;

    const isSameJournal = instance === this.#origin?.instance && head.clusterId === this.#parts.clusterId;
    const isUsable = head.format === journalFormat && head.stopReason === undefined;
    const isAtHead = head.index === this.#position.index && equalBytes(head.hash, this.#position.hash);
    if (this.isSettled && isSameJournal && isUsable && isAtHead) this.#parts.onHead(head, askedMs);
    else this.poll();
  }

  /**
   * Stops reading the journal permanently. Nothing more is delivered, but a checkpoint that is being loaded may still
   * replace the state.
   */
  stop(): void {
    this.#isStopped = true;
  }

  /** Resolves when no read and no checkpoint load is in progress. */
  async idle(): Promise<void> {
    await this.#running;
  }

  async #run(): Promise<void> {
    try {
      do await this.#readOnce();
      while (this.#isWanted && !this.#isStopped && !this.#parts.isPaused());
      this.#hasReadFailed = false;
    } catch (error) {
      this.#hasReadFailed = true;
      await this.#report(error as Error);
    }
    this.#running = undefined;
  }

  async #readOnce(): Promise<void> {
    const { database, clusterId, clock, readBytes, onHead } = this.#parts;
    this.#isWanted = false;
    const waiting = this.#waiting.splice(0);
    const from = this.#position;
    const askedMs = clock.nowMs();
    const reading = await database.read(from.index);
    if (this.#isStopped) return;

    const { head, origin } = reading;
    this.#readOrigin = origin;
    for (const { data } of reading.batches) readBytes.inc(data.length);
    const isReplaced = historyOf(origin) !== historyOf(this.#origin ?? origin);
    if (this.#parts.survivedLosses === "all" && (isReplaced || isStoppedByLoss(head))) throw new StaleStoreError();

    checkHead(head, { clusterId, database });
    this.#knownIndex = head.index;

    if (head.trimmedIndex <= from.index) {
      const batches = this.#verify(from, reading);
      const undelivered = this.#undelivered(batches);
      this.#origin = origin;
      this.#deliver(undelivered);
    } else if (head.trimmedIndex > this.#position.index) {
      await this.#withoutDeliveries(async () => {
        this.#position = await this.#parts.loadCheckpoint(head);
      });
      this.#origin = origin;
    }

    if (this.#isStopped) return;
    if (this.#position.index < head.index) this.#isWanted = true;
    onHead(head, askedMs);
    for (const done of waiting) done(head.index);
  }

  /**
   * Decodes the batches that were read after the position `from`. Throws unless they continue the hash chain from that
   * position.
   */
  #verify(from: JournalPosition, { head, batches }: JournalReading): VerifiedBatch[] {
    const { openDigest } = this.#parts;
    if (head.index < from.index) {
      throw new HistoryLostError(`has applied entry ${from.index}, but the journal ended at entry ${head.index}`);
    }

    let last = from;
    const verified = batches.map((batch) => {
      if (!equalBytes(sha256(openDigest, last.hash, sha256(openDigest, batch.data)), batch.hash)) throw replaced(last);
      const records = decodeBatch(batch.data);
      if (last.index + records.length !== batch.index) throw replaced(last);
      last = batch;
      return { ...batch, records };
    });
    const isAtHead = batches.length === 0 || last.index === head.index;
    if (isAtHead && !equalBytes(last.hash, head.hash)) throw replaced(last);
    return verified;
  }

  /** Returns `batches` without those that `offer` has already delivered while they were being read. */
  #undelivered(batches: readonly VerifiedBatch[]): readonly VerifiedBatch[] {
    const { index, hash } = this.#position;
    const first = batches.findIndex((batch) => batch.index > index);
    if (first < 0) return [];
    const { index: end, records } = batches[first]!;
    const isNext = end - records.length === index && (first === 0 || equalBytes(batches[first - 1]!.hash, hash));
    if (!isNext) throw replaced(this.#position);
    return batches.slice(first);
  }

  #deliver(batches: readonly VerifiedBatch[]): void {
    const last = batches.at(-1);
    if (last === undefined) return;
    this.#position = { index: last.index, hash: last.hash };
    this.#parts.deliver(batches);
  }

  async #withoutDeliveries<T>(work: () => Promise<T>): Promise<T> {
    this.#isSuspended = true;
    try {
      return await work();
    } finally {
      this.#isSuspended = false;
    }
  }

  async #report(error: Error): Promise<void> {
    if (this.#isStopped) return;
    if (error instanceof JournalUnavailableError) return this.#parts.onUnavailable(error);
    if (error instanceof HistoryLostError)
      return this.#report(await this.#withoutDeliveries(() => this.#judge(error)).catch((failure: Error) => failure));

    this.#isStopped = true;
    this.#parts.onFatal(error);
  }

  /** Stops the journal if it has lost a change, and returns the error with which this member fails. */
  async #judge(loss: HistoryLostError): Promise<Error> {
    const { database, clusterId, serverName, appliedOrigin, appliedRevision, head } = this.#parts;
    // If even an empty store cannot follow the journal, a restart would only repeat the failure.
    const isCorrupt = this.#hasStartedEmpty && this.#position.index < head.index;
    const survived = isCorrupt ? "none" : this.#parts.survivedLosses;
    // If the database cannot identify itself, only a stopped journal makes the revision rise.
    const isProven =
      this.#readOrigin === undefined ? survived === "all" : descendsFrom(this.#readOrigin, appliedOrigin());
    const store = { revision: appliedRevision(), origin: appliedOrigin() };
    const isAccepted = isProven && !isCorrupt && (await isLossAccepted(database, store, this.#readOrigin));

    // Renewals may be lost too. This is only an attempt, because a standalone server may lack the privilege.
    if (isProven && !isAccepted) await database.writeTimers(new Map([[leaderTimer, undefined]])).catch(() => {});
    if (survived !== "none" && (await this.#hasEveryChange())) return new StaleStoreError();

    const reason = `${lossReason}, probably by a database failover or restore: server ${serverName} ${loss.message}`;
    // If this fails, the next read finds the loss again.
    if (isProven && !isAccepted) await database.stopJournal(clusterId, reason);

    if (survived === "all") return new StaleStoreError();
    if (isAccepted) {
      return new JournalError(
        `this server ${loss.message}. A service with acceptDataLoss has accepted that loss, so only this server ` +
          "stops. Start it with an empty data directory; the old one has the lost writes",
      );
    }
    if (isProven) return stoppedError(database.location, reason);
    return new JournalError(
      `this server ${loss.message}. Its data may come from another copy of the database than ` +
        `${database.location}, so only this server stops. Check ${database.setting}. If this database was ` +
        'restored, keep any data directory, which has newer data, and follow "Recover from lost entries" in ' +
        "docs/journal.md",
    );
  }

  /** Returns whether the journal provably contains every change that this server has applied. */
  async #hasEveryChange(): Promise<boolean> {
    const { database, openDigest, anchors } = this.#parts;
    for (const { index, hash } of await anchors()) {
      const { head, batches } = await database.read(index);
      const [next] = batches;
      const expected = next === undefined ? hash : sha256(openDigest, hash, sha256(openDigest, next.data));
      if (equalBytes(expected, (next ?? head).hash)) return true;
    }
    return false;
  }
}

function replaced({ index }: JournalPosition): HistoryLostError {
  return new HistoryLostError(`has applied entry ${index}, but the journal's hash chain does not continue from it`);
}

/**
 * Returns whether the database `current` must at some time have had the entries that were committed to the database
 * `source`. A physical copy has the same `tables` ID, so that alone does not prove it. But a database loses commits
 * only by a restart or a promotion. So `source` is a separate copy, and the result false, if `current` started before
 * `source` and has no later PostgreSQL timeline.
 */
function descendsFrom(current: JournalOrigin | undefined, source: JournalOrigin | undefined): boolean {
  if (current === undefined || current.tables !== source?.tables) return false;
  return current.startedMs >= source.startedMs || current.timeline > source.timeline;
}
