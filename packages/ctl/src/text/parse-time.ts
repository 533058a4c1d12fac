/** Parses times. `Date.parse` alone would accept February 30, and read a time without a zone as local. */

/**
 * Returns the Unix milliseconds of an RFC 3339 time, or undefined if it is invalid. Also accepts `,5` for `.5`, and
 * `+0100`.
 */
export function parseTime(text: string): number | undefined {
  const [, date, time, fraction = "", zone] =
    /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d:\d\d)(?:[.,](\d+))?(Z|[+-]\d\d:?\d\d)$/i.exec(text) ?? [];
  const timeMs = Date.parse(`${date}T${time}.${fraction.padEnd(3, "0").slice(0, 3)}${zone?.toUpperCase()}`);
  if (!Number.isNaN(timeMs) && new Date(`${date}T00:00:00Z`).toISOString().startsWith(date!)) return timeMs;
  return undefined;
}
