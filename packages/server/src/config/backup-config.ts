/** Reads the flags of continuous backup. */

import { parseArchiveUrl } from "../features/backup/archive/index.ts";
import { parseGoDuration } from "../lib/go-duration.ts";
import type { Parsed } from "../state/membership/index.ts";
import { mistyped } from "./command-line.ts";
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
export function readBackup(settings: Settings): Parsed<BackupConfig | undefined> {
  const url = settings.text("backup-url");
  const keyFile = settings.text("backup-key-file") || undefined;
  const bootstraps = settings.switch("bootstrap-from-backup");
  if (bootstraps && (url === "" || settings.urls("join").length === 0))
    return { ok: false, error: "--bootstrap-from-backup needs --backup-url and --join" };
  if (url === "") return { ok: true, value: undefined };
  try {
    parseArchiveUrl(url);
  } catch (error) {
    return { ok: false, error: `invalid --backup-url: ${(error as Error).message}` };
  }
  const durationsMs: number[] = [];
  for (const name of ["backup-interval", "backup-snapshot-interval", "backup-retention"] as const) {
    const text = settings.text(name);
    const ms =
      name === "backup-retention" && text.toLowerCase() === "off" ? Number.POSITIVE_INFINITY : parseGoDuration(text);
    if (ms === undefined || ms < intervalMsMin) {
      return mistyped(`invalid value "${text}" for --${name}: use a duration of at least 10ms, such as 30s, 6h or 7d`);
    }
    durationsMs.push(ms);
  }
  const [intervalMs, snapshotIntervalMs, retentionMs] = durationsMs as [number, number, number];
  if (intervalMs > dayMs) return { ok: false, error: "--backup-interval must not exceed 1d" };
  const allowsPlaintext = settings.switch("backup-allow-plaintext");
  return {
    ok: true,
    value: { url, keyFile, intervalMs, snapshotIntervalMs, retentionMs, allowsPlaintext, bootstraps },
  };
}
