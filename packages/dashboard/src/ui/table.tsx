/** Tables that become a list of cards on narrow pages, where each cell is labelled with its column name. */
import type { ComponentChildren } from "preact";

/** One table column: its heading, and how it renders a row. */
export interface Column<T> {
  readonly name: string;
  /** Right-aligns the column, so that the digits of numbers line up. */
  readonly isFigure?: boolean;
  /** Whether the column fills the remaining width, and wraps longer text. */
  readonly isWide?: boolean;
  readonly show: (row: T) => ComponentChildren;
}

/** The rows of a table, and a function that identifies each row. */
export interface TableOptions<T> {
  readonly name: string;
  readonly columns: readonly Column<T>[];
  readonly rows: readonly T[];
  readonly keyOf: (row: T) => string;
}

/** Renders a table. Its first column holds the name of each row. */
export function Table<T>({ name, columns, rows, keyOf }: TableOptions<T>) {
  return (
    <table aria-label={name}>
      <thead>
        <tr>
          {columns.map((column) => (
            <th key={column.name} scope="col" class={lookOf(column)}>
              {column.name}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((row) => (
          <tr key={keyOf(row)}>
            {columns.map((column) => (
              <td key={column.name} data-column={column.name} class={lookOf(column)}>
                {column.show(row)}
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function lookOf<T>({ isFigure, isWide }: Column<T>): string | undefined {
  return isWide ? "wide" : isFigure ? "figure" : undefined;
}
