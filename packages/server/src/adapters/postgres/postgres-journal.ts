/**
 * Implements the journal's database port on PostgreSQL. A server keeps three connections, so that appends, reads and
 * heartbeats never wait for each other, and opens a fourth while it writes or loads a checkpoint, or trims. The driver
 * is loaded on the first connection.
 */

import { createHash } from "node:crypto";
import {
  type AppendRequest,
  type AppendResult,
  type CheckpointDraft,
  type CheckpointPublication,
  type Heartbeat,
  type JournalDatabase,
  JournalError,
  type JournalHead,
  type JournalOrigin,
  type JournalReading,
  JournalUnavailableError,
  type LiveRecord,
  type Pulse,
  type ServerRecord,
  type StoredBatch,
  type TimerChanges,
  type Timers,
} from "../../features/journal/index.ts";
import type { Logger } from "../../ports/index.ts";
import { ClockSteps } from "./clock-steps.ts";
import { compress, decompress } from "./compression.ts";
import type { OpenConnection } from "./connect.ts";
import { ConnectBackoff } from "./connect-backoff.ts";
import { Connection, hasState, type Primary, type Statement, StatementError, sqlStates } from "./connection.ts";
import { type ConnectionSettings, type PostgresOverrides, readConnectionSettings } from "./connection-settings.ts";
import {
  type BatchRow,
  batchOf,
  type HeadRow,
  headOf,
  type OriginRow,
  originOf,
  type PulseRow,
  type ReadRow,
  type ServerRow,
  serverOf,
  signed,
  unsigned,
} from "./rows.ts";
import { checkSchemas, type Schemas } from "./schema-check.ts";
import { hintChannel, lockTimeoutMs, optional, statementsFor, tables, trimStep } from "./statements.ts";
import { TableSetup } from "./table-setup.ts";

const replacedMessage = "the database has been restarted or replaced since the last read";
const silenceMs = lockTimeoutMs + 1_000;
const bulkSilenceMs = 120_000;
const bulkIdleMs = 2_000;
const standbyCheckPauseMs = 5_000;

/**
 * Returns whether the batches beyond the head are those of another journal. `pg_restore` leaves such rows if a server
 * has created the tables first: it fails to load the head, and goes on.
 */
function hasForeignBatches(head: JournalHead, batches: readonly StoredBatch[]): boolean {
  const next = batches.find(({ index }) => index > head.index);
  if (next === undefined) return false;

  const digest = createHash("sha256").update(next.data).digest();
  return !createHash("sha256").update(head.hash).update(digest).digest().equals(next.hash);
}

interface PostgresJournalOptions {
  /** The flag or option that errors name. Default: `--journal-url`. */
  readonly setting?: string;
  readonly log: Logger;
  readonly env?: NodeJS.ProcessEnv;
  readonly overrides?: PostgresOverrides | undefined;
  /** Set only by an embedded server. Receives warnings, also of mistakes that only a Node service is likely to make. */
  readonly warn?: (message: string) => void;
}

/** A journal in PostgreSQL. `JournalDatabase` documents the methods. */
export class PostgresJournal implements JournalDatabase {
  readonly #clockSteps = new ClockSteps();
  readonly location: string;
  readonly setting: string;
  readonly #log: Logger;
  readonly #writer: Connection;
  readonly #reader: Connection;
  readonly #control: Connection;
  readonly #bulk: Connection;
  readonly #options: string | undefined;
  readonly #schema: string | undefined;
  readonly #tables: TableSetup;
  #standbyCheckMs = Number.NEGATIVE_INFINITY;
  #bulkTimer: NodeJS.Timeout | undefined;
  #sql = statementsFor({ isPostgres: false });
  #isPostgres = false;
  /** The socket of the session that listens for hints. */
  #listening: OpenConnection["socket"] | undefined;
  #clusterId = 0n;
  /** The identity of the database that served the last read. */
  #origin: JournalOrigin | undefined;
  #onHint: Parameters<JournalDatabase["onHint"]>[0] = () => {};

