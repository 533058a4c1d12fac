/** Formats numbers for display: short, of even width, and precise enough to act on. A dash marks an unknown value. */

const dash = "–";
/** A shared number formatter. It is reused because `toLocaleString` would create a new formatter for each number. */
const counts = new Intl.NumberFormat("en-US");
const units = ["B", "KiB", "MiB", "GiB", "TiB"];
const secondMs = 1_000;
const minuteMs = 60 * secondMs;
const hourMs = 60 * minuteMs;
const dayMs = 24 * hourMs;

/** Returns a count with a comma between thousands. */
export function formatCount(count: number | null | undefined): string {
  return count == null ? dash : counts.format(Math.round(count));
}

/** Formats a size with at most three digits: `1.5 GiB`. */
export function formatBytes(bytes: number | null | undefined): string {
  if (bytes == null) return dash;
  let amount = bytes;
  let unit = 0;
  while (Math.round(amount) >= 1000 && unit < units.length - 1) {
    amount /= 1024;
    unit++;
  }
  return `${unit === 0 ? Math.round(amount) : threeDigits(amount)} ${units[unit]}`;
}

/** Formats a duration: `0.42 ms`, `1.3 s`. */
export function formatMs(ms: number | null | undefined): string {
  if (ms == null) return dash;
  return ms < secondMs ? `${threeDigits(ms)} ms` : formatSpan(ms, "short");
}

/**
 * Formats a number with no decimals from 100 on, one from 10 on, and otherwise two, without trailing zeros: `0.42`,
 * `12.5`, `1,250`.
 */
export function threeDigits(value: number): string {
  if (value === 0) return "0";
  const digits = value >= 100 ? 0 : value >= 10 ? 1 : 2;
  const text = value.toFixed(digits);
  return digits === 0 ? formatCount(value) : text.replace(/\.?0+$/, "");
}

/**
 * Formats a duration in at most two units: `12 s`, `3 min`, `2 h 5 min`. The `short` form keeps fractions of a second.
 */
export function formatSpan(ms: number, form: "long" | "short" = "long"): string {
  if (ms < minuteMs) return `${form === "short" ? threeDigits(ms / secondMs) : Math.floor(ms / secondMs)} s`;
  if (ms < hourMs) return `${Math.floor(ms / minuteMs)} min`;
  const [whole, part] = ms < dayMs ? ([hourMs, minuteMs] as const) : ([dayMs, hourMs] as const);
  const wholes = Math.floor(ms / whole);
  const parts = Math.floor((ms % whole) / part);
  const [large, small] = ms < dayMs ? ["h", "min"] : ["d", "h"];
  return parts === 0 ? `${wholes} ${large}` : `${wholes} ${large} ${parts} ${small}`;
}

/** Formats a fraction as a percentage: `85 %`. */
export function formatShare(share: number): string {
  return `${threeDigits(share * 100)} %`;
}

/** Formats a time of day in the browser's time zone: `14:05:09`. */
export function formatTime(atMs: number): string {
  const at = new Date(atMs);
  return padded([at.getHours(), at.getMinutes(), at.getSeconds()], ":");
}

/** Formats a date and time: `2026-03-01 14:05:09`. */
export function formatMoment(atMs: number): string {
  const at = new Date(atMs);
  return `${padded([at.getFullYear(), at.getMonth() + 1, at.getDate()], "-")} ${formatTime(atMs)}`;
}

function padded(parts: readonly number[], between: string): string {
  return parts.map((part) => String(part).padStart(2, "0")).join(between);
}

/** Returns a count and a noun, which is plural unless the count is 1: `1 key`, `2 keys`. */
export function counted(count: number, word: string): string {
  return `${formatCount(count)} ${word}${count === 1 ? "" : "s"}`;
}

/** Joins names as an English list: `a`, `a and b`, `a, b and c`. */
export function listed(names: readonly string[]): string {
  return names.length < 2 ? (names[0] ?? "") : `${names.slice(0, -1).join(", ")} and ${names.at(-1)}`;
}
