/**
 * Reads the flags of the PostgreSQL journal. The URL is parsed by the adapter, and never quoted here: it may hold a
 * password.
 */
import { isLegacy } from "./compat.ts";
import { ConfigError } from "./config-error.ts";
import type { Settings } from "./settings.ts";

/** The settings of the PostgreSQL journal, which holds the replicated log in place of Raft. */
export interface JournalConfig {
  readonly url: string;
  /** The minimum time between two checkpoints. */
  readonly checkpointIntervalMs: number;
  /**
   * The compaction policy of an embedded server without compaction flags. It applies only to a journal that such a
   * server created.
   */
  readonly defaultCompaction?: { readonly mode: "periodic"; readonly retentionMs: number };
}

/** Returns the journal's settings, or `undefined` if the member uses Raft. */
export function readJournal(settings: Settings, warn: (line: string) => void): JournalConfig | undefined {
  const url = settings.text("journal-url");
  if (url === "") {
    if (settings.isSet("journal-url")) warn("--journal-url is empty, so this member uses Raft");
    return undefined;
  }
  const conflict = isLegacy(settings.compat)
    ? `compat ${settings.compat}`
    : settings.setRows().find((row) => row.onJournal === "refused" && !settings.hasDefault(row))?.name;
  if (conflict !== undefined) throw new ConfigError(`--${conflict} needs Raft, and cannot be used with --journal-url`);
  const checkpointIntervalMs = settings.number("journal-checkpoint-interval");
  if (checkpointIntervalMs < 0) throw new ConfigError("--journal-checkpoint-interval must not be negative");
  for (const { name, onJournal } of settings.setRows())
    if (onJournal === "ignored") warn(`--${name} has no effect with --journal-url`);
  return { url, checkpointIntervalMs };
}
