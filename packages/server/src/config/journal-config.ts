/**
 * Reads the flags of the PostgreSQL journal. The URL is parsed by the adapter, and never quoted here: it may hold a
 * password.
 */
import type { Parsed } from "../state/membership/index.ts";
import { isLegacy } from "./compat.ts";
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

/** The flags that conflict with `--journal-url`, because they request something that a journal server cannot do. */
const conflicting = ["force-new-cluster", "discovery", "discovery-srv", "discovery-token", "discovery-endpoints"];
/** Flags that only configure Raft. Deployment manifests often set them, so a journal server accepts them. */
const raftOnly = [
  "listen-peer-urls",
  "initial-advertise-peer-urls",
  "initial-cluster",
  "wal-dir",
  "leader-priority",
  "dead-member-timeout",
  "min-voters",
  "target-voters",
  "slow-disk-timeout",
];

/** Returns the journal's settings, or `undefined` if the member uses Raft. */
export function readJournal(settings: Settings, warn: (line: string) => void): Parsed<JournalConfig | undefined> {
  const url = settings.text("journal-url");
  if (url === "") {
    if (settings.isSet("journal-url")) warn("--journal-url is empty, so this member uses Raft");
    return { ok: true, value: undefined };
  }
  const conflict = isLegacy(settings.compat)
    ? `compat ${settings.compat}`
    : conflicting.find((name) => isUsed(settings, name));
  if (conflict !== undefined)
    return { ok: false, error: `--${conflict} needs Raft, and cannot be used with --journal-url` };
  const checkpointIntervalMs = settings.number("journal-checkpoint-interval");
  if (checkpointIntervalMs < 0) return { ok: false, error: "--journal-checkpoint-interval must not be negative" };
  for (const name of raftOnly.filter((one) => settings.isSet(one))) warn(`--${name} has no effect with --journal-url`);
  return { ok: true, value: { url, checkpointIntervalMs } };
}

function isUsed(settings: Settings, name: string): boolean {
  return name === "force-new-cluster" ? settings.switch(name) : String(settings.text(name)) !== "";
}
