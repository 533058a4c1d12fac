/**
 * Implements the replicated log with a journal in a database. Proposals go through the `Appender`, and committed
 * entries and read indexes come from the `Tail`. Messages between servers, and leader-only entries that were committed
 * after their term ended, are delivered as empty entries.
 *
 * While a large entry is applied in slices, later entries queue up. Messages and term changes are handled ahead of that
 * queue, as they are under Raft.
 *
 * The journal is polled on every tick, unless hints report changes and a recent read or pulse has shown that none was
 * missed. Between ticks, `PollSchedule` chooses between change hints and extra polls.
 */

import { type Entry, emptyConfState, noBytes, noNode, type ProposeResult } from "@etcd-ts/raft";
import { assert, required } from "../../lib/assert.ts";
import {
  type LocalState,
  type LogConsumer,
  type ReplicatedLog,
  requestTimeoutMs,
  type Submission,
} from "../../member/index.ts";
import type { OpenDigest } from "../../ports/index.ts";
import type { WantedEntries } from "../../storage/wal/index.ts";
import { Appender } from "./appender.ts";
import { decodeBatch, initialHash, recordKinds } from "./batch.ts";
import { anchorsAfter, entriesOf } from "./batch-entries.ts";
import type {
  JournalDatabase,
  JournalHead,
  JournalOrigin,
  JournalPosition,
  JournalUnavailableError,
  Pulse,
} from "./database.ts";
import { Interruptions } from "./interruptions.ts";
import { JournalLeader } from "./journal-leader.ts";
import type { JournalMetrics } from "./journal-metrics.ts";
import { livenessMs, pulseValidityMs } from "./liveness.ts";
import type { SurvivedLosses } from "./lost-entries.ts";
import type { MessageRole } from "./mailbox.ts";
import { PollSchedule, type PollScheduleParts } from "./poll-schedule.ts";
import { readAnchors, readOrigin, readPosition, writeAnchors, writeOrigin, writePosition } from "./position-record.ts";
import { Tail, type VerifiedBatch } from "./tail.ts";
import { WriteMonitor } from "./write-monitor.ts";

const warningPauseMs = 5_000;
/**
 * The maximum number of bytes that are read from the journal while the store is busy. Reading continues up to this
 * limit, because lease renewals and liveness depend on it.
 */
const busyBytesMax = 16 * 1024 * 1024;
/** The estimated memory use of an entry in bytes, apart from its data. */
const entryOverheadBytes = 128;

/** A group of entries that was read from the journal and is not fully applied yet. */
interface Delivery {
  readonly batches: readonly VerifiedBatch[];
  readonly entries: readonly Entry[];
  /** The journal position after the last entry. */
  readonly last: JournalPosition;
  readonly committedAfterMs: number;
}

/** Dependencies and callbacks of `JournalLog`. */
export interface JournalLogParts {
  readonly local: LocalState;
  readonly database: JournalDatabase;
  readonly openDigest: OpenDigest;
  readonly metrics: JournalMetrics;
  /** The journal head when this server started. Messages up to that position are not delivered. */
  readonly head: JournalHead;
  readonly survivedLosses: SurvivedLosses;
  /** Returns the other live servers. */
  others: PollScheduleParts["others"];
  awaitsResponse: PollScheduleParts["awaitsResponse"];
  /** Sends a pulse. Returns undefined, and sends nothing, if this server needs separate heartbeats at the moment. */
  pulse(): Promise<Pulse> | undefined;
  /**
   * Receives a message that a server wrote to the journal. The entries before it have been applied, unless a large
   * entry is delaying them.
   */
  onMessage(data: Uint8Array): void;
}

