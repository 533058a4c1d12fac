/** Compares figures of etcd-ts and Go etcd, and formats them as Markdown tables. */

/** One figure, measured on both servers. Lower is better. */
export interface Comparison {
  readonly name: string;
  readonly ours: number;
  readonly etcd: number;
}

/** Formats a figure as a whole number from 100 up, with three significant digits from 1 up, and with two below 1. */
export function brief(value: number): string {
  if (value === 0) return "0";
  return value >= 99.95 ? Math.round(value).toLocaleString("en") : value.toPrecision(value >= 1 ? 3 : 2);
}

/** Returns a Markdown table with these headings and rows. */
export function markdownTable(headings: readonly string[], rows: readonly (readonly string[])[]): string {
  return [headings, headings.map(() => "---"), ...rows].map((cells) => `| ${cells.join(" | ")} |`).join("\n");
}
