/**
 * Reads one flag's value from text, by the rules of Go's `flag` and `strconv` packages: `0x10` is sixteen, `T` is true,
 * `1h30m` is a duration. Error messages match Go's, because that is what an operator searches for.
 * Integers are clamped to the range that a `number` holds exactly, as everywhere in this server.
 */

import { clampInteger, readGoBoolean, readGoInteger } from "@etcd-ts/proto";
import { parseGoDuration } from "../lib/go-duration.ts";
import { parseSize } from "../lib/parse-size.ts";
import { type MemberUrl, parseUrls, quote } from "../state/membership/index.ts";
import { type Compat, isLegacy } from "./compat.ts";
import { ConfigError } from "./config-error.ts";
import type { FlagRow } from "./flag-table.ts";
import { parseMemoryLimit } from "./memory-limit.ts";

/** The parsed value of a flag: durations are milliseconds, lists are arrays, and feature gates are a map. */
export type FlagValue =
  | string
  | number
  | boolean
  | readonly string[]
  | readonly MemberUrl[]
  | ReadonlyMap<string, boolean>;

/** Parses `text` as the value of a flag in a release. Throws Go's error message if it is invalid. */
export function parseFlagValue(row: FlagRow, text: string, compat: Compat): FlagValue {
  switch (row.kind) {
    case "text":
      return text;
    case "switch":
      return parseSwitch(text);
    case "ignored":
      return true;
    case "unsigned":
    case "signed":
      return parseInteger(inUnit(row.unit, text), { signed: row.kind === "signed" });
    case "uint32":
      return parseUint32(inUnit(row.unit, text));
    case "duration": {
      const ms = parseGoDuration(text);
      if (ms === undefined) throw new ConfigError("parse error");
      return ms;
    }
    case "urls":
      return text === "" ? [] : parseUnique(text.split(","));
    case "origins":
      return parseOrigins(text, compat);
    case "list":
      return text === "" ? [] : text.split(",");
    case "set":
      return parseSet(row, text);
    case "choice":
      if (!row.choices!.includes(text)) throw new ConfigError("invalid value");
      return text;
    case "gates":
      return parseGates(text);
    case "memory":
      return parseMemoryLimit(text);
    case "threads":
      return parseThreadCount(text);
    default:
      return row.kind satisfies never;
  }
}

const units = {
  bytes: { parse: parseSize, size: 1 },
  MiB: { parse: parseSize, size: 2 ** 20 },
  ms: { parse: parseGoDuration, size: 1 },
  s: { parse: parseGoDuration, size: 1000 },
};

/** Converts a size or duration to a count of `unit`, rounded up. Returns any other text unchanged. */
export function inUnit(unit: FlagRow["unit"], text: string): string {
  if (unit === undefined || !/[a-z]$/i.test(text)) return text;

  const { parse, size } = units[unit];
  const amount = parse(text);
  return amount === undefined || amount < 0 ? text : String(Math.ceil(amount / size));
}

/** Maximum value of `--io-threads`. Each thread takes file descriptors from the reserve of `connection-limit.ts`. */
const threadsMax = 16;

function parseThreadCount(text: string): number | "auto" {
  const word = text.trim().toLowerCase();
  if (word === "auto") return "auto";
  if (/^\d*$/.test(word) && Number(word) <= threadsMax) return Number(word);
  throw new ConfigError(`expected auto, or 0 to ${threadsMax}`);
}

/** Parses a boolean, accepting the same spellings as Go. */
function parseSwitch(text: string): boolean {
  const value = readGoBoolean(text);
  if (value === undefined) throw new ConfigError("parse error");
  return value;
}

function parseInteger(text: string, { signed }: { signed: boolean }): number {
  const value = readGoInteger(text, { base: 0, signed });
  if (typeof value === "bigint") return clampInteger(value);
  throw new ConfigError(value === "invalid syntax" ? "parse error" : value);
}

function parseUint32(text: string): number {
  const value = readGoInteger(text, { base: 0, signed: false, bits: 32 });
  if (typeof value === "bigint") return Number(value);
  throw new ConfigError(`strconv.ParseUint: parsing ${quote(text)}: ${value}`);
}

function parseUnique(texts: readonly string[]): MemberUrl[] {
  const parsed = parseUrls(texts);
  if (!parsed.ok) throw new ConfigError(parsed.error);
  return parsed.value.filter((url, i, all) => i === 0 || url.text !== all[i - 1]!.text);
}

/**
 * Parses origins into the form that browsers send, without a default port. Releases before 3.0 accepted any text; later
 * ones parsed URLs, and required a port even where browsers omit it.
 */
function parseOrigins(text: string, compat: Compat): string[] {
  const origins = text.split(",").map((one) => one.trim());
  const isPlain = compat === "2.3" || isLegacy(compat) || text === "*";
  if (text === "" || isPlain) return origins.filter((one) => one !== "");
  const withPorts = origins.filter((one) => !/^https?:\/\/(\[[^\]/]+\]|[^:/]+)$/.test(one));
  if (withPorts.length > 0) parseUnique(withPorts);
  return origins.map((one) => (/^https?:/.test(one) && URL.canParse(one) ? new URL(one).origin : one));
}

function parseSet({ choices }: FlagRow, text: string): string[] {
  const values = text === "" && choices === undefined ? [] : text.split(",");
  const wrong = choices && values.find((value) => !choices.includes(value));
  if (wrong !== undefined) throw new ConfigError(`invalid value ${quote(wrong)}`);
  return [...new Set(values)].sort();
}

function parseGates(text: string): Map<string, boolean> {
  const gates = new Map<string, boolean>();
  for (const pair of text.split(",").filter((one) => one !== "")) {
    const at = pair.indexOf("=");
    const name = (at < 0 ? pair : pair.slice(0, at)).trim();
    if (at < 0) throw new ConfigError(`missing bool value for ${name}`);
    const value = pair.slice(at + 1).trim();
    const on = readGoBoolean(value);
    if (on === undefined)
      throw new ConfigError(
        `invalid value of ${name}=${value}, err: strconv.ParseBool: parsing ${quote(value)}: invalid syntax`,
      );
    gates.set(name, on);
  }
  return gates;
}
