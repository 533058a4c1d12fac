/**
 * Writes checkpoints and trims the journal, on the leader only. A checkpoint is the content of the store, as Raft
 * members send it to each other (`member/snapshot/store-content.ts`). The database fences each step by the term, so a
 * former leader publishes nothing.
 *
 * A checkpoint is not due until the batches since the last one are as large as that checkpoint, which bounds both the
 * journal's size and the share of the database's writes that checkpoints take.
 */

import { assert } from "../../lib/assert.ts";
import { encodeContent, type LocalState } from "../../member/index.ts";
import type { Counter } from "../../ports/index.ts";
import { writeChunks } from "./checkpoints.ts";
import type { JournalDatabase, JournalHead } from "./database.ts";
import type { JournalLog } from "./journal-log.ts";
import type { LiveServers } from "./live-servers.ts";
import { readPosition } from "./position-record.ts";

/**
 * The number of appended bytes after which a checkpoint may be taken, even if fewer than `snapshotCount` entries were
 * appended.
 */
const worthwhileBytes = 64 * 1024 * 1024;
/**
 * The estimated overhead in bytes of a database row and its indexes. It is counted per entry, as each entry may be a
 * batch of its own.
 */
const rowBytes = 200;
const retryMs = 5_000;
const sweepEveryMs = 60_000;

/** Dependencies and settings of `Checkpointer`. */
export interface CheckpointerParts {
  readonly database: JournalDatabase;
  readonly local: LocalState;
  readonly journal: JournalLog;
  readonly servers: LiveServers;
  readonly written: Counter;
  /** The minimum time between two checkpoints. */
  readonly intervalMs: number;
}

/** While this server is the leader, writes checkpoints and deletes the journal data that they make obsolete. */
export class Checkpointer {
  readonly #parts: CheckpointerParts;
  #running: Promise<void> | undefined;
  /** The first checkpoint does not wait for the interval, which may be longer than any process lives. */
  #notBeforeMs = 0;
  #sweepAtMs = 0;
  /** The index of this server's last checkpoint, which `journal.head` may not show yet. */
  #writtenIndex = 0;

  constructor(parts: CheckpointerParts) {
    this.#parts = parts;
  }

  /** Starts a checkpoint or cleanup if one is due. Call it on every tick. */
  tick(): void {
    const { journal } = this.#parts;
    const { clock, log } = this.#parts.local.ports;
    if (this.#running !== undefined || !journal.leader.isSelf) return;

    const isDue = clock.nowMs() >= this.#notBeforeMs && this.#isDue(journal.head);
    if (!isDue && clock.nowMs() < this.#sweepAtMs) return;

    // Forget `#writtenIndex`: by now the journal head should show the last checkpoint. If it does not, a database
    // failover has lost that checkpoint.
    if (!isDue) this.#writtenIndex = 0;
    this.#running = (isDue ? this.#checkpoint() : this.#sweep())
      .catch((error: Error) => {
        this.#notBeforeMs = Math.max(this.#notBeforeMs, clock.nowMs() + retryMs);
        if (journal.leader.isSelf) log.warn("failed to checkpoint or trim the journal", { error: error.message });
      })
      .finally(() => {
        this.#running = undefined;
      });
  }

  /** Writes a checkpoint if one is due, and resolves when that has ended. */
  async finishDue(): Promise<void> {
    if (!this.#isDue(this.#parts.journal.head)) return;

    await this.#running;
    this.tick();
    await this.#running;
  }

  /** Resolves when no view of the store is open. Close the database first, to abort a checkpoint in progress. */
  async idle(): Promise<void> {
    await this.#running;
  }

  #isDue({ index, checkpoint, appendedBytes }: JournalHead): boolean {
    const checkpointIndex = checkpoint?.index ?? 0;
    if (checkpointIndex < this.#writtenIndex) return false;
    const entryCount = index - checkpointIndex;
    if (entryCount < this.#parts.local.options.snapshotCount && appendedBytes < worthwhileBytes) return false;
    return entryCount > 0 && appendedBytes + entryCount * rowBytes >= (checkpoint?.sizeBytes ?? 0);
  }

  async #checkpoint(): Promise<void> {
    const { database, journal, written, intervalMs, local } = this.#parts;
    const { clock, log } = this.#parts.local.ports;
    const startedMs = clock.nowMs();
    const draft = await database.beginCheckpoint({ clusterId: journal.head.clusterId, term: journal.leader.term });
    if (draft === undefined) return;

    await local.commitScheduler.commit();
    const view = local.state.backend.view();
    const index = readPosition(view)?.index;
    assert(index !== undefined, "a leader has applied the beginning of its term");

    const extent = await writeChunks(database, { draft, content: encodeContent(view) });
    if (extent === undefined) return;

    const trimmedIndex = this.#trimmedIndexFor(index);
    if (!(await database.publishCheckpoint(draft, { checkpoint: { ...extent, index }, trimmedIndex }))) return;

    this.#writtenIndex = index;
    this.#notBeforeMs = clock.nowMs() + intervalMs;
    written.inc();

    const tookMs = Math.round(clock.nowMs() - startedMs);
    log.info("saved checkpoint", { index, bytes: extent.sizeBytes, "trimmed-index": trimmedIndex, "took-ms": tookMs });
    await this.#sweep();
  }

  /**
   * Returns the index to trim the journal to. Keeps entries for servers that lag or restart, but none from before the
   * previous checkpoint.
   */
  #trimmedIndexFor(index: number): number {
    const { local, journal, servers } = this.#parts;
    const { options } = local;
    const needed = Math.min(
      index - options.snapshotCatchupEntries,
      ...Array.from(servers.others.values(), ({ appliedIndex }) => appliedIndex),
    );
    return Math.min(index, Math.max(needed, journal.head.checkpoint?.index ?? 0));
  }

  async #sweep(): Promise<void> {
    const { database } = this.#parts;
    const { clock } = this.#parts.local.ports;
    this.#sweepAtMs = clock.nowMs() + sweepEveryMs;
    await database.trim();
    await database.removeServers();
  }
}
