/**
 * The `--config-file`: YAML (or JSON) with the flags' names as keys, the TLS flags in the sections
 * `client-transport-security` and `peer-transport-security`, discovery in `discovery-config`, as in etcd. Durations are
 * whole nanoseconds, as etcd requires, or text in Go's syntax. Names that began with `experimental-` are still
 * accepted. Keys are case-insensitive, as in etcd. `unknown-settings.ts` handles unknown keys.
 */

import { formatGoDuration } from "../lib/go-duration.ts";
import { isObject } from "../lib/parse-json.ts";
import type { TypedFlag } from "./command-line.ts";
import { ConfigError } from "./config-error.ts";
import { type FlagRow, flagRows } from "./flag-table.ts";
import { asksForProtection, describeUnknown, type UnknownSetting } from "./unknown-settings.ts";

/** The flag rows, keyed by their dotted path in the config file. */
const rowsByPath = new Map([...flagRows.values()].map((row) => [row.file ?? row.name, row]));
/** The sections of the config file: every proper prefix of a key's path. */
const sections = new Set(
  [...rowsByPath.keys()].flatMap((path) => {
    const parts = path.split(".");
    return parts.slice(1).map((_, i) => parts.slice(0, i + 1).join("."));
  }),
);

/** Parses YAML, and keeps every value as the text that was written. Throws on invalid YAML. */
export type ParseYaml = (text: string) => unknown;

interface Reading {
  readonly parseYaml: ParseYaml;
  readonly warn: (line: string) => void;
}

/**
 * Parses a config file into the flags that it sets. A key with an empty value (`wal-dir:`) is skipped, even if it is
 * unknown.
 */
export function parseConfigFile(text: string, { parseYaml, warn }: Reading): TypedFlag[] {
  let document: unknown;
  try {
    document = parseYaml(text);
  } catch (error) {
    throw new ConfigError(`error parsing the config file: ${(error as Error).message.split("\n", 1)[0]}`);
  }
  if (isUnset(document)) return [];
  if (!isObject(document)) throw new ConfigError("the config file must be a map of settings");

  const unknown: UnknownSetting[] = [];
  const flags = collect(document, { prefix: "", warn, unknown });

  for (const setting of unknown) {
    const problem = describeUnknown(setting);
    if (asksForProtection(setting, flags))
      throw new ConfigError(`${problem}: ignoring it could leave the member less protected, so correct or remove it`);
    warn(`${problem} has no effect`);
  }
  return flags;
}

interface Place {
  /** The path of the current config file section with a trailing dot; empty at the top level. */
  readonly prefix: string;
  /** Collects the keys that are not known settings. */
  readonly unknown: UnknownSetting[];
  readonly warn: (line: string) => void;
}

/** Collects the flags of one section. The paths in the flag table bound the recursion depth. */
function collect(section: Record<string, unknown>, { prefix, warn, unknown }: Place): TypedFlag[] {
  const flags: TypedFlag[] = [];
  for (const [written, value] of Object.entries(section)) {
    if (isUnset(value)) continue;
    const key = written.toLowerCase();
    const path = prefix + key;
    const row = rowsByPath.get(path) ?? rowsByPath.get(path.replace(/^experimental-/, ""));
    if (row !== undefined) {
      const text = textOf(row, value);
      if (text === undefined)
        throw new ConfigError(`invalid value ${JSON.stringify(value)} for ${path} in the config file`);
      // In a file, etcd reads a validity of zero as the default.
      if (row.name === "self-signed-cert-validity" && text === "0") continue;
      flags.push({ name: row.name, row, text });
    } else if (sections.has(path)) {
      if (!isObject(value)) throw new ConfigError(`invalid ${path}`);
      flags.push(...collect(value, { prefix: `${path}.`, warn, unknown }));
    } else if (path.startsWith("experimental-"))
      warn(`${path} in the config file is no longer supported and is ignored`);
    else unknown.push({ prefix, key, value });
  }
  return flags;
}

/** Returns whether a value is empty or one of YAML's spellings of null. */
function isUnset(value: unknown): boolean {
  return value === null || value === undefined || (typeof value === "string" && /^(~|null|Null|NULL|)$/.test(value));
}

const yes = /^(y|yes|on)$/i;
const no = /^(n|no|off)$/i;

/** Converts a YAML value to its command-line syntax. */
function textOf(row: FlagRow, value: unknown): string | undefined {
  if (Array.isArray(value)) {
    const isList = row.kind === "list" || row.kind === "set" || row.kind === "urls";
    return isList && value.every((item) => typeof item === "string") ? value.join(",") : undefined;
  }
  if (typeof value !== "string") return undefined;
  if (row.kind === "switch") return value.replace(yes, "true").replace(no, "false");
  if (!["unsigned", "signed", "uint32", "duration"].includes(row.kind)) return value;
  const number = plainNumber(value);
  return row.kind === "duration" && /^[+-]?\d+$/.test(number) ? formatGoDuration(Number(number) / 1e6) : number;
}

/** Normalizes YAML number forms such as 8_000_000 and 8e6. */
function plainNumber(text: string): string {
  const bare = /^[+-]?\d[\d_]*$/.test(text) ? text.replaceAll("_", "") : text;
  const isPower = /^[+-]?\d+(\.\d+)?[eE]\+?\d{1,2}$/.test(bare) && Number.isInteger(Number(bare));
  return isPower ? String(BigInt(Number(bare))) : bare;
}
