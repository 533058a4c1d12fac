/**
 * Computes which rows of a long list are visible. Browsers limit an element's height to a few million pixels, so a
 * longer list is drawn in a shorter element, whose scroll position is scaled.
 */

/** The inputs of `rowWindow`: the number of rows, and the row height, viewport height and scroll position in pixels. */
export interface RowWindowOptions {
  readonly rows: number;
  readonly rowPx: number;
  readonly viewPx: number;
  readonly scrollPx: number;
}

/** The range of rows to draw, and their position in the scrolling element. */
export interface RowWindow {
  /** The height of the element that represents the whole list, capped at `heightMaxPx`. */
  readonly heightPx: number;
  readonly from: number;
  /** The index after the last row to draw. */
  readonly to: number;
  /** The vertical offset in pixels of the first row to draw. */
  readonly topPx: number;
}

/** Maximum height of the list's element. It is below Firefox's limit of 17.9 million pixels. */
const heightMaxPx = 15_000_000;
/** The number of extra rows drawn above and below the visible ones, so that scrolling shows no gaps. */
const spareRows = 4;

/** Returns the visible rows, plus a margin on both sides. */
export function rowWindow(options: RowWindowOptions): RowWindow {
  const { rows, rowPx, viewPx, scrollPx } = options;
  const heightPx = Math.min(rows * rowPx, heightMaxPx);
  const placePx = scrollPx * stretchOf(options);
  const from = Math.max(0, Math.min(rows, Math.floor(placePx / rowPx)) - spareRows);
  const to = Math.min(rows, Math.ceil((placePx + viewPx) / rowPx) + spareRows);
  return { heightPx, from, to, topPx: scrollPx - placePx + from * rowPx };
}

/** Returns the nearest scroll position at which a row is visible. */
export function scrollTo(row: number, options: RowWindowOptions): number {
  const { rowPx, viewPx, scrollPx } = options;
  const stretch = stretchOf(options);
  const placePx = scrollPx * stretch;
  const topPx = row * rowPx;
  if (topPx < placePx) return topPx / stretch;
  return topPx + rowPx > placePx + viewPx ? (topPx + rowPx - viewPx) / stretch : scrollPx;
}

/**
 * Returns the scale factor from scroll position to row position, which is 1 unless the list exceeds the height limit.
 */
function stretchOf({ rows, rowPx, viewPx }: RowWindowOptions): number {
  const allPx = rows * rowPx;
  return allPx <= heightMaxPx ? 1 : (allPx - viewPx) / (heightMaxPx - viewPx);
}
