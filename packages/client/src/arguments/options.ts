/**
 * Validates option objects. Unknown properties only cause a warning, because one object is often passed to several
 * calls. The exceptions are option names from other etcd clients, which are errors: ignoring `ttl` or `prefix` would do
 * something other than the caller meant.
 */
import { type Check, checkRecord } from "./values.ts";

type Checks = Readonly<Record<string, Check<unknown>>>;

/** The type of a validated options object: each option is optional, and has the return type of its check in `Table`. */
export type Checked<Table extends Checks> = { -readonly [Name in keyof Table]?: ReturnType<Table[Name]> };

/**
 * A function that validates an options object and returns a copy of it. `names` lists the options that the function
 * knows.
 */
export type OptionsCheck<Options> = ((options: unknown) => Options) & { readonly names: readonly string[] };

/**
 * Returns a function that checks an options object and copies its known properties. An option that is undefined or null
 * is absent. `refused` maps each forbidden option name to the advice that its TypeError gives.
 */
export function optionsCheck<Table extends Checks>(
  table: Table,
  refused: Readonly<Record<string, string>> = {},
): OptionsCheck<Checked<Table>> {
  const checks = Object.entries(table);
  const hints = Object.entries(refused);

  const checkOptions = (options: unknown): Checked<Table> => {
    const checked: Record<string, unknown> = {};
    if (options === undefined || options === null) return checked as Checked<Table>;

    const given = checkRecord(options, "options");
    for (const [name, hint] of hints) {
      if (given[name] !== undefined) throw new TypeError(`${name} is not an option of this call: ${hint}`);
    }

    for (const [name, check] of checks) {
      const value = given[name];
      if (value !== undefined && value !== null) checked[name] = check(value, name);
    }

    return checked as Checked<Table>;
  };

  return Object.assign(checkOptions, { names: Object.keys(table) });
}
