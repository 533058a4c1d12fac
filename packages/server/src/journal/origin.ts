/** Distinguishes a database that has lost entries from one that never had them, because they were committed to a copy of it. */
import type { JournalOrigin } from "./database.ts";

/**
 * Returns whether `current` must once have had the entries that were committed to `source`. A physical copy has the same tables,
 * but a database loses commits only by a restart or a promotion. So `source` is a copy if `current` was running before it started,
 * and has not been promoted past it.
 */
export function descendsFrom(current: JournalOrigin | undefined, source: JournalOrigin | undefined): boolean {
  if (current === undefined || current.tables !== source?.tables) return false;
  return current.startedMs >= source.startedMs || current.timeline > source.timeline;
}
