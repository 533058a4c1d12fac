/**
 * The port to the database that holds a journal. Each method is atomic, and holds no lock while it waits for this
 * server.
 *
 * Any method may reject with `JournalUnavailableError`. The outcome is then unknown: the operation may have taken
 * effect, and may still do so later. Every operation is therefore safe to repeat. Any other rejection is permanent.
 */

/** The version of the tables and of the batch encoding. */
export const journalFormat = 1;

/** A batch boundary: the index of an entry, and the chain hash of all batches up to it. */
export interface JournalPosition {
  readonly index: number;
  readonly hash: Uint8Array;
}

/** A term number and the ID of its leader (`holder`). Before the first term, both fields are zero. */
export interface JournalTerm {
  readonly term: number;
  readonly holder: bigint;
}

/** A complete copy of the state at `index`, stored in chunks. */
export interface Checkpoint {
  readonly id: number;
  readonly index: number;
  readonly chunkCount: number;
  readonly sizeBytes: number;
}

/** The one row that describes the journal. Its position is that of the last batch. */
export interface JournalHead extends JournalPosition, JournalTerm {
  readonly format: number;
  readonly clusterId: bigint;
  /** The index up to which batches may have been deleted. It is never greater than the checkpoint's index. */
  readonly trimmedIndex: number;
  readonly checkpoint: Checkpoint | undefined;
  /** The size of the batches that were appended since the last checkpoint was published. */
  readonly appendedBytes: number;
  /** Why the journal was stopped. If it is set, no server may use the journal, and nothing can be appended. */
  readonly stopReason: string | undefined;
  /** True if the journal was created by an embedded server that compacts the key history by default. */
  readonly compactsByDefault?: true;
}

/**
 * A committed batch. Its position is that of its last entry. Its term is the term in which it was committed, or the new
 * term if the batch begins one.
 */
export interface StoredBatch extends JournalPosition, JournalTerm {
  readonly data: Uint8Array;
}

/** Identifies the database instance that served a read. */
export interface JournalOrigin {
  /**
   * An ID of the journal's tables. Physical copies and standbys have the same ID; a database that was loaded from a
   * dump does not.
   */
  readonly tables: string;
  /** The PostgreSQL timeline ID, which increases when a standby is promoted; 0 if the database hides it. */
  readonly timeline: number;
  /** When the database server started, in Unix milliseconds on its own clock. */
  readonly startedMs: number;
  /** An opaque key that changes whenever one of the other fields does. */
  readonly instance: string;
}

/** Returns a key that changes with a new timeline or a loaded dump, but not with a restart or a copied volume. */
export function historyOf(origin: JournalOrigin | undefined): string {
  return `${origin?.tables}/${origin?.timeline}`;
}

/** Returns whether `historyOf` outlasts a restart. A database that hides its identity is known only by its instance. */
export function isIdentified(origin: JournalOrigin | undefined): boolean {
  return origin !== undefined && origin.tables !== origin.instance;
}

/** Named values, each with the time since it was written, on the database's clock. They are not part of the log. */
export type Timers = ReadonlyMap<string, { readonly value: string; readonly ageMs: number }>;

/** The timer that names the last term to keep the timers of leases. Without it, a new leader trusts none of them. */
export const leaderTimer = "leader";

/** Maps the name of a timer to the value with which it restarts, or to undefined if it is to be deleted. */
export type TimerChanges = Map<string, string | undefined>;

/** `request` says that a batch has only messages between two servers. */
export type HintKind = "change" | "request";

/** A notice that a writer has appended up to an index. */
export interface Hint {
  readonly kind: HintKind;
  readonly writer: bigint;
  readonly index: number;
}

/** A batch to append. `writer` and `sequence` identify it: it is stored at most once, however often it is sent. */
export interface AppendRequest {
  readonly clusterId: bigint;
  readonly writer: bigint;
  readonly sequence: number;
  readonly entryCount: number;
  readonly data: Uint8Array;
  /** The SHA-256 of `data`. The new chain hash is the SHA-256 of the previous chain hash followed by this digest. */
  readonly digest: Uint8Array;
  /**
   * A journal index that the writer read before its first attempt at this append. The append is refused if the journal
   * ends before this index or has been trimmed beyond it, because an earlier attempt could then not be recognized.
   */
  readonly afterIndex: number;
  /**
   * The database in which the writer has verified its history. If the append reaches another database, it stores
   * nothing and rejects with `JournalUnavailableError`. If undefined, any database is accepted.
   */
  readonly origin?: JournalOrigin | undefined;
  /**
   * The new term that this batch begins, if any. The append is refused unless the current term is the one before it.
   */
  readonly claim: JournalTerm | undefined;
  /** The change hint that the append sends to the other servers, so that they read the journal; undefined for none. */
  readonly hint: HintKind | undefined;
}

/** The result of an append: the stored batch without its data, or the reason why this attempt stored nothing. */
export type AppendResult = Omit<StoredBatch, "data"> | "duplicate" | "refused";

/** The journal head and the batches after an index, both read at the same moment from the primary database. */
export interface JournalReading {
  readonly head: JournalHead;
  /** Consecutive batches. They may end before the head, to bound the size of the response. */
  readonly batches: readonly StoredBatch[];
  /** The database instance that served the read. Undefined if the database cannot identify itself. */
  readonly origin: JournalOrigin | undefined;
}

/** A server's row in the list of live servers. */
export interface ServerRecord {
  readonly id: bigint;
  /** An ID of the server's process, so that two processes with the same server ID are detected. */
  readonly session: bigint;
  /** The server's description (`ServerInfo` as JSON), which is opaque to the database. */
  readonly info: string;
}

