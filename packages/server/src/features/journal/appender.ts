/**
 * Appends records to the journal, one batch at a time. Records that arrive meanwhile form the next batch, so the
 * database sees one commit per server and round trip, not one per request.
 *
 * A batch with an unknown outcome is sent again under the same ID, which the database stores at most once, without the
 * proposals whose clients have given up. After `giveUpMs` it is abandoned: its requests have timed out by then, but it
 * is still applied if it turns up in the journal.
 *
 * The queue is bounded: records are refused while it holds `batchBytesMax` bytes or more.
 */
import { waitMs } from "../../lib/wait.ts";
import type { Submission } from "../../member/index.ts";
import type { Clock, OpenDigest } from "../../ports/index.ts";
import { encodeBatch, type JournalRecord, recordKinds, sha256 } from "./batch.ts";
import {
  type AppendRequest,
  type AppendResult,
  type HintKind,
  type JournalDatabase,
  type JournalOrigin,
  type JournalTerm,
  JournalUnavailableError,
  type StoredBatch,
} from "./database.ts";
import type { MessageRole } from "./mailbox.ts";
import type { BatchContent } from "./poll-schedule.ts";

const batchBytesMax = 4 * 1024 * 1024;
/**
 * The bytes that each record adds to the queue's size beyond its data, so that the number of empty records is bounded
 * too.
 */
const recordOverheadBytes = 64;
const firstRetryMs = 10;
const retryMsMax = 250;

/** Dependencies and callbacks of `Appender`. */
export interface AppenderParts {
  readonly database: JournalDatabase;
  readonly clock: Clock;
  readonly openDigest: OpenDigest;
  readonly clusterId: bigint;
  /** A random ID that identifies this process as the writer of a batch. */
  readonly writer: bigint;
  readonly giveUpMs: number;
  /** Returns the last index that this server has read. */
  readIndex(): number;
  /** Returns the identity of the database instance in which this server last verified its history. */
  origin(): JournalOrigin | undefined;
  /** Returns the change hint, if any, that the next batch must send to the other servers. */
  hintFor(content: BatchContent): HintKind | undefined;
  /**
   * Called when an append has ended. `batch` is set if this attempt stored it; otherwise the caller must read the
   * journal.
   */
  onAppended(batch: (StoredBatch & { readonly digest: Uint8Array }) | undefined, tookMs: number): void;
  /** Called when a batch is known to be committed, or has been abandoned with an unknown outcome. */
  onOutcome(isCommitted: boolean): void;
  onUnavailable(error: JournalUnavailableError): void;
  onFatal(error: Error): void;
}

/**
 * Records that were added together. If `submission` is set, the records are its proposals, and share one kind and term.
 */
interface Group {
  readonly records: readonly JournalRecord[];
  readonly submission?: Submission | undefined;
  /** Set if the record is a message to one server. */
  readonly role?: MessageRole | undefined;
}

/** A batch that is being appended, with the groups of records from which it was built. */
interface Batch {
  readonly groups: readonly Group[];
  /** The request as it was last sent. A retry may leave out abandoned proposals. */
  request: AppendRequest;
}

/** Batches records and appends each batch at most once. */
export class Appender {
  readonly #parts: AppenderParts;
  #queue: Group[] = [];
  #queuedBytes = 0;
  #claim: JournalTerm | undefined;
  #collectors: (() => void)[] = [];
  #sequence = 0;
  /** Whether a batch is in flight, or is due at the end of this turn. */
  #isBusy = false;
  #isStopped = false;

  constructor(parts: AppenderParts) {
    this.#parts = parts;
  }

  /** Whether nothing is queued or in flight. */
  get isIdle(): boolean {
    return !this.#isBusy;
  }

