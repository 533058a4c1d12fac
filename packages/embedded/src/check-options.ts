/** Validates the options of an embedded server, so that none is silently ignored. */

import { emitWarning } from "./adapters/index.ts";
import { whyIgnored, whyRefused } from "./flag-rules.ts";
import { journalFlagOf } from "./postgres-options.ts";
import type { EtcdServerOptions } from "./server-options.ts";

const optionNames = [
  "postgres",
  "schema",
  "acceptDataLoss",
  "dataDir",
  "listen",
  "flags",
  "log",
  "onFailure",
  "onWarning",
];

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
