/**
 * Parsed command-line options: a map from each name to the value of `--name value`, or to `true` for a bare `--name`.
 */
export type Options = Readonly<Record<string, string | true>>;

/** Parses arguments; throws for an option that is not in `known`, so that a typo is noticed. */
export function parseOptions(args: readonly string[], known: readonly string[]): Options {
  const options: Record<string, string | true> = {};
  for (let index = 0; index < args.length; index++) {
    const name = (args[index] ?? "").replace(/^--/, "");
    if (!known.includes(name)) throw new Error(`unknown option ${args[index]}; known: --${known.join(" --")}`);
    const value = args[index + 1];
    if (value === undefined || value.startsWith("--")) options[name] = true;
    else {
      options[name] = value;
      index++;
    }
  }
  return options;
}

/** Returns an option as a non-negative integer, or `otherwise` if it is absent. Throws for any other value. */
export function numberOption(options: Options, name: string, otherwise: number): number {
  const value = options[name];
  if (value === undefined) return otherwise;
  const number = Number(value);
  if (value === true || !Number.isInteger(number) || number < 0)
    throw new Error(`--${name} wants a whole number, not ${value}`);
  return number;
}

/** Returns an option's string value, or `otherwise` if it has none. */
export function textOption(options: Options, name: string, otherwise: string): string {
  const value = options[name];
  return typeof value === "string" ? value : otherwise;
}
