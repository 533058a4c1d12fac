/**
 * The values of a command's flags: the defaults, overridden by the command line or the environment. A value is parsed
 * when it is set, so a command sees only valid values.
 */
import { formatGoDuration, readGoDuration } from "@etcd-ts/proto";
import { byName, inUnit, redactQuotedDatabaseUrls } from "@etcd-ts/server";
import { clampInteger, goQuote, parseBoolean, parseInteger, type Read } from "../text/index.ts";
import type { Flag, FlagKind } from "./command.ts";

/** A flag's parsed value. An integer is a bigint, and a duration is a number of milliseconds. */
type Value = string | boolean | bigint | number | readonly string[];

const readers: Readonly<Record<FlagKind, (text: string) => Read<Value>>> = {
  string: (text) => ({ ok: true, value: text }),
  bool: parseBoolean,
  int: (text) => parseInteger(text, { base: 0, signed: true }),
  uint: (text) => parseInteger(text, { base: 0, signed: false }),
  duration: (text) => readGoDuration(text, goQuote),
  stringSlice: parseCsvLine,
};

/** Values of a set of flags by name. */
export class FlagValues {
  readonly #flags: ReadonlyMap<string, Flag>;
  readonly #values = new Map<string, Value>();

  constructor(flags: readonly Flag[]) {
    this.#flags = new Map(flags.toReversed().map((flag) => [flag.name, flag]));
  }

  /** Every flag of the set, in the order of their names. */
  get flags(): Flag[] {
    return [...this.#flags.values()].sort(byName);
  }

  /** Finds a flag by its name. */
  flag(name: string): Flag | undefined {
    return this.#flags.get(name);
  }

  /** Finds a flag by its one-letter shorthand. */
  flagOfLetter(letter: string): Flag | undefined {
    return letter === "" ? undefined : this.flags.find(({ short }) => short === letter);
  }

  /** Parses a flag's value, and returns an error message if it is invalid. List values accumulate. */
  set(flag: Flag, text: string): string | undefined {
    const read = readers[flag.kind](inUnit(flag.unit, text));
    if (!read.ok) {
      const name = flag.short === undefined ? `--${flag.name}` : `-${flag.short}, --${flag.name}`;
      return `invalid argument ${goQuote(text)} for ${goQuote(name)} flag: ${read.error}`;
    }

    const before = this.#values.get(flag.name);
    if (flag.isSingle && before !== undefined && before !== read.value)
      return redactQuotedDatabaseUrls(
        `--${flag.name} is given twice, as ${goQuote(String(before))} and ${goQuote(text)}: choose one`,
      );

    const isMore = Array.isArray(read.value) && Array.isArray(before);
    this.#values.set(flag.name, isMore ? [...before, ...read.value] : read.value);
    return undefined;
  }

  /** Returns whether a flag was set explicitly, even if to its default value. */
  isSet(name: string): boolean {
    return this.#values.has(name);
  }

  /** Returns the text of a string flag. */
  text(name: string): string {
    return this.#value(name, "string") as string;
  }

  /** Returns whether a boolean flag is true. */
  isOn(name: string): boolean {
    return this.#value(name, "bool") as boolean;
  }

  /** Returns the value of an integer flag. */
  integer(name: string): bigint {
    return this.#value(name, "int", "uint") as bigint;
  }

  /** Returns the value of an integer flag, clamped to the integers that a `number` holds exactly. */
  number(name: string): number {
    return clampInteger(this.integer(name));
  }

  /** Returns the value of a duration flag, in milliseconds. */
  durationMs(name: string): number {
    return this.#value(name, "duration") as number;
  }

  /** Returns the items of a `stringSlice` flag. */
  list(name: string): readonly string[] {
    return this.#value(name, "stringSlice") as readonly string[];
  }

  /** Returns a flag's value as Go prints it. */
  describe(name: string): string {
    const { kind } = this.#flags.get(name)!;
    const value = this.#value(name, kind);
    if (kind === "duration") return formatGoDuration(value as number);
    return Array.isArray(value) ? `[${value.join(",")}]` : String(value);
  }

  #value(name: string, ...kinds: readonly FlagKind[]): Value {
    const flag = this.#flags.get(name);
    if (flag === undefined || !kinds.includes(flag.kind))
      throw new Error(`no flag --${name} of kind ${kinds.join("/")}`);
    const preset = readers[flag.kind](flag.preset);
    return this.#values.get(name) ?? (preset.ok ? preset.value : "");
  }
}

/**
 * Splits a line into comma-separated values (RFC 4180). An empty line has no values. For a misplaced quote, returns the
 * same error as Go's `encoding/csv`.
 */
function parseCsvLine(line: string): Read<string[]> {
  const items: string[] = [];
  const refuse = (at: number, why: string): Read<string[]> => {
    return { ok: false, error: `parse error on line 1, column ${at + 1}: ${why}` };
  };

  for (let at = 0; line !== "" && at <= line.length; ) {
    if (line[at] !== '"') {
      const comma = line.indexOf(",", at);
      const end = comma < 0 ? line.length : comma;
      const quote = line.indexOf('"', at);
      if (quote >= 0 && quote < end) return refuse(quote, 'bare " in non-quoted field');
      items.push(line.slice(at, end));
      at = end + 1;
      continue;
    }

    const quoted = /"((?:[^"]|"")*)("?)/y;
    quoted.lastIndex = at;
    const [whole, inner, end] = quoted.exec(line)!;
    at += whole.length;
    if (end === "" || (at < line.length && line[at] !== ","))
      return refuse(at - 1, 'extraneous or missing " in quoted-field');

    items.push(inner!.replaceAll('""', '"'));
    at++;
  }

  return { ok: true, value: items };
}
