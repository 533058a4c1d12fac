/** Reads and validates the `--witness-url` flag. */
import { parseArchiveUrl } from "../features/backup/archive/index.ts";
import type { Parsed } from "../state/membership/index.ts";
import type { Settings } from "./settings.ts";

const conflicts = [
  ["journal-url", "the database provides the availability"],
  ["replica-of", 'run "etcdctl witness set" after the promotion'],
] as const;

/** Returns the URL of `--witness-url`, or undefined without it. */
export function readWitnessUrl(settings: Settings): Parsed<string | undefined> {
  const url = settings.text("witness-url");
  if (url === "") return { ok: true, value: undefined };
  for (const [flag, reason] of conflicts)
    if (settings.text(flag) !== "")
      return { ok: false, error: `--witness-url does not work with --${flag}: ${reason}` };
  try {
    parseArchiveUrl(url);
  } catch (error) {
    return { ok: false, error: `invalid --witness-url: ${(error as Error).message}` };
  }
  return { ok: true, value: url };
}
