/**
 * The time of a member's last write, by which an operator tells histories apart. The log has no times, so the member
 * notes its own clock in `member/last-write`. The file is never synced: without it, the time is merely unknown.
 */
import { type Entry, EntryType } from "@etcd-ts/raft";
import { type Member, memberPaths } from "../../../member/index.ts";
import { type Disk, DiskError, readTextFile } from "../../../ports/index.ts";

const intervalMs = 1_000;

/** Returns the stored time in Unix milliseconds, or 0 if it is unknown. */
export async function readLastWrite(disk: Disk, dataDir: string): Promise<number> {
  const text = (await readTextFile(disk, memberPaths({ dataDir }).lastWrite)) ?? "";
  return /^\d{1,15}\n$/.test(text) ? Number(text) : 0;
}

/** Notes when the revision of a running member changes, and stores that time at most once a second. */
export class LastWrite {
  /** The time in Unix milliseconds, or 0 if it is unknown. */
  timeMs: number;
  readonly #member: Member;
  #storedMs: number;
  #dueMs = Number.NEGATIVE_INFINITY;

  /** The entries up to `loggedIndex` were written before this start, so their replay is no new write. */
  constructor(member: Member, { storedMs, loggedIndex }: { readonly storedMs: number; readonly loggedIndex: number }) {
    const { store, events, ports } = member;
    this.#member = member;
    this.timeMs = storedMs;
    this.#storedMs = storedMs;

    let revision = store.currentRevision;
    const isNew = ({ index, type, data }: Entry) => index > loggedIndex && type === EntryType.normal && data.length > 0;
    events.entriesApplied.subscribe((entries) => {
      if (store.currentRevision !== revision && entries.some(isNew)) this.timeMs = Math.floor(ports.clock.wallMs());
      revision = store.currentRevision;
    });
    events.ticked.subscribe(() => {
      if (this.timeMs !== this.#storedMs && ports.clock.nowMs() >= this.#dueMs) void this.#store();
    });
  }

  async #store(): Promise<void> {
    const member = this.#member;
    const { disk, clock } = member.ports;
    const path = memberPaths(member.options).lastWrite;
    this.#dueMs = Number.POSITIVE_INFINITY;

    // Overwrite the file in place, so that a backup of the machine never finds it empty.
    const mode = this.#storedMs === 0 ? "create" : "write";
    try {
      const file = await disk.open(path, mode);
      try {
        this.#storedMs = this.timeMs;
        file.writeNow([new TextEncoder().encode(`${this.timeMs}\n`)], 0);
      } finally {
        await file.close();
      }
    } catch (error) {
      if (!(error instanceof DiskError)) member.fail(error as Error);
      this.#storedMs = 0;
    }
    this.#dueMs = clock.nowMs() + intervalMs;
  }
}
