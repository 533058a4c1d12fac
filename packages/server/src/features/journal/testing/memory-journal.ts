/** A journal database in memory. Tests decide when each operation runs and whether its caller learns the outcome. */
import type { OpenDigest } from "../../../ports/index.ts";
import { sha256 } from "../batch.ts";
import {
  type AppendRequest,
  type AppendResult,
  type CheckpointDraft,
  type CheckpointPublication,
  type Heartbeat,
  type Hint,
  type JournalDatabase,
  JournalError,
  type JournalHead,
  type JournalOrigin,
  type JournalReading,
  JournalUnavailableError,
  journalFormat,
  type LiveRecord,
  type Pulse,
  type ServerRecord,
  type StoredBatch,
  type TimerChanges,
  type Timers,
} from "../database.ts";

/** The maximum number of batches per read. It is small, so that catching up takes several reads in tests. */
const readBatchesMax = 8;

/** One server's connection to the database. */
export interface JournalLink {
  /**
   * Simulates the transport of an operation: runs it at most once, at any time, and resolves with its result or rejects
   * with `JournalUnavailableError`.
   */
  carry<T>(operation: () => T): Promise<T>;
  /** Delivers a hint by calling `deliver`, or drops it. Absent for a server that has to poll. */
  readonly carryHint?: ((deliver: () => void) => void) | undefined;
}

/** The content of the journal's tables. */
export interface JournalTables {
  head: JournalHead | undefined;
  draftId: number;
  batches: (StoredBatch & { readonly id: string })[];
  chunks: { readonly checkpointId: number; readonly number: number; readonly data: Uint8Array }[];
  servers: (ServerRecord & { readonly expiresMs: number })[];
  timers: Map<string, { readonly value: string; readonly startedMs: number }>;
}

/** The database that all servers of a simulation share. */
export class MemoryJournal {
  /**
   * The database's content. Assign an earlier `structuredClone` to simulate the lost commits of a failover to an
   * asynchronous standby.
   */
  tables: JournalTables = { head: undefined, draftId: 0, batches: [], chunks: [], servers: [], timers: new Map() };
  /** The database's identity. Change it together with `tables` to simulate a switch to a copy or a standby. */
  origin: Omit<JournalOrigin, "instance"> = { tables: "original", timeline: 1, startedMs: 0 };
  readonly #clock: { nowMs(): number };
  readonly #openDigest: OpenDigest;
  readonly #listeners = new Set<(hint: Hint) => void>();

  constructor({ clock, openDigest }: { readonly clock: { nowMs(): number }; readonly openDigest: OpenDigest }) {
    this.#clock = clock;
    this.#openDigest = openDigest;
  }

