/** The list that previews the keys which an import affects. */
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { formatCount } from "../../lib/format.ts";

const stepRows = 100;

/** Shows the first rows, and more on request. */
export function PreviewList<T>({
  rows,
  show,
}: {
  readonly rows: readonly T[];
  readonly show: (row: T) => ComponentChildren;
}) {
  const [shownRows, setShownRows] = useState(stepRows);
  return (
    <ul class="preview" aria-label="Preview">
      {rows.slice(0, shownRows).map((row, at) => (
        <li key={at}>{show(row)}</li>
      ))}
      {rows.length > shownRows && (
        <li>
          <button type="button" class="quiet" onClick={() => setShownRows(shownRows + stepRows)}>
            Show more ({formatCount(rows.length - shownRows)} left)
          </button>
        </li>
      )}
    </ul>
  );
}