  /** Does not connect yet. Throws a `JournalError` if the URL or a `PG*` variable is invalid. */
  constructor(url: string, options: PostgresJournalOptions) {
    const { log, env = process.env, overrides, warn, setting = "--journal-url" } = options;
    let settings: ConnectionSettings;
    try {
      settings = readConnectionSettings(url, env, overrides);
    } catch (error) {
      throw error instanceof JournalError ? new JournalError(`${setting} is invalid: ${error.message}`) : error;
    }

    const primary: Primary = { settings, host: undefined, backoff: new ConnectBackoff() };
    this.location = settings.location;
    this.setting = setting;
    this.#options = settings.given.options;
    this.#schema = settings.schema;
    this.#log = log;
    this.#writer = new Connection(primary, { silenceMs });
    this.#reader = new Connection(primary, { silenceMs, onOpen: (open) => this.#listen(open) });
    this.#control = new Connection(primary, { silenceMs });
    this.#bulk = new Connection(primary, { silenceMs: bulkSilenceMs });
    this.#tables = new TableSetup(this.#control, {
      settings,
      keepsTimers: warn !== undefined,
      warn: warn ?? ((message) => log.warn(message)),
    });

    if (settings.verifiesLessThanPg) {
      warn?.(
        `sslmode=${settings.sslMode} does not verify the identity of ${this.location}, unlike in pg. ` +
          "Use sslmode=verify-full, or add uselibpqcompat=true to accept that",
      );
    }
  }

  get hasHints(): boolean {
    return this.#listening?.destroyed === false && this.#isPostgres;
  }

  onHint(listener: Parameters<JournalDatabase["onHint"]>[0]): void {
    this.#onHint = listener;
  }

  async open(): Promise<JournalHead | undefined> {
    this.#isPostgres = (await this.#control.tryQuery(optional.probe)) !== undefined;
    this.#sql = statementsFor({ isPostgres: this.#isPostgres });
    const [schemas] = (await this.#control.tryQuery<Schemas>(optional.schemas)) ?? [];
    if (schemas !== undefined && this.#schema === undefined)
      checkSchemas(schemas, { location: this.location, options: this.#options });

    const [row] = await this.#control.query<HeadRow>(this.#sql.head).catch((error) => {
      if (hasState(error, sqlStates.noTable)) return [];
      throw hasState(error, sqlStates.noPrivilege) ? this.#tables.noPrivilege(error.message) : error;
    });
    if (row === undefined) return undefined;

    await this.#tables.checkPrivileges(tables);
    await this.#tables.shareGrants();

    const [durability = {}] = (await this.#control.tryQuery<Record<string, string>>(optional.durability)) ?? [];
    for (const setting of Object.keys(durability).filter((name) => durability[name] === "off"))
      this.#log.warn(`PostgreSQL has ${setting} = off: a crash of the database can lose acknowledged writes`);
    this.#clusterId = unsigned(row.cluster_id);
    return headOf(row);
  }

  create(initial: Parameters<JournalDatabase["create"]>[0]): Promise<void> {
    return this.#tables.create(initial, this.#sql);
  }

  async append(request: AppendRequest): Promise<AppendResult> {
    const { clusterId, writer, sequence, entryCount, data, digest, afterIndex, claim, hint, origin } = request;
    const batch = [signed(clusterId), signed(writer), sequence, entryCount, compress(data), digest];
    const suffix = hint && { change: "", request: ":request" }[hint];

    const values = [...batch, afterIndex, claim?.term, claim && signed(claim.holder), suffix, data.length];
    try {
      const [row] = await this.#writer.query<BatchRow>(this.#sql.append, [...values, origin?.instance]);
      if (row !== undefined) return batchOf(row);
      const [reached] = await this.#writer.query<Pick<ReadRow, "instance">>(this.#sql.instance);
      if (origin === undefined || origin.instance === reached?.instance) return "refused";
      throw new JournalUnavailableError(replacedMessage);
    } catch (error) {
      if (hasState(error, sqlStates.uniqueViolation)) return "duplicate";
      throw await this.#afterFailedWrite(error);
    }
  }

  async probeWrite(): Promise<void> {
    await this.#writer
      .query(this.#sql.probeWrite)
      .catch(async (error) => Promise.reject(await this.#afterFailedWrite(error)));
  }

  async pulse({ id, session, info, ttlMs }: Omit<Heartbeat, "takesOver">): Promise<Pulse> {
    const rows = await this.#observeClock(() =>
      this.#writer.query<PulseRow>(this.#sql.pulse, [signed(id), signed(session), info, ttlMs]),
    ).catch(async (error) => Promise.reject(await this.#afterFailedWrite(error)));
    const [first] = rows;
    if (first === undefined) throw new JournalError(`the journal at ${this.location} has been deleted`);

    const others = rows.filter((row) => row.server_id !== null).map(serverOf);
    return { head: headOf(first), instance: first.instance ?? undefined, others: first.has_row ? others : undefined };
  }

  async read(afterIndex: number): Promise<JournalReading> {
    const rows = await this.#reader.query<ReadRow>(this.#sql.read, [afterIndex]).catch((error) => {
      if (!hasState(error, sqlStates.noTable)) throw error;
      throw new JournalError(`the journal at ${this.location} has been deleted: ${error.message}`);
    });
    const [first] = rows;
    if (first === undefined) throw new JournalError(`the journal at ${this.location} has been deleted`);

    // A pooler can move a connection to a standby, whose head may be stale.
    if (first.read_only === "on") {
      this.#reader.release();
      throw new JournalUnavailableError("the server has become read-only, but the journal needs the primary");
    }

    const batches = rows.flatMap(({ batch_index, batch_hash, batch_term, batch_holder, size, data }) => {
      if (data === null) return [];
      const batch = batchOf({ last_index: batch_index, hash: batch_hash, term: batch_term, holder: batch_holder });
      return [{ ...batch, data: decompress(data, Number(size)) }];
    });
    batches.sort((left, right) => left.index - right.index);

    const head = headOf(first);
    // A reader that is ahead of the head does not get the batch that follows the head.
    if (afterIndex <= head.index && hasForeignBatches(head, batches)) {
      await this.#control.query(this.#sql.deleteBeyondHead);
      throw new JournalUnavailableError("deleted the batches of another journal, which a restore had added");
    }

    return { head, batches, origin: await this.#originOf(first) };
  }

  async stopJournal(clusterId: bigint, reason: string): Promise<void> {
    await this.#control.query(this.#sql.stop, [signed(clusterId), reason]);
  }

  async resumeJournal(reason: string): Promise<void> {
    await this.#control.query(this.#sql.resume, [reason]);
  }

  async readTimers({ createsTable = true } = {}): Promise<Timers> {
    const read = () =>
      this.#observeClock(() => this.#control.query<Record<"name" | "value" | "seconds", string>>(this.#sql.readTimers));
    await this.#tables.checkPrivileges(["etcd_timers"]);

    try {
      const rows = await read().catch(async (error) => {
        if (!hasState(error, sqlStates.noTable)) throw error;
        if (!createsTable) return [];

        await this.#tables.addTimers();
        return read();
      });
      return new Map(rows.map(({ name, value, seconds }) => [name, { value, ageMs: 1000 * Number(seconds) }]));
    } catch (error) {
      if (!hasState(error, sqlStates.noPrivilege)) throw error;
      throw new JournalError(
        `cannot create the table etcd_timers at ${this.location}: ${error.message}. Grant CREATE on the schema`,
      );
    }
  }

  async writeTimers(changes: TimerChanges, term?: number): Promise<boolean> {
    try {
      const rows = await this.#writer.query(this.#sql.writeTimers, [[...changes.keys()], [...changes.values()], term]);
      return rows.length > 0;
    } catch (error) {
      // If the table has been dropped, it holds no outdated timer either, so renewals can go on.
      if (hasState(error, sqlStates.noTable)) return true;
      throw await this.#afterFailedWrite(error);
    }
  }

  async heartbeat({ id, session, info, ttlMs, takesOver }: Heartbeat): Promise<readonly LiveRecord[] | "taken"> {
    const values = [signed(id), signed(session), info, ttlMs, takesOver];
    const rows = await this.#observeClock(() => this.#control.query<ServerRow>(this.#sql.heartbeat, values)).catch(
      async (error) => Promise.reject(await this.#afterEviction(error)),
    );
    const servers = rows.map(serverOf);
    const others = servers.filter((server) => server.id !== id);
    return others.length < servers.length ? others : "taken";
  }

  get sinceClockStepMs(): number {
    return performance.now() - this.#clockSteps.lastMs;
  }

  /** Runs a query whose rows have the database's time, and checks that time for a step. */
  async #observeClock<Rows extends readonly object[]>(query: () => Promise<Rows>): Promise<Rows> {
    const sentMs = performance.now();
    const rows = await query();

    const [row] = rows;
    if (row !== undefined && "now_seconds" in row)
      this.#clockSteps.observe({ databaseMs: 1000 * Number(row.now_seconds), sentMs, receivedMs: performance.now() });
    return rows;
  }

  async removeServers(self?: Pick<ServerRecord, "id" | "session">): Promise<void> {
    await this.#control.query(this.#sql.removeServers, [self && signed(self.id), self && signed(self.session)]);
  }

  async beginCheckpoint({ clusterId, term }: Omit<CheckpointDraft, "id">): Promise<CheckpointDraft | undefined> {
    type Row = { draft_id: string; checkpoint_id: string };
    const [row] = await this.#queryBulk<Row>(this.#sql.beginCheckpoint, [signed(clusterId), term]);
    if (row === undefined) return undefined;
    await this.#queryBulk(this.#sql.deleteChunks, [row.draft_id, row.checkpoint_id]);
    return { clusterId, term, id: Number(row.draft_id) };
  }

  async writeChunk(draft: CheckpointDraft, { number, data }: { number: number; data: Uint8Array }): Promise<boolean> {
    const values = [signed(draft.clusterId), draft.term, draft.id, number, data.length, compress(data)];
    return (await this.#queryBulk(this.#sql.writeChunk, values)).length > 0;
  }

  async publishCheckpoint(draft: CheckpointDraft, publication: CheckpointPublication): Promise<boolean> {
    const { checkpoint, trimmedIndex, initialHash } = publication;
    const extent = [checkpoint.index, checkpoint.chunkCount, checkpoint.sizeBytes];
    const values = [signed(draft.clusterId), draft.term, draft.id, ...extent, trimmedIndex, initialHash];
    return (await this.#queryBulk(this.#sql.publishCheckpoint, values)).length > 0;
  }

  async readChunk(checkpointId: number, number: number): Promise<Uint8Array | undefined> {
    const [row] = await this.#queryBulk<{ size: string; data: Buffer }>(this.#sql.readChunk, [checkpointId, number]);
    return row && decompress(row.data, Number(row.size));
  }

  async trim(): Promise<void> {
    const [head] = await this.#queryBulk<HeadRow>(this.#sql.head);
    const [first] = await this.#queryBulk<{ last_index: string | null }>(this.#sql.firstBatch);
    if (head === undefined) return;

    const from = Number(first?.last_index ?? Number.POSITIVE_INFINITY);
    const to = Number(head.trimmed_index);
    for (let index = from; index <= to; index += trimStep)
      await this.#queryBulk(this.#sql.deleteBatches, [index + trimStep]);
    await this.#queryBulk(this.#sql.deleteChunks, [head.checkpoint_id, head.checkpoint_id]);

    // Vacuum explicitly. Autovacuum would also reclaim the space, but a busy journal would have grown by the time it
    // runs.
    if (this.#isPostgres && from <= to) await this.#queryBulk(optional.vacuum).catch(() => {});
  }

  async close(): Promise<void> {
    clearTimeout(this.#bulkTimer);
    for (const connection of [this.#writer, this.#reader, this.#control, this.#bulk]) connection.close();
  }

  /**
   * Returns the identity of the database that served a read. Runs a query only if the database instance has changed.
   */
  async #originOf({ instance }: ReadRow): Promise<JournalOrigin | undefined> {
    if (instance === null) return undefined;
    if (instance === this.#origin?.instance) return this.#origin;

    const identify = (hasTimeline: boolean) => this.#reader.tryQuery<OriginRow>(optional.origin({ hasTimeline }));
    const [row] = (await identify(true)) ?? (await identify(false)) ?? [];
    if (row !== undefined && row.instance !== instance) throw new JournalUnavailableError(replacedMessage);

    // If the database does not reveal its identity, fall back to `instance`, which identifies it only until it
    // restarts.
    this.#origin = row === undefined ? { tables: instance, timeline: 0, startedMs: 0, instance } : originOf(row);
    return this.#origin;
  }

  async #queryBulk<Row>(statement: Statement, values?: readonly unknown[]): Promise<Row[]> {
    clearTimeout(this.#bulkTimer);
    try {
      return await this.#bulk.query<Row>(statement, values);
    } finally {
      this.#bulkTimer = setTimeout(() => this.#bulk.release(), bulkIdleMs).unref();
    }
  }

  /**
   * Logs a warning if commits are waiting for a synchronous standby, which a write's error does not reveal. Returns
   * `error`.
   */
  async #afterFailedWrite(error: unknown): Promise<unknown> {
    if (error instanceof StatementError && performance.now() - this.#standbyCheckMs > standbyCheckPauseMs) {
      this.#standbyCheckMs = performance.now();
      void this.#control.query<{ names: string }>(optional.awaitedStandbys).then(
        ([row]) => {
          if (row === undefined) return;
          this.#log.warn("commits are waiting for a synchronous standby; check that one is connected", {
            synchronous_standby_names: row.names,
          });
        },
        () => {},
      );
    }
    return this.#afterEviction(error);
  }

  /** After a lock timeout, ends the session of a frozen server that may hold the lock. Returns the error. */
  async #afterEviction(error: unknown): Promise<unknown> {
    if (!hasState(error, sqlStates.lockTimeout)) return error;
    const evicted = await this.#control.query(optional.evictFrozen).catch(() => []);
    if (evicted.length > 0)
      this.#log.warn("ended the database session of a frozen server, which held a lock on the journal");
    return error;
  }

  async #listen({ client, socket, hasSession }: OpenConnection): Promise<void> {
    this.#listening = undefined;
    if (!hasSession) return;

    client.on("notification", ({ payload = "" }) => {
      const [, cluster, writer, index, suffix] = /^(-?\d+):(-?\d+):(\d+)(:request)?$/.exec(payload) ?? [];
      if (writer === undefined || unsigned(cluster!) !== this.#clusterId) return;
      this.#onHint({
        kind: suffix === undefined ? "change" : "request",
        writer: unsigned(writer),
        index: Number(index),
      });
    });
    await client.query(optional.planReadsOnce.text).catch(() => {});
    this.#listening = await client.query(`LISTEN ${hintChannel}`).then(
      () => socket,
      () => undefined,
    );
  }
}