  /** Returns the `JournalDatabase` through which one server uses this database. */
  connect({ carry, carryHint }: JournalLink): JournalDatabase {
    let listener = (_hint: Hint): void => {};
    return {
      location: "memory",
      setting: "--journal-url",
      hasHints: carryHint !== undefined,
      onHint: (receive) => {
        listener = (hint) => carryHint?.(() => receive(hint));
        this.#listeners.add(listener);
      },
      open: () => carry(() => this.tables.head),
      create: (initial) => carry(() => this.#create(initial)),
      append: async (request) => {
        const isElsewhere = () => request.origin !== undefined && request.origin.instance !== this.#origin.instance;
        const result = await carry(() => (isElsewhere() ? undefined : this.#append(request)));
        if (result === undefined) throw new JournalUnavailableError("the database has been restarted or replaced");
        return result;
      },
      read: (afterIndex) => carry(() => this.#read(afterIndex)),
      probeWrite: () => carry(() => {}),
      pulse: (heartbeat) => carry(() => this.#pulse(heartbeat)),
      stopJournal: (clusterId, reason) => carry(() => this.#stop(clusterId, reason)),
      resumeJournal: (reason) => carry(() => this.#resume(reason)),
      readTimers: () => carry(() => this.#readTimers()),
      writeTimers: (changes, term) => carry(() => this.#writeTimers(changes, term)),
      heartbeat: (heartbeat) => carry(() => this.#heartbeat(heartbeat)),
      removeServers: (self) => carry(() => this.#removeServers(self)),
      beginCheckpoint: (leader) => carry(() => this.#begin(leader)),
      writeChunk: (draft, chunk) => carry(() => this.#writeChunk(draft, chunk)),
      publishCheckpoint: (draft, publication) => carry(() => this.#publish(draft, publication)),
      readChunk: (id, number) =>
        carry(() => this.tables.chunks.find((one) => one.checkpointId === id && one.number === number)?.data.slice()),
      trim: () => carry(() => this.#trim()),
      close: async () => void this.#listeners.delete(listener),
    };
  }

  get #origin(): JournalOrigin {
    const { tables, timeline, startedMs } = this.origin;
    return { tables, timeline, startedMs, instance: `${tables}/${timeline}/${startedMs}` };
  }

  get #head(): JournalHead {
    if (this.tables.head === undefined) throw new JournalError("the journal at memory has been deleted");
    return this.tables.head;
  }

  #create(initial: Parameters<JournalDatabase["create"]>[0]): void {
    const empty = { index: 0, term: 0, holder: 0n, trimmedIndex: 0, appendedBytes: 0, checkpoint: undefined };
    this.tables.head ??= { format: journalFormat, ...empty, ...initial };
  }

  #append(request: AppendRequest): AppendResult {
    const { clusterId, writer, sequence, entryCount, data, digest, afterIndex, claim, hint: kind } = request;
    const head = this.#head;
    if (clusterId !== head.clusterId || head.stopReason !== undefined) return "refused";
    if (afterIndex < head.trimmedIndex || afterIndex > head.index) return "refused";
    if (claim !== undefined && claim.term !== head.term + 1) return "refused";

    const id = `${writer}/${sequence}`;
    if (this.tables.batches.some((batch) => batch.id === id)) return "duplicate";

    const { term, holder } = claim ?? head;
    const appended = {
      index: head.index + entryCount,
      hash: sha256(this.#openDigest, head.hash, digest),
      term,
      holder,
    };
    this.tables.head = { ...head, ...appended, appendedBytes: head.appendedBytes + data.length };
    this.tables.batches.push({ ...appended, id, data: data.slice() });
    if (kind !== undefined) for (const listener of this.#listeners) listener({ kind, writer, index: appended.index });
    return appended;
  }

  #read(afterIndex: number): JournalReading {
    const head = this.#head;
    const later = head.trimmedIndex > afterIndex ? [] : this.tables.batches.filter(({ index }) => index > afterIndex);
    const batches = later
      .slice(0, readBatchesMax)
      .map(({ id: _, ...batch }) => ({ ...batch, data: batch.data.slice() }));
    return { head, batches, origin: this.#origin };
  }

  #stop(clusterId: bigint, reason: string): void {
    const head = this.#head;
    if (head.clusterId === clusterId) this.tables.head = { ...head, stopReason: head.stopReason ?? reason };
  }

  #resume(reason: string): void {
    if (this.#head.stopReason === reason) this.tables.head = { ...this.#head, stopReason: undefined };
  }

  #readTimers(): Timers {
    const nowMs = this.#clock.nowMs();
    const rows = [...this.tables.timers];
    return new Map(rows.map(([name, { value, startedMs }]) => [name, { value, ageMs: nowMs - startedMs }]));
  }

  #writeTimers(changes: TimerChanges, term = this.#head.term): boolean {
    if (term !== this.#head.term) return false;

    for (const [name, value] of changes) {
      if (value === undefined) this.tables.timers.delete(name);
      else this.tables.timers.set(name, { value, startedMs: this.#clock.nowMs() });
    }
    return true;
  }

  #heartbeat({ ttlMs, takesOver, ...own }: Heartbeat): LiveRecord[] | "taken" {
    const nowMs = this.#clock.nowMs();
    const { servers } = this.tables;
    if (!takesOver && servers.some(({ id, session }) => id === own.id && session !== own.session)) return "taken";
    const others = servers.filter(({ id }) => id !== own.id);
    this.tables.servers = [...others, { ...own, expiresMs: nowMs + ttlMs }];
    return others
      .filter(({ expiresMs }) => expiresMs > nowMs)
      .map(({ expiresMs, ...row }) => ({ ...row, leftMs: expiresMs - nowMs }));
  }

  #pulse({ ttlMs, ...own }: Omit<Heartbeat, "takesOver">): Pulse {
    const nowMs = this.#clock.nowMs();
    const reading = { head: this.#head, instance: this.#origin.instance };
    const hasRow = this.tables.servers.some(({ id, session }) => id === own.id && session === own.session);
    if (!hasRow) return { ...reading, others: undefined };

    this.#heartbeat({ ...own, ttlMs, takesOver: false });
    const others = this.tables.servers
      .filter(({ id, expiresMs }) => id !== own.id && expiresMs > nowMs)
      .map(({ expiresMs, ...row }) => ({ ...row, leftMs: expiresMs - nowMs }));
    return { ...reading, others };
  }

  #removeServers(self: Pick<ServerRecord, "id" | "session"> | undefined): void {
    const isKept = ({ id, session, expiresMs }: JournalTables["servers"][number]) =>
      expiresMs > this.#clock.nowMs() - 60_000 && (id !== self?.id || session !== self.session);
    this.tables.servers = this.tables.servers.filter(isKept);
  }

  #begin({ clusterId, term }: Omit<CheckpointDraft, "id">): CheckpointDraft | undefined {
    const head = this.#head;
    if (clusterId !== head.clusterId || term !== head.term) return undefined;
    this.tables.chunks = this.tables.chunks.filter(({ checkpointId }) => checkpointId === head.checkpoint?.id);
    return { clusterId, term, id: ++this.tables.draftId };
  }

  #isValid({ clusterId, term, id }: CheckpointDraft): boolean {
    return clusterId === this.#head.clusterId && term === this.#head.term && id === this.tables.draftId;
  }

  #writeChunk(draft: CheckpointDraft, { number, data }: { number: number; data: Uint8Array }): boolean {
    if (!this.#isValid(draft)) return false;
    const others = this.tables.chunks.filter((one) => one.checkpointId !== draft.id || one.number !== number);
    this.tables.chunks = [...others, { checkpointId: draft.id, number, data: data.slice() }];
    return true;
  }

  #publish(draft: CheckpointDraft, { checkpoint, trimmedIndex, initialHash }: CheckpointPublication): boolean {
    const head = this.#head;
    const chunkCount = this.tables.chunks.filter(({ checkpointId }) => checkpointId === draft.id).length;
    const fits =
      initialHash === undefined ? head.stopReason === undefined && head.index >= checkpoint.index : head.index === 0;
    if (!this.#isValid(draft) || chunkCount !== checkpoint.chunkCount || !fits) return false;

    this.tables.head = {
      ...head,
      checkpoint,
      trimmedIndex: Math.max(head.trimmedIndex, trimmedIndex),
      appendedBytes: 0,
      index: Math.max(head.index, checkpoint.index),
      hash: initialHash ?? head.hash,
      stopReason: undefined,
    };
    return true;
  }

  #trim(): void {
    const { trimmedIndex, checkpoint } = this.#head;
    this.tables.batches = this.tables.batches.filter(({ index }) => index > trimmedIndex);
    this.tables.chunks = this.tables.chunks.filter(({ checkpointId }) => checkpointId >= (checkpoint?.id ?? 0));
  }
}
