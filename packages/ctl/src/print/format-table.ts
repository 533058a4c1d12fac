/** Tables with borders, centred upper-case headings and right-aligned cells. */

/** The column titles and the rows of a table. */
export interface Rows {
  readonly titles: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

/** Returns a table as text. */
export function formatTable({ titles, rows }: Rows): string {
  const capitals = titles.map((title) => title.toUpperCase().replaceAll("_", " "));
  const widths = capitals.map((title, at) => Math.max(widthOf(title), ...rows.map((row) => widthOf(row[at] ?? ""))));
  const line = (left: string, middle: string, right: string): string => {
    return `${left}${widths.map((width) => "─".repeat(width + 2)).join(middle)}${right}\n`;
  };
  const centred = capitals.map((title, at) => {
    const room = widths[at]! - widthOf(title);
    const before = Math.floor(room / 2);
    return ` ${" ".repeat(before)}${title}${" ".repeat(room - before)} `;
  });
  const body = rows.map((row) => {
    const cells = widths.map((width, at) => ` ${" ".repeat(width - widthOf(row[at] ?? ""))}${row[at] ?? ""} `);
    return `│${cells.join("│")}│\n`;
  });
  const head = `${line("┌", "┬", "┐")}│${centred.join("│")}│\n`;
  return `${head}${rows.length === 0 ? "" : line("├", "┼", "┤")}${body.join("")}${line("└", "┴", "┘")}`;
}

/**
 * Returns the display width in terminal columns: two for East Asian characters and emoji, and none for combining marks.
 */
function widthOf(text: string): number {
  let width = 0;
  for (const char of text) {
    if (/\p{M}/u.test(char)) continue;
    width +=
      /[\u1100-\u115f\u2e80-\ua4cf\uac00-\ud7a3\uf900-\ufaff\ufe30-\ufe6f\uff00-\uff60\uffe0-\uffe6]|\p{Emoji_Presentation}/u.test(
        char,
      )
        ? 2
        : 1;
  }
  return width;
}
