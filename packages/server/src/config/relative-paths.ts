/**
 * `paths-relative-to-config-file`, which lets a folder with a config file and its certificates be moved as a whole.
 * Without it, relative paths start at the working directory, as in etcd.
 */

import { basename, isAbsolute } from "node:path";
import { readGoBoolean } from "@etcd-ts/proto";
import type { TypedFlag } from "./command-line.ts";
import { lastValue } from "./command-line.ts";
import { ConfigError } from "./config-error.ts";
import { flagRows } from "./flag-table.ts";

const pathFlags = /-(file|dir)$|^discovery-(cert|key|cacert)$|^audit-log$|^log-outputs$/;
const pathLists = new Set(["backup-key-file", "log-outputs"]);
/** Log destinations that are not relative paths. */
const logStreams = /^(default|stdout|stderr|systemd\/journal|file:.*)$/;

/**
 * Returns `flags` with relative paths resolved against the folder of `configPath`, if `paths-relative-to-config-file`
 * is true.
 */
export function resolveRelativePaths(flags: readonly TypedFlag[], configPath: string): readonly TypedFlag[] {
  if (!readGoBoolean(lastValue(flags, "paths-relative-to-config-file") ?? "false")) return flags;

  const folder = configPath.slice(0, -basename(configPath).length);
  const resolved: TypedFlag[] = [];
  for (const flag of withDataDir(flags)) {
    if (!pathFlags.test(flag.name) || flag.row?.kind === "switch") {
      resolved.push(flag);
      continue;
    }

    const isList = pathLists.has(flag.name);
    const isLog = flag.name === "audit-log" || flag.name === "log-outputs";
    const isRelative = (path: string) => path !== "" && !isAbsolute(path) && !(isLog && logStreams.test(path));
    const paths = isList ? flag.text.split(",") : [flag.text];
    if (isList && folder.includes(",") && paths.some(isRelative)) {
      const error = `${flag.name} is a comma-separated list, so it cannot be relative to ${folder}: rename that folder`;
      throw new ConfigError(error);
    }
    resolved.push({ ...flag, text: paths.map((path) => (isRelative(path) ? folder + path : path)).join(",") });
  }
  return resolved;
}

/** Makes the default data directory explicit, because it is a relative path too. */
function withDataDir(flags: readonly TypedFlag[]): readonly TypedFlag[] {
  if (lastValue(flags, "data-dir") !== undefined) return flags;

  const text = `${lastValue(flags, "name") ?? "default"}.etcd`;
  return [...flags, { name: "data-dir", row: flagRows.get("data-dir"), text }];
}
