/** Reads the flags of a replica cluster. */
import { parseArchiveUrl } from "../features/backup/archive/index.ts";
import type { Parsed } from "../state/membership/index.ts";
import { isLegacy } from "./compat.ts";
import type { Settings } from "./settings.ts";

/** The archive that a replica follows. */
export interface ReplicaConfig {
  readonly url: string;
  readonly keyFile: string | undefined;
  readonly timeline: string | undefined;
}

const refuse = (error: string) => ({ ok: false, error }) as const;

/** Returns the archive to follow, or undefined without `--replica-of`. */
export function readReplica(settings: Settings): Parsed<ReplicaConfig | undefined> {
  const url = settings.text("replica-of");
  const timeline = settings.text("replica-timeline") || undefined;
  if (url === "")
    return timeline === undefined ? { ok: true, value: undefined } : refuse("--replica-timeline needs --replica-of");
  if (settings.text("journal-url") !== "")
    return refuse("--replica-of does not work with --journal-url: a replica is a Raft cluster");
  if (isLegacy(settings.compat))
    return refuse(
      `--replica-of does not work with --compat ${settings.compat}, whose members write v2 keys: ` +
        `use a listener with ?dialect=${settings.compat}`,
    );
  try {
    parseArchiveUrl(url);
  } catch (error) {
    return refuse(`--replica-of takes the primary's --backup-url: ${(error as Error).message}`);
  }
  return { ok: true, value: { url, timeline, keyFile: settings.text("backup-key-file") || undefined } };
}
