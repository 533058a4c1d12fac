/**
 * The `--config-file`: YAML (or JSON) with the flags' names as keys, the TLS flags in the sections
 * `client-transport-security` and `peer-transport-security`, discovery in `discovery-config`, as in etcd.
 * Durations are whole nanoseconds, as etcd wants them, or text in Go's syntax. Names that began with `experimental-` count still.
 * etcd drops keys that it does not know in silence. Here one that looks mistyped or misplaced is refused, because security may hang on
 * it; others belong to another program, which reads the same file, and get a warning.
 */

import { formatGoDuration } from "../lib/go-duration.ts";
import type { Parsed } from "../membership/index.ts";
import type { TypedFlag } from "./command-line.ts";
import { type FlagRow, flagRows } from "./flag-table.ts";

const refuse = (error: string) => ({ ok: false, error }) as const;
/** Where each setting stands in the file, as a path with dots. */
const rowsByPath = new Map([...flagRows.values()].map((row) => [row.file ?? row.name, row]));
/** Inner nodes of those paths. */
const sections = new Set(
  [...rowsByPath.keys()].flatMap((path) => {
    const parts = path.split(".");
    return parts.slice(1).map((_, i) => parts.slice(0, i + 1).join("."));
  }),
);

/** Every key that means something somewhere in the file. */
const knownKeys = new Set([...rowsByPath.keys(), ...sections].flatMap((path) => path.split(".")));

/** Reads YAML, every value as the text that was written; throws when it is none. */
export type ParseYaml = (text: string) => unknown;

interface Reading {
  readonly parseYaml: ParseYaml;
  readonly warn: (line: string) => void;
}

/** The flags a config file sets; an empty value (`wal-dir:`) leaves the default, whatever its key. */
export function parseConfigFile(text: string, { parseYaml, warn }: Reading): Parsed<TypedFlag[]> {
  let document: unknown;
  try {
    document = parseYaml(text);
  } catch (error) {
    return refuse(`error parsing the config file: ${(error as Error).message.split("\n", 1)[0]}`);
  }
  if (isUnset(document)) return { ok: true, value: [] };
  if (!isMap(document)) return refuse("the config file must be a map of settings");
  return collect(document, { prefix: "", warn });
}

interface Place {
  /** Where the section stands, with a dot behind it. */
  readonly prefix: string;
  readonly warn: (line: string) => void;
}

/** Walks one section; the table's paths bound how deep that goes. */
function collect(section: Record<string, unknown>, { prefix, warn }: Place): Parsed<TypedFlag[]> {
  const flags: TypedFlag[] = [];
  for (const [key, value] of Object.entries(section)) {
    if (isUnset(value)) continue;
    const path = prefix + key;
    const row = rowsByPath.get(path) ?? rowsByPath.get(path.replace(/^experimental-/, ""));
    if (row !== undefined) {
      const text = textOf(row, value);
      if (text === undefined) return refuse(`invalid value ${JSON.stringify(value)} for ${path} in the config file`);
      flags.push({ name: row.name, row, text });
    } else if (sections.has(path)) {
      if (!isMap(value)) return refuse(`invalid ${path}`);
      const inner = collect(value, { prefix: `${path}.`, warn });
      if (!inner.ok) return inner;
      flags.push(...inner.value);
    } else if (path.startsWith("experimental-"))
      warn(`${path} in the config file is no longer supported and is ignored`);
    else {
      const unknown = `unknown setting ${JSON.stringify(path)} in the config file`;
      const home = flagRows.get(path)?.file;
      if (home !== undefined) return refuse(`${unknown} (it belongs at ${home})`);
      if (prefix !== "" || isMistyped(key)) return refuse(unknown);
      warn(`${unknown} has no effect`);
    }
  }
  return { ok: true, value: flags };
}

/** Whether at most two letters would have to go or come to make it a known key, in whatever order they stand. */
function isMistyped(key: string): boolean {
  return [...knownKeys].some((known) => strayLetters(key, known) + strayLetters(known, key) <= 2);
}

/** How many letters of `word` are left when those of `other` are taken out. */
function strayLetters(word: string, other: string): number {
  const left = [...word];
  for (const letter of other) {
    const at = left.indexOf(letter);
    if (at >= 0) left.splice(at, 1);
  }
  return left.length;
}

/** Nothing behind the colon, or YAML's words for it. */
function isUnset(value: unknown): boolean {
  return value === null || value === undefined || (typeof value === "string" && /^(~|null|Null|NULL|)$/.test(value));
}

const yes = /^(y|yes|on)$/i;
const no = /^(n|no|off)$/i;

/** The value as one would type it after the flag. */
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

/** YAML lets one write 8_000_000 and 8e6. */
function plainNumber(text: string): string {
  const bare = /^[+-]?\d[\d_]*$/.test(text) ? text.replaceAll("_", "") : text;
  const isPower = /^[+-]?\d+(\.\d+)?[eE]\+?\d{1,2}$/.test(bare) && Number.isInteger(Number(bare));
  return isPower ? String(BigInt(Number(bare))) : bare;
}

function isMap(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
