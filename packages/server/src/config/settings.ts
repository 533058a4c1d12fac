/**
 * The value of every flag: the one that was set, or else the emulated release's default. A flag that is known but whose
 * feature is not implemented may only have its default value.
 */
import type { MemberUrl } from "../state/membership/index.ts";
import { quote } from "../state/membership/index.ts";
import { notDefined, type TypedFlag } from "./command-line.ts";
import { type Compat, isLegacy } from "./compat.ts";
import { ConfigError, inContext, mistyped } from "./config-error.ts";
import { type FlagName, type FlagRow, flagRows } from "./flag-table.ts";
import { type FlagValue, parseFlagValue } from "./flag-value.ts";
import type { MemoryLimit } from "./memory-limit.ts";

interface Setting {
  readonly value: FlagValue;
  readonly isSet: boolean;
}

/** Typed access to every flag's value. A name or kind that the table does not have fails to compile. */
export class Settings {
  readonly compat: Compat;
  readonly #settings: ReadonlyMap<string, Setting>;

  constructor(compat: Compat, settings: ReadonlyMap<string, Setting>) {
    this.compat = compat;
    this.#settings = settings;
  }

  text(name: FlagName<"text" | "choice">): string {
    return this.#settings.get(name)!.value as string;
  }

  number(name: FlagName<"unsigned" | "signed" | "uint32" | "duration">): number {
    return this.#settings.get(name)!.value as number;
  }

  switch(name: FlagName<"switch">): boolean {
    return this.#settings.get(name)!.value as boolean;
  }

  list(name: FlagName<"list" | "set" | "origins">): readonly string[] {
    return this.#settings.get(name)!.value as readonly string[];
  }

  urls(name: FlagName<"urls">): readonly MemberUrl[] {
    return this.#settings.get(name)!.value as readonly MemberUrl[];
  }

  gates(name: FlagName<"gates">): ReadonlyMap<string, boolean> {
    return this.#settings.get(name)!.value as ReadonlyMap<string, boolean>;
  }

  threads(name: FlagName<"threads">): number | "auto" {
    return this.#settings.get(name)!.value as number | "auto";
  }

  memory(name: FlagName<"memory">): MemoryLimit {
    return this.#settings.get(name)!.value as MemoryLimit;
  }

  /** Returns whether the operator set the flag explicitly, even to its default. */
  isSet(name: FlagName): boolean {
    return this.#settings.get(name)!.isSet;
  }

  /** Returns the rows of the flags that the operator set explicitly. */
  setRows(): FlagRow[] {
    return [...flagRows.values()].filter(({ name }) => this.#settings.get(name)!.isSet);
  }

  /** Returns whether the flag of this row has its default value. */
  hasDefault(row: FlagRow): boolean {
    return isDefault(row, { value: this.#settings.get(row.name)!.value, compat: this.compat });
  }
}

/** Returns a flag's name in error messages, by source: `flag -name`, `ETCD_NAME`, or `name` in the config file. */
export type SettingSource = (row: FlagRow) => string;

/** The source of the flags on the command line. */
export const commandLine: SettingSource = (row) => `flag -${row.name}`;

/** One flag and where it came from. */
export interface SourcedFlag {
  readonly flag: TypedFlag;
  readonly source: SettingSource;
}

/** Resolves all flags that were set. As in Go, the last value of a repeated flag wins, but feature gates accumulate. */
export function resolveSettings(
  given: readonly SourcedFlag[],
  { compat, warn }: { compat: Compat; warn: (line: string) => void },
): Settings {
  const settings = new Map<string, Setting>();
  const names = new Set(given.map(({ flag }) => flag.name));
  for (const row of flagRows.values()) settings.set(row.name, { value: defaultOf(row, compat), isSet: false });
  for (const { flag, source } of given) {
    const row = flag.row!;
    if (row.only04 && !isLegacy(compat)) throw notDefined(row.name);
    const parsed = inContext(describeInvalid(flag, source), () => parseFlagValue(row, flag.text, compat), {
      isMistyped: source === commandLine,
    });
    if (compat === "3.7" && flag.text === row.pastChoice && source === commandLine)
      throw mistyped(`${describeInvalid(flag, source)}: invalid value ${quote(flag.text)}`);
    if (row.status === "later" && !isDefault(row, { value: parsed, compat }))
      throw new ConfigError(
        `--${row.name} is not available yet in this server (set to ${quote(flag.text)}; ` +
          `only its default ${quote(defaultText(row, compat))} is accepted)`,
      );
    const note = noteOn(row, { value: parsed, compat });
    if (note !== undefined) warn(note);
    // `--listen-client-urls ""` counts as set and keeps the default, as in etcd.
    const own = row.kind === "urls" && flag.text === "" ? defaultOf(row, compat) : parsed;
    const before = settings.get(row.name)?.value;
    const value = own instanceof Map && before instanceof Map ? new Map([...before, ...own]) : own;
    // If a flag is set under both its current and its deprecated name, the current one wins: the other may be a
    // leftover variable.
    if (row.twinOf === undefined || !names.has(row.twinOf))
      settings.set(row.twinOf ?? row.name, { value, isSet: true });
  }
  return new Settings(compat, settings);
}

function defaultOf(row: FlagRow, compat: Compat): FlagValue {
  return parseFlagValue(row, defaultText(row, compat), compat);
}

/** Returns a flag's default in command-line syntax. */
export function defaultText(row: FlagRow, compat: Compat): string {
  const of34 = row.value34 ?? row.value;
  const of23 = row.value23 ?? of34;
  if (isLegacy(compat)) return row.value04 ?? of23;
  return { "2.3": of23, "3.4": of34, "3.7": row.value }[compat];
}

function describeInvalid({ row, text }: TypedFlag, source: SettingSource): string {
  return row!.kind === "switch" && source === commandLine
    ? `invalid boolean value ${quote(text)} for -${row!.name}`
    : `invalid value ${quote(text)} for ${source(row!)}`;
}

function noteOn(row: FlagRow, { value, compat }: { value: FlagValue; compat: Compat }): string | undefined {
  if (row.kind === "ignored") return `flag is no longer supported - ignoring: --${row.name}`;
  if (row.status !== "inert" || row.hasOwnWarning || isDefault(row, { value, compat })) return undefined;
  return `--${row.name} has no effect in this server (${row.help.replace(/\.$/, "")})`;
}

function isDefault(row: FlagRow, { value, compat }: { value: FlagValue; compat: Compat }): boolean {
  return JSON.stringify(value) === JSON.stringify(defaultOf(row, compat));
}
