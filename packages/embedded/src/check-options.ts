/** Validates the options of an embedded server, so that none is silently ignored. */
import { emitWarning } from "./adapters/index.ts";
import { usesJournal, whyIgnored, whyRefused } from "./flag-rules.ts";
import type { EtcdServerOptions } from "./server-options.ts";

const optionNames = ["postgres", "dataDir", "listen", "flags", "log", "onFailure", "onWarning"];

/**
 * Returns the normalized options, and warns about each option that has no effect. Throws a TypeError for one that
 * cannot work.
 */
export function checkOptions(given: EtcdServerOptions, { isCluster }: { isCluster: boolean }): EtcdServerOptions {
  if (typeof given !== "object" || given === null) {
    throw new TypeError(`options must be an object such as { dataDir }, not ${String(given)}`);
  }

  // Treat the `data-dir` flag as `dataDir`. Otherwise it would name a directory on the in-memory disk, which is lost at
  // exit.
  const { "data-dir": dataDir = given.dataDir, ...otherFlags } = given.flags ?? {};
  const flags = { ...otherFlags, ...journalFlagOf(given) };
  const onWarning = given.onWarning ?? emitWarning;
  const onFailure = given.onFailure ?? ((error: Error) => onWarning(`EtcdServer has failed: ${error.message}`));
  const options = { ...given, flags, onFailure, ...(dataDir ? { dataDir: String(dataDir) } : {}) };

  for (const [name, value] of Object.entries(given)) {
    if (value === undefined || optionNames.includes(name)) continue;
    onWarning(`EtcdServer ignores ${name}: it accepts only ${optionNames.join(", ")}`);
  }
  for (const flag of Object.keys(flags)) {
    const refusal = whyRefused(flag, { ...options, isCluster });
    if (refusal !== undefined) throw new TypeError(`EtcdServer cannot use the flag ${flag}: ${refusal}`);

    const reason = whyIgnored(flag, { ...options, isCluster });
    if (reason !== undefined) onWarning(`EtcdServer ignores the flag ${flag}: ${reason}`);
  }

  return options;
}

/** Returns the flag that the option `postgres` stands for. The URL is never quoted, because it may hold a password. */
function journalFlagOf(given: EtcdServerOptions): { "journal-url"?: string } {
  if (!("postgres" in given)) return {};

  // An unset environment variable must not give each instance a private store, in which every lock is free.
  const { postgres } = given;
  if (typeof postgres !== "string" || postgres === "") {
    const kind = postgres === "" ? "empty" : typeof postgres;
    throw new TypeError(
      `postgres must be a URL such as postgres://USER@HOST/DATABASE, but is ${kind}: ` +
        "leave the option out to keep the data in this process",
    );
  }
  if (usesJournal(given.flags)) throw new TypeError("set either the option postgres or the flag journal-url, not both");
  return { "journal-url": postgres };
}
