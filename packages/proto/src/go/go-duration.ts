/**
 * Durations in Go's syntax, which etcd uses in flags, logs and responses: `1h30m`, `100ms`, `1.5s`, `-2us`, `0`. Values
 * are milliseconds, rounded to nanoseconds. Source: the documentation of Go's `time.ParseDuration` and
 * `Duration.String`. The parser also accepts days, as in `7d`, which Go refuses.
 */
const nsPerUnit: ReadonlyMap<string, number> = new Map([
  ["ns", 1],
  ["us", 1e3],
  ["\u00b5s", 1e3],
  ["\u03bcs", 1e3],
  ["ms", 1e6],
  ["s", 1e9],
  ["m", 6e10],
  ["h", 3.6e12],
  ["d", 8.64e13],
]);
const termPattern = /^(\d+\.?\d*|\.\d+)([^\d.]*)/;
/**
 * Upper limit of a duration in milliseconds, about 292 years, because Go stores nanoseconds in a signed 64-bit integer.
 */
const msMax = 2 ** 63 / 1e6;

/** A duration in milliseconds, or Go's error message. */
export type ParsedDuration =
  | { readonly ok: true; readonly value: number }
  | { readonly ok: false; readonly error: string };

/** Parses a duration. `quote` quotes the input in error messages. */
export function readGoDuration(text: string, quote: (text: string) => string = JSON.stringify): ParsedDuration {
  const refuse = (why: string): ParsedDuration => ({ ok: false, error: `time: ${why} ${quote(text)}` });
  const sign = text.startsWith("-") ? -1 : 1;
  let rest = /^[+-]/.test(text) ? text.slice(1) : text;
  if (rest === "0") return { ok: true, value: 0 };
  if (rest === "") return refuse("invalid duration");

  let ms = 0;
  while (rest !== "") {
    const [term, number, unit = ""] = termPattern.exec(rest) ?? [];
    if (term === undefined) return refuse("invalid duration");
    if (unit === "") return refuse("missing unit in duration");
    const factor = nsPerUnit.get(unit);
    if (factor === undefined) return refuse(`unknown unit ${quote(unit)} in duration`);
    ms += Math.round(Number(number) * factor) / 1e6;
    rest = rest.slice(term.length);
  }

  return ms < msMax ? { ok: true, value: sign * ms } : refuse("invalid duration");
}

/** Formats milliseconds as Go prints a duration: `1h30m0s`, `1.5s`, `100ms`, `0s`. */
export function formatGoDuration(ms: number): string {
  const sign = ms < 0 ? "-" : "";
  const size = Math.abs(ms);
  // Minutes are split off first, because a `number` holds only 104 days of nanoseconds exactly.
  const restNs = Math.round((size % 60_000) * 1e6);
  const minutes = Math.floor(size / 60_000) + Math.floor(restNs / 6e10);

  const ns = restNs % 6e10;
  // `toFixed` avoids the exponent that `String` uses for small numbers.
  const seconds = `${(ns / 1e9).toFixed(9).replace(/\.?0+$/, "")}s`;
  if (minutes >= 60) return `${sign}${Math.floor(minutes / 60)}h${minutes % 60}m${seconds}`;
  if (minutes > 0) return `${sign}${minutes}m${seconds}`;
  if (ns === 0) return "0s";
  if (ns < 1e3) return `${sign}${ns}ns`;
  if (ns < 1e6) return `${sign}${ns / 1e3}\u00b5s`;
  return ns < 1e9 ? `${sign}${ns / 1e6}ms` : `${sign}${seconds}`;
}