  /** Queues records for the next batch, all or none. Returns false if the queue is full or the appender has stopped. */
  add(group: Group): boolean {
    if (this.#isStopped || this.#queuedBytes >= batchBytesMax) return false;
    this.#queue.push(group);
    for (const { data } of group.records) this.#queuedBytes += data.length + recordOverheadBytes;
    this.#schedule();
    return true;
  }

  /**
   * Tries to begin a new term, in a separate batch that is sent ahead of the queued records. Replaces an earlier claim
   * that has not been sent yet.
   */
  claim(term: JournalTerm): void {
    this.#claim = term;
    this.#schedule();
  }

  /** Runs `collect` just before the next batch is closed. */
  beforeNextBatch(collect: () => void): void {
    this.#collectors.push(collect);
    this.#schedule();
  }

  /** Stops the appender permanently. A batch in flight may still be committed. */
  stop(): void {
    this.#isStopped = true;
  }

  #schedule(): void {
    if (this.#isBusy) return;
    this.#isBusy = true;
    this.#parts.clock.endOfTurn(() => this.#sendNext());
  }

  #sendNext(): void {
    const batch = this.#isStopped ? undefined : this.#closeBatch();
    this.#isBusy = false;

    if (batch === undefined) {
      if (this.#collectors.length > 0 && !this.#isStopped) this.#schedule();
      return;
    }

    this.#isBusy = true;
    const { clock, onAppended, onOutcome, onFatal } = this.#parts;
    const startedMs = clock.nowMs();
    this.#append(batch)
      .then((result) => {
        if (this.#isStopped) return;
        if (result !== "refused") onOutcome(result !== "unknown");
        // Send the next batch first, so that the database works on it while this one is applied.
        this.#sendNext();
        const { data, digest } = batch.request;
        onAppended(typeof result === "object" ? { ...result, data, digest } : undefined, clock.nowMs() - startedMs);
      })
      .catch(onFatal);
  }

  #closeBatch(): Batch | undefined {
    const { clusterId, writer, readIndex, hintFor } = this.#parts;
    const claim = this.#claim;
    this.#claim = undefined;
    const groups: readonly Group[] = claim === undefined ? this.#collect() : [{ records: [emptyEntry] }];
    const records = groups.flatMap((group) => group.records);
    if (records.length === 0) return undefined;

    const sequence = ++this.#sequence;
    const content = this.#encode(records, sequence);
    const hint = hintFor(contentOf(groups));
    return { groups, request: { clusterId, writer, sequence, ...content, afterIndex: readIndex(), claim, hint } };
  }

  #collect(): Group[] {
    for (const collect of this.#collectors.splice(0)) collect();
    const groups = this.#queue;
    this.#queue = [];
    this.#queuedBytes = 0;
    return groups;
  }

  #encode(records: readonly JournalRecord[], sequence: number): Pick<AppendRequest, "entryCount" | "data" | "digest"> {
    const { writer, openDigest } = this.#parts;
    const data = encodeBatch(records, { writer, sequence });
    return { entryCount: records.length, data, digest: sha256(openDigest, data) };
  }

  /**
   * Removes from a batch the proposals whose clients have given up. The batch keeps its ID, so the database stores
   * either this version or an earlier one, never both.
   */
  #dropAbandoned(batch: Batch): void {
    const { groups, request } = batch;
    const awaited = groups.flatMap(
      ({ records, submission }) => submission?.takeForResend().map((data) => ({ ...records[0]!, data })) ?? records,
    );
    if (awaited.length === request.entryCount) return;

    batch.request = { ...request, ...this.#encode(awaited.length > 0 ? awaited : [emptyEntry], request.sequence) };
  }

  async #append(batch: Batch): Promise<AppendResult | "unknown"> {
    const { database, clock, giveUpMs, origin, onUnavailable } = this.#parts;
    const deadlineMs = clock.nowMs() + giveUpMs;
    for (let retries = 0; ; retries++) {
      try {
        const result = await database.append({ ...batch.request, origin: origin() });
        // Propose again only if the first attempt was refused. If a retry is refused, an earlier attempt may still have
        // been stored.
        if (result === "refused" && retries === 0)
          for (const group of batch.groups.toReversed()) group.submission?.repeat();
        return result;
      } catch (error) {
        if (this.#isStopped) return "unknown";
        if (!(error instanceof JournalUnavailableError)) throw error;
        onUnavailable(error);
      }

      await waitMs(clock, Math.min(firstRetryMs * 2 ** retries, retryMsMax));
      if (this.#isStopped || clock.nowMs() >= deadlineMs) return "unknown";
      this.#dropAbandoned(batch);
    }
  }
}

const emptyEntry: JournalRecord = { kind: recordKinds.entry, term: 0, data: new Uint8Array(0) };

function contentOf(groups: readonly Group[]): BatchContent {
  if (groups.some(({ role }) => role === undefined)) return "changes";
  return groups.some(({ role }) => role === "request") ? "requests" : "responses";
}
