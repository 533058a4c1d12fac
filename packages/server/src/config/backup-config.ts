/** Reads the flags of continuous backup. */

import { parseArchiveUrl } from "../features/backup/archive/index.ts";
import { parseGoDuration } from "../lib/go-duration.ts";
import { ConfigError, inContext, mistyped } from "./config-error.ts";
import type { FlagName } from "./flag-table.ts";
import type { Settings } from "./settings.ts";

/** The destination and the schedule of continuous backup. */
export interface BackupConfig {
  readonly url: string;
  readonly keyFile: string | undefined;
  readonly intervalMs: number;
  readonly snapshotIntervalMs: number;
  /** How long backup data is kept in the archive; Infinity if nothing is ever deleted. */
  readonly retentionMs: number;
  readonly allowsPlaintext: boolean;
  /** Whether a cluster whose members are all empty restores this backup. */
  readonly bootstraps: boolean;
}

const dayMs = 24 * 3_600_000;
const intervalMsMin = 10;

/** Returns the backup settings, or undefined without `--backup-url`. */
export function readBackup(settings: Settings): BackupConfig | undefined {
  const url = settings.text("backup-url");
  const keyFile = settings.text("backup-key-file") || undefined;
  const bootstraps = settings.switch("bootstrap-from-backup");
  if (bootstraps && (url === "" || settings.urls("join").length === 0))
    throw new ConfigError("--bootstrap-from-backup needs --backup-url and --join");
  if (url === "") return undefined;
  inContext("invalid --backup-url", () => parseArchiveUrl(url));
  const intervalMs = readDuration(settings, "backup-interval");
  const snapshotIntervalMs = readDuration(settings, "backup-snapshot-interval");
  const isKeptForever = settings.text("backup-retention").toLowerCase() === "off";
  const retentionMs = isKeptForever ? Number.POSITIVE_INFINITY : readDuration(settings, "backup-retention");
  if (intervalMs > dayMs) throw new ConfigError("--backup-interval must not exceed 1d");
  const allowsPlaintext = settings.switch("backup-allow-plaintext");
  return { url, keyFile, intervalMs, snapshotIntervalMs, retentionMs, allowsPlaintext, bootstraps };
}

function readDuration(settings: Settings, name: FlagName<"text">): number {
  const text = settings.text(name);
  const ms = parseGoDuration(text);
  if (ms !== undefined && ms >= intervalMsMin) return ms;
  throw mistyped(`invalid value "${text}" for --${name}: use a duration of at least 10ms, such as 30s, 6h or 7d`);
}
