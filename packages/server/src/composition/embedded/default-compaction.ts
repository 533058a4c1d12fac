/**
 * Turns on auto compaction for the durable data that an embedded member creates, because nobody operates such a member.
 * Data that it did not create may hold history that a program relies on, so the choice is recorded with the data: as a
 * file in the data directory, or in the journal's head.
 */
import type { ServerConfig } from "../../config/index.ts";
import { memberPaths } from "../../member/index.ts";
import { type Disk, replaceTextFile } from "../../ports/index.ts";

const policy = { mode: "periodic", retentionMs: 3_600_000 } as const;
/** The flags that turn the default off. A replica cluster follows the compactions of its source. */
const overridingFlags = ["auto-compaction-retention", "auto-compaction-mode", "replica-of"];

/** A configuration with the default applied, and the step that records it. */
export interface DefaultCompaction {
  readonly config: ServerConfig;
  /** Records the choice in a new data directory. Call it once the member has started. */
  record(): Promise<void>;
}

/** Applies the default policy to `config` if it is due. `disk` is undefined for a member without a data directory. */
export async function withDefaultCompaction(
  config: ServerConfig,
  { flags, disk }: { readonly flags: Readonly<Record<string, unknown>>; readonly disk: Disk | undefined },
): Promise<DefaultCompaction> {
  const unchanged = { config, record: async () => {} };
  if (overridingFlags.some((flag) => (flags[flag] ?? "") !== "")) return unchanged;

  const { journal } = config;
  if (journal !== undefined) {
    return { ...unchanged, config: { ...config, journal: { ...journal, defaultCompaction: policy } } };
  }
  if (disk === undefined) return unchanged;

  const path = `${config.dataDir}/compacts-by-default`;
  const compacting = { ...config, autoCompaction: policy };
  if ((await disk.stat(path)) !== undefined) return { ...unchanged, config: compacting };
  if ((await disk.stat(memberPaths(config).member)) !== undefined) return unchanged;

  const text = "An embedded server on this directory keeps one hour of key history, unless its flags say otherwise.\n";
  return { config: compacting, record: () => replaceTextFile(disk, { path, text }) };
}
