/** Times as Go writes them in JSON: RFC 3339 in UTC, with fractional seconds as needed. */

/** Go's zero time, the start of year 1, which means "none" in stored trees. */
export const zeroTimeNs = -62_135_596_800_000_000_000n;
/** The text of Go's zero time. */
export const zeroTimeText = "0001-01-01T00:00:00Z";

const nanosPerSecond = 1_000_000_000n;

/** Formats a time in Unix nanoseconds as RFC 3339 in UTC. The year must be from 1 to 9999. */
export function formatTime(ns: bigint): string {
  let seconds = ns / nanosPerSecond;
  let rest = ns % nanosPerSecond;
  if (rest < 0n) {
    rest += nanosPerSecond;
    seconds -= 1n;
  }
  const whole = new Date(Number(seconds) * 1000).toISOString().slice(0, 19);
  if (rest === 0n) return `${whole}Z`;
  return `${whole}.${String(rest).padStart(9, "0").replace(/0+$/, "")}Z`;
}

/** Parses a time in Go's format, in any time zone; undefined if it is invalid. */
export function parseTime(text: string): bigint | undefined {
  const parts = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.(\d{1,9}))?(Z|[+-]\d\d:\d\d)$/.exec(text);
  if (parts === null) return undefined;
  const wholeMs = Date.parse(`${parts[1]}${parts[3]}`);
  if (Number.isNaN(wholeMs)) return undefined;
  return BigInt(wholeMs) * 1_000_000n + BigInt((parts[2] ?? "").padEnd(9, "0"));
}
