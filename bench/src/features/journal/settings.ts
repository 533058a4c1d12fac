/** The settings of `npm run bench -- journal`, and the functions that print its tables. */

/** The programs to run, and for how long. */
export interface Settings {
  /** The path of this project's server. */
  readonly ours: string;
  readonly kine: string | undefined;
  /** The duration of one measurement. */
  readonly seconds: number;
  readonly rounds: number;
  /** The total size of the values that the `large` measurement writes. */
  readonly megabytes: number;
  /** Returns whether `--only` selects the measurement or deployment with this name. */
  wants(row: string): boolean;
}

/** Prints the heading of a Markdown table. */
export function printHeading(...columns: readonly string[]): void {
  console.log();
  printRow(...columns);
  printRow(...columns.map(() => "---"));
}

/** Prints a row of a Markdown table, with numbers rounded to three digits or to integers. */
export function printRow(...cells: readonly (string | number | undefined)[]): void {
  const text = (cell: string | number | undefined) => {
    if (typeof cell !== "number") return cell ?? "";
    return cell >= 100 || Number.isInteger(cell) ? Math.round(cell).toLocaleString("en") : cell.toPrecision(3);
  };
  console.log(`| ${cells.map(text).join(" | ")} |`);
}
