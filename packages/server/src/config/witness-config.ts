/** Reads and validates the `--witness-url` flag. */
import { parseArchiveUrl } from "../features/backup/archive/index.ts";
import { ConfigError, inContext } from "./config-error.ts";
import type { Settings } from "./settings.ts";

const conflicts = [
  ["journal-url", "the database provides the availability"],
  ["replica-of", 'run "etcdctl witness set" after the promotion'],
] as const;

/** Returns the URL of `--witness-url`, or undefined without it. */
export function readWitnessUrl(settings: Settings): string | undefined {
  const url = settings.text("witness-url");
  if (url === "") return undefined;
  for (const [flag, reason] of conflicts)
    if (settings.text(flag) !== "") throw new ConfigError(`--witness-url does not work with --${flag}: ${reason}`);
  inContext("invalid --witness-url", () => parseArchiveUrl(url));
  return url;
}