/** One server's view of the journal. See `ReplicatedLog` for the documentation of the methods that implement it. */
export class JournalLog implements ReplicatedLog {
  readonly leader: JournalLeader;
  /** Resolves once a read has shown that the journal contains this server's history. */
  readonly verified: Promise<void>;
  readonly interruptions = new Interruptions();
  /** The last failure of a database operation, and its time. */
  lastFailure: { readonly message: string; readonly timeMs: number } | undefined;
  isStopped = false;
  readonly #parts: JournalLogParts;
  readonly #appender: Appender;
  readonly #tail: Tail;
  readonly #polls: PollSchedule;
  readonly #writes: WriteMonitor;
  /**
   * The queue of deliveries to apply; the first is being applied. It is empty between event loop turns, unless the
   * consumer is paused.
   */
  readonly #deliveries: Delivery[] = [];
  /** The journal position that was stored before the first queued `Delivery` began to be applied. */
  #positionBefore: JournalPosition;
  /** Bytes that were read since the local store became busy. */
  #busyBytes = 0;
  #onVerified = (): void => {};
  #attached: LogConsumer | undefined;
  #head: JournalHead;
  /**
   * The index that this server must apply to count as caught up: the head's index in the first read after startup or
   * lost contact.
   */
  #catchUpIndex: number | undefined;
  /** A lower bound for the commit time of every entry that has not been applied yet. */
  #completeMs = Number.NEGATIVE_INFINITY;
  /**
   * A journal head that this server has read but not applied yet. Every entry after `index` was committed after
   * `timeMs`.
   */
  #milestone: { readonly index: number; readonly timeMs: number } | undefined;
  #contactMs = 0;
  #warnedMs: number | undefined;

