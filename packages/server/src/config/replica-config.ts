/** Reads the flags of a replica cluster. */
import { parseArchiveUrl } from "../features/backup/archive/index.ts";
import { isLegacy } from "./compat.ts";
import { ConfigError, inContext } from "./config-error.ts";
import type { Settings } from "./settings.ts";

/** The archive that a replica follows. */
export interface ReplicaConfig {
  readonly url: string;
  readonly keyFile: string | undefined;
  readonly timeline: string | undefined;
}

/** Returns the archive to follow, or undefined without `--replica-of`. */
export function readReplica(settings: Settings): ReplicaConfig | undefined {
  const url = settings.text("replica-of");
  const timeline = settings.text("replica-timeline") || undefined;
  if (url === "" && timeline !== undefined) throw new ConfigError("--replica-timeline needs --replica-of");
  if (url === "") return undefined;
  if (settings.text("journal-url") !== "")
    throw new ConfigError("--replica-of does not work with --journal-url: a replica is a Raft cluster");
  if (isLegacy(settings.compat))
    throw new ConfigError(
      `--replica-of does not work with --compat ${settings.compat}, whose members write v2 keys: ` +
        `use a listener with ?dialect=${settings.compat}`,
    );
  inContext("--replica-of takes the primary's --backup-url", () => parseArchiveUrl(url));
  return { url, timeline, keyFile: settings.text("backup-key-file") || undefined };
}
