/** Validates the options of an embedded server, so that none is silently ignored. */
import { emitWarning } from "./adapters/index.ts";
import type { EtcdServerOptions } from "./server-options.ts";

const optionNames = ["dataDir", "listen", "flags", "log", "onFailure", "onWarning"];

/** Returns the normalized options, and warns about each option that has no effect. Throws a TypeError if `given` is not an object. */
export function checkOptions(given: EtcdServerOptions, { isCluster }: { isCluster: boolean }): EtcdServerOptions {
  if (typeof given !== "object" || given === null) {
    throw new TypeError(`options must be an object such as { dataDir }, not ${String(given)}`);
  }

  // Treat the `data-dir` flag as `dataDir`. Otherwise it would name a directory on the in-memory disk, which is lost at exit.
  const { "data-dir": dataDir = given.dataDir, ...flags } = given.flags ?? {};
  const onWarning = given.onWarning ?? emitWarning;
  const options = { ...given, flags, ...(dataDir ? { dataDir: String(dataDir) } : {}) };

  for (const [name, value] of Object.entries(given)) {
    if (value === undefined || optionNames.includes(name)) continue;
    onWarning(`EtcdServer ignores ${name}: it accepts only ${optionNames.join(", ")}`);
  }
  for (const flag of Object.keys(flags)) {
    const reason = whyIgnored(flag, { ...options, isCluster });
    if (reason !== undefined) onWarning(`EtcdServer ignores the flag ${flag}: ${reason}`);
  }

  return options;
}

function whyIgnored(
  flag: string,
  { flags = {}, dataDir, isCluster }: EtcdServerOptions & { isCluster: boolean },
): string | undefined {
  switch (flag) {
    case "listen-peer-urls":
      return "its members communicate in memory";
    case "io-threads":
      return Number(flags[flag]) === 0 ? undefined : "it starts no I/O threads";
    case "log-outputs":
    case "log-level":
      return "the option log gets every entry";
    case "wal-dir":
      return dataDir === undefined ? "without dataDir, all data is in memory" : undefined;
    case "name":
    case "initial-cluster":
      return isCluster ? "the members of a cluster are named m1, m2 and so on" : undefined;
    case "cert-file":
    case "auto-tls": {
      const isUnused = Boolean(flags[flag]) && !Object.values(flags).some((value) => /(https|unixs):/.test(`${value}`));
      return isUnused ? "connections are not encrypted unless listen-client-urls has an https:// URL" : undefined;
    }
    default:
      return undefined;
  }
}