/** A row that has not expired, and the time until it does. */
export interface LiveRecord extends ServerRecord {
  readonly leftMs: number;
}

/** A request that keeps a server's row alive for `ttlMs` on the database's clock. */
export interface Heartbeat extends ServerRecord {
  readonly ttlMs: number;
  /** Whether to replace this server's row in the database if another session has registered it. */
  readonly takesOver: boolean;
}

/** The result of a pulse: what a heartbeat and a read without batches would have returned. */
export interface Pulse {
  readonly head: JournalHead;
  /** The `instance` of the database's `JournalOrigin`; undefined if the database cannot identify itself. */
  readonly instance: string | undefined;
  /** The other live servers. Undefined if this session has no row to renew. */
  readonly others: readonly LiveRecord[] | undefined;
}

/** Identifies a checkpoint that is being written. It is fenced: a later term or draft invalidates it. */
export interface CheckpointDraft {
  readonly clusterId: bigint;
  readonly term: number;
  readonly id: number;
}

/** The parameters of `publishCheckpoint`, which makes a draft the journal's checkpoint. */
export interface CheckpointPublication {
  readonly checkpoint: Checkpoint;
  /** The new `trimmedIndex`, unless the current one is greater. */
  readonly trimmedIndex: number;
  /**
   * The chain hash with which a restored journal begins at the checkpoint. Setting it also clears the journal's stop
   * reason.
   */
  readonly initialHash?: Uint8Array;
}

/**
 * One server's connections to the database. If an operation rejects with `JournalUnavailableError`, its outcome is
 * unknown.
 */
export interface JournalDatabase {
  /** The name of the database for use in messages. It contains no password. */
  readonly location: string;
  /** The flag or option that names the database, for use in messages. */
  readonly setting: string;
  /**
   * Whether the database is delivering change hints to this server. Without them, the server must poll the journal more
   * often.
   */
  readonly hasHints: boolean;
  /** The time since the database's clock was last seen to step. Absent if it cannot, and infinite before. */
  readonly sinceClockStepMs?: number;
  /** Sets the listener for hints that another writer has appended up to an index. Hints may be lost. */
  onHint(listener: (hint: Hint) => void): void;
  /**
   * Returns the head, or undefined if the database holds no journal. Checks that this server has the privileges it
   * needs.
   */
  open(): Promise<JournalHead | undefined>;
  /** Creates an empty journal unless one exists. Concurrent calls are safe: only the first takes effect. */
  create(initial: Pick<JournalHead, "clusterId" | "hash" | "stopReason" | "compactsByDefault">): Promise<void>;
  append(request: AppendRequest): Promise<AppendResult>;
  /** Commits a write that changes nothing, over the connection and with the privileges and durability of an append. */
  probeWrite(): Promise<void>;
  /**
   * Does all the periodic work of an idle server in one transaction: commits as `probeWrite` does, renews this
   * session's row, and returns the head. It never creates a row or shortens its life, so a late pulse is harmless.
   */
  pulse(heartbeat: Omit<Heartbeat, "takesOver">): Promise<Pulse>;
  read(afterIndex: number): Promise<JournalReading>;
  /** Stops the journal by setting its stop reason, unless it already has one. */
  stopJournal(clusterId: bigint, reason: string): Promise<void>;
  /** Clears the journal's stop reason, if it is `reason`. */
  resumeJournal(reason: string): Promise<void>;
  /** Returns all timers, and by default creates their table if necessary. A missing privilege is a `JournalError`. */
  readTimers(options?: { readonly createsTable: boolean }): Promise<Timers>;
  /** Changes timers, as durably as an append. Returns false, and changes nothing, if `term` is given and is over. */
  writeTimers(changes: TimerChanges, term?: number): Promise<boolean>;
  /**
   * Writes this server's row. Returns the rows of all other live servers, or "taken" if another session owns the ID.
   */
  heartbeat(heartbeat: Heartbeat): Promise<readonly LiveRecord[] | "taken">;
  /** Deletes the rows that have expired, and this server's own row if `self` is given. */
  removeServers(self?: Pick<ServerRecord, "id" | "session">): Promise<void>;
  /**
   * Begins a draft checkpoint, and deletes the chunks of abandoned drafts. Returns undefined if the leader's term is
   * over.
   */
  beginCheckpoint(leader: Omit<CheckpointDraft, "id">): Promise<CheckpointDraft | undefined>;
  /** Stores a chunk. Returns false if the draft is no longer valid. */
  writeChunk(draft: CheckpointDraft, chunk: { readonly number: number; readonly data: Uint8Array }): Promise<boolean>;
  /** Makes a draft the journal's checkpoint. Returns false, and changes nothing, if the draft is no longer valid. */
  publishCheckpoint(draft: CheckpointDraft, publication: CheckpointPublication): Promise<boolean>;
  /**
   * Returns one chunk of a checkpoint, or undefined if the chunk has been deleted because there is a newer checkpoint.
   */
  readChunk(checkpointId: number, number: number): Promise<Uint8Array | undefined>;
  /** Deletes the batches up to `trimmedIndex` and the chunks of older checkpoints, and lets their space be reused. */
  trim(): Promise<void>;
  /** Closes all connections. Operations in progress reject. */
  close(): Promise<void>;
}

/**
 * Thrown if the database did not respond, or cannot serve requests at the moment. The operation may have taken effect.
 */
export class JournalUnavailableError extends Error {
  override readonly name = "JournalUnavailableError";
}

/** Thrown if the journal cannot be used until an operator acts. The message names the cause and the remedy. */
export class JournalError extends Error {
  override readonly name = "JournalError";
}