  constructor(parts: JournalLogParts) {
    this.#parts = parts;
    const { local, database, metrics } = parts;
    const { ports, options, state, memberId } = local;
    this.leader = new JournalLeader(local, parts.head);
    this.verified = new Promise((resolve) => {
      this.#onVerified = resolve;
    });
    this.#head = parts.head;
    this.#positionBefore = this.#storedPosition;
    this.#milestone = { index: parts.head.index, timeMs: ports.clock.nowMs() };

    const writer = ports.random.uint64();
    const shared = {
      ...parts,
      clock: ports.clock,
      onFatal: local.events.failed.emit,
      clusterId: parts.head.clusterId,
      onUnavailable: (error: JournalUnavailableError) => this.reportUnavailable(error),
    };
    const hasHints = () => database.hasHints;
    this.#polls = new PollSchedule({ ...shared, tickMs: options.heartbeatMs, hasHints, poll: () => this.poll() });
    this.#tail = new Tail(
      {
        ...shared,
        serverName: `${options.name} (${memberId.toString(16)})`,
        appliedOrigin: () => readOrigin(state.backend),
        appliedRevision: () => state.store.currentRevision,
        anchors: () => this.#anchors(),
        isPaused: () => this.#isBusy && this.#busyBytes >= busyBytesMax,
        deliver: (batches) => this.#deliverInParts(batches),
        loadCheckpoint: (head) => this.#loadCheckpoint(head),
        onHead: (head, askedMs) => this.#onHead(head, askedMs),
        readBytes: metrics.readBytes,
      },
      this.#storedPosition,
    );
    this.#writes = new WriteMonitor({
      ...shared,
      timeoutMs: livenessMs(options),
      // Keep-alives sent to other servers arrive through journal commits, so time in which nothing can be committed
      // must not count against a lease's TTL.
      onCommitDue: (committed) => void state.lessor.clock.during(committed),
      isAppending: () => !this.#appender.isIdle,
      appendEmptyEntry: () => this.propose([noBytes]),
      probeWrite: () => this.#probeWrite(),
    });
    this.#appender = new Appender({
      ...shared,
      writer,
      giveUpMs: requestTimeoutMs(options),
      readIndex: () => this.#tail.knownIndex,
      origin: () => this.#tail.origin,
      hintFor: (content) => this.#polls.hintFor(content),
      onOutcome: (isCommitted) => this.#writes.onAppend(isCommitted),
      onAppended: (batch, tookMs) => {
        // Proposals that were dropped because the queue was full can be retried.
        this.#consumer.retryProposals?.();
        if (batch === undefined) return this.#tail.poll();
        metrics.appendSeconds.observe(tookMs / 1000);
        metrics.appendedBytes.inc(batch.data.length);
        this.#tail.offer(batch);
      },
    });
    database.onHint((hint) => {
      if (hint.writer !== writer && hint.index > this.#tail.position.index)
        this.#polls.onHint(hint.kind, this.leader.isSelf);
    });
  }

  get applyLag(): number {
    return this.#tail.knownIndex - this.#tail.position.index;
  }

  /** The highest index that is known to be committed. */
  get committedIndex(): number {
    return this.#tail.knownIndex;
  }

  /** The journal head as of the last read. While a checkpoint is being installed, it names that checkpoint. */
  get head(): JournalHead {
    return this.#head;
  }

  /** The database in which this server has last verified its history. */
  get origin(): JournalOrigin | undefined {
    return this.#tail.origin;
  }

  /** Whether everything that was proposed or sent has been appended or abandoned. */
  get isFlushed(): boolean {
    return this.#appender.isIdle;
  }

  /**
   * Whether this server has committed to the journal within the timeout. If not, it reports no leader and does not act
   * as leader.
   */
  get isWritable(): boolean {
    return this.#writes.isWritable;
  }

  /**
   * Whether half of the timeout has passed without a read or without a commit, so that this server may soon lose
   * contact.
   */
  get isLate(): boolean {
    return Math.max(this.#contactAgeMs, this.#writes.silenceMs) > livenessMs(this.#parts.local.options) / 2;
  }

  get #contactAgeMs(): number {
    return this.#parts.local.ports.clock.nowMs() - this.#contactMs;
  }

  get #consumer(): LogConsumer {
    assert(this.#attached !== undefined, "a consumer is attached before the log is used");
    return this.#attached;
  }

  /** The journal position of the local state, which is stored together with that state. */
  get #storedPosition(): JournalPosition {
    const { local, openDigest, head } = this.#parts;
    return readPosition(local.state.backend) ?? { index: 0, hash: initialHash(openDigest, head.clusterId) };
  }

  async #anchors(): Promise<readonly JournalPosition[]> {
    await this.#consumer.paused?.();
    return readAnchors(this.#parts.local.state.backend, this.#tail.position);
  }

  #storePosition(position: JournalPosition): void {
    const { backend } = this.#parts.local.state;
    writePosition(backend, position);
    writeOrigin(backend, this.#tail.origin);
  }

  get #firstDelivery(): Delivery {
    return required(this.#deliveries[0], "a delivery stays queued until all of it is applied");
  }

  get #isBusy(): boolean {
    return this.#deliveries.length > 0 || this.#parts.local.commitScheduler.overloaded;
  }

  attach(consumer: LogConsumer): void {
    this.#attached = consumer;
  }

  resumeBatch(applyRest: () => void): void {
    if (this.#applyFirst(applyRest)) this.#applyQueued();
  }

  /** Reads the journal without waiting for the next tick. */
  poll(): void {
    this.#tail.poll();
  }

  propose(batch: readonly Uint8Array[], term?: number, submission?: Submission): ProposeResult {
    const kind = term === undefined ? recordKinds.entry : recordKinds.duty;
    const records = batch.map((data) => ({ kind, term: term ?? 0, data }));
    return this.#appender.add({ records, submission }) ? "accepted" : "dropped";
  }

  /** Sends a message to all servers, including this one. Returns false if it was dropped; it can also be lost later. */
  send(data: Uint8Array, role: MessageRole | undefined): boolean {
    return this.#appender.add({ records: [{ kind: recordKinds.message, term: 0, data }], role });
  }

  /** Tries to begin the term after `afterTerm`. It has no effect if that term has begun already. */
  claim(afterTerm: number, holder: bigint): void {
    this.#appender.claim({ term: afterTerm + 1, holder });
  }

  withNextBatch(propose: () => void): void {
    this.#appender.beforeNextBatch(propose);
  }

  requestReadIndex(context: Uint8Array): void {
    // Like a Raft member without a quorum, a server that cannot write serves no linearizable reads, so /readyz fails.
    if (!this.isWritable) return;
    this.#tail.readHead((index) => this.#consumer.confirmReads([{ index, context }]));
  }

  atEndOfTurn(input: () => void): void {
    this.#parts.local.ports.clock.endOfTurn(input);
  }

  tick(): void {
    if (this.isStopped) return;
    this.#checkContact();
    this.#writes.probe();

    const { options } = this.#parts.local;
    const isUpToDate = this.leader.isCurrent && this.#tail.isSettled && this.#contactAgeMs < pulseValidityMs(options);
    if (this.#polls.canMissHints || !isUpToDate) this.#tail.poll();
  }

  stop(): void {
    this.isStopped = true;
    this.#polls.stop();
    this.#appender.stop();
    this.#tail.stop();
  }

  /** Resolves when no read and no checkpoint load is in progress. */
  idle(): Promise<void> {
    return this.#tail.idle();
  }

  /** Reads applied entries again, as far as the journal still has them. Rejects if the database is unavailable. */
  async readEarlier({ firstIndex, lastIndex, consume }: WantedEntries): Promise<void> {
    for (let next = firstIndex; next <= lastIndex; ) {
      const { batches } = await this.#parts.database.read(next - 1);
      const decoded = batches.map((batch) => ({ ...batch, records: decodeBatch(batch.data) }));
      const entries = entriesOf(decoded, () => {}).filter(({ index }) => index >= next && index <= lastIndex);
      if (entries[0]?.index !== next) return;
      await consume(entries);
      next += entries.length;
    }
  }

  /** Counts a failed database operation, and logs it unless another was logged recently. */
  reportUnavailable(error: JournalUnavailableError): void {
    const { clock, log } = this.#parts.local.ports;
    const { metrics, database } = this.#parts;
    if (this.isStopped) return;
    metrics.failures.inc();
    this.lastFailure = { message: error.message, timeMs: clock.nowMs() };
    if (this.#warnedMs !== undefined && clock.nowMs() - this.#warnedMs < warningPauseMs) return;
    this.#warnedMs = clock.nowMs();
    log.warn("journal operation failed; retrying", { journal: database.location, error: error.message });
  }

  async #probeWrite(): Promise<void> {
    const { database, local, pulse } = this.#parts;
    const askedMs = local.ports.clock.nowMs();
    const pulsing = pulse();

    if (pulsing === undefined) await database.probeWrite();
    else this.#tail.confirm(await pulsing, askedMs);
  }

  #checkContact(): void {
    const { options, ports } = this.#parts.local;
    const silenceMs = Math.max(this.#contactAgeMs, this.#writes.silenceMs);
    if (silenceMs <= livenessMs(options)) return;

    const nowMs = ports.clock.nowMs();
    if (this.#contactMs > 0) this.interruptions.recordOutage(nowMs - silenceMs, nowMs);
    if (this.leader.isCurrent) this.#lose();
  }

  #lose(): void {
    this.#catchUpIndex = undefined;
    this.leader.lose();
  }

  #onHead(head: JournalHead, askedMs: number): void {
    // Check for lost contact first: after a pause of this process, a response can arrive before the tick that would
    // notice the pause.
    this.#checkContact();
    this.#parts.metrics.reads.inc();
    this.#head = head;
    this.#contactMs = this.#parts.local.ports.clock.nowMs();
    this.interruptions.recordInstance(this.origin?.instance, this.#contactMs);

    const { index } = this.#tail.position;
    this.#passMilestone(index);
    this.#milestone ??= { index: head.index, timeMs: askedMs };
    this.#passMilestone(index);
    if (index >= head.index || this.#deliveries.length > 0) this.leader.observe(head);
    this.#catchUpIndex ??= head.index;
    if (this.#consumer.appliedIndex() >= this.#catchUpIndex && this.isWritable) this.leader.caughtUp();
    this.#polls.onRead();
    this.#onVerified();
  }

  #passMilestone(index: number): void {
    if (this.#milestone === undefined || index < this.#milestone.index) return;
    this.#completeMs = this.#milestone.timeMs;
    this.#milestone = undefined;
  }

  /**
   * Delivers the batches up to `#milestone` first, and then the rest separately, because the rest are known to have
   * been committed after the milestone's time.
   */
  #deliverInParts(batches: readonly VerifiedBatch[]): void {
    const milestoneIndex = this.#milestone?.index ?? 0;
    const earlier = batches.filter(({ index }) => index <= milestoneIndex);
    if (earlier.length > 0) this.#deliver(earlier);
    if (earlier.length === batches.length || this.isStopped) return;
    this.#passMilestone(milestoneIndex);
    this.#deliver(batches.slice(earlier.length));
  }

  #deliver(batches: readonly VerifiedBatch[]): void {
    const { head: headAtStart, onMessage } = this.#parts;
    const messages: Uint8Array[] = [];
    const entries = entriesOf(batches, (index, message) => {
      if (index > headAtStart.index) messages.push(message);
    });
    const last = required(batches.at(-1), "a delivery has at least one batch");
    if (!this.#isBusy) this.#busyBytes = 0;
    else for (const { data } of entries) this.#busyBytes += data.length + entryOverheadBytes;

    if (this.#deliveries.push({ batches, entries, last, committedAfterMs: this.#completeMs }) === 1) {
      this.#applyQueued();
      this.#consumer.paused?.()?.catch(this.#parts.local.events.failed.emit);
    }

    if (this.isStopped) return;
    this.leader.observe(last);
    for (const message of messages) onMessage(message);
    this.#polls.onChanged({ batchCount: batches.length, hasEntries: messages.length < entries.length });
  }

  #applyQueued(): void {
    const { state, options } = this.#parts.local;
    while (this.#deliveries.length > 0 && !this.isStopped) {
      const { batches, entries, last } = this.#firstDelivery;
      this.#positionBefore = this.#storedPosition;
      const anchors = readAnchors(state.backend, this.#positionBefore);
      writeAnchors(state.backend, last, anchorsAfter(batches, anchors, options.snapshotCatchupEntries));

      // Stage the new position before applying the entries, because a backend commit can begin as soon as the last
      // entry is applied, though not before.
      this.#storePosition(last);
      if (!this.#applyFirst(() => this.#consumer.apply(entries))) return;
    }
  }

  /**
   * Starts or continues to apply the first `Delivery` in the queue, and returns whether all of its entries are applied.
   */
  #applyFirst(apply: () => void): boolean {
    const { last, committedAfterMs } = this.#firstDelivery;
    try {
      // A login entry has no timestamp, so its token's TTL counts from the earliest moment at which the entry can have
      // been committed.
      this.#parts.local.state.auth.tokens.backdate(committedAfterMs, apply);
    } finally {
      // If an entry could not be applied, reset the stored position, so that the next start reads its batch again.
      if (this.#consumer.appliedIndex() !== last.index && this.#consumer.paused?.() === undefined)
        this.#storePosition(this.#positionBefore);
    }

    if (this.#consumer.appliedIndex() !== last.index) return false;
    this.#deliveries.shift();
    return true;
  }

  async #loadCheckpoint(head: JournalHead): Promise<JournalPosition> {
    assert(head.checkpoint !== undefined, "a trimmed journal has a checkpoint");

    const { index } = head.checkpoint;
    const { term } = head;
    this.#head = head;
    this.#lose();
    await this.#consumer.paused?.();

    const snapshot = { data: noBytes, metadata: { index, term, confState: emptyConfState() } };
    await this.#consumer.installSnapshot(snapshot, { term, vote: noNode, commit: index });
    return this.#storedPosition;
  }
}
