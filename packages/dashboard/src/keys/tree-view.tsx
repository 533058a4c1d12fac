/** Renders the visible rows of a key tree. A single element has the focus, and handles the arrow keys for all rows. */
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { oncePerFrame, onResize } from "../adapters/index.ts";
import { explain } from "../api/index.ts";
import type { ByteString } from "../lib/byte-string.ts";
import { formatCount } from "../lib/format.ts";
import { rowWindow, scrollTo } from "../lib/row-window.ts";
import { KeyText } from "../ui/index.ts";
import type { KeyTree, TreeRow } from "./key-tree.ts";

const rowPx = 26;
const pageRows = 15;
/** The number of rows that stay visible above a key to which the tree scrolls. */
const contextRows = 5;

/** The props of `TreeView`: the tree, the currently selected key, and the callback for a new selection. */
export interface TreeViewOptions {
  readonly tree: KeyTree;
  readonly chosen: ByteString | undefined;
  readonly onChoose: (key: ByteString) => void;
}

/** Shows a tree that fills the available space. */
export function TreeView({ tree, chosen, onChoose }: TreeViewOptions) {
  const list = useRef<HTMLDivElement>(null);
  const [viewPx, setViewPx] = useState(600);
  const [scrollPx, setScrollPx] = useState(0);
  const [active, setActive] = useState(0);
  const onScroll = useMemo(() => oncePerFrame(() => setScrollPx(list.current?.scrollTop ?? 0)), []);
  useEffect(
    () => (list.current === null ? undefined : onResize(list.current, ({ heightPx }) => setViewPx(heightPx))),
    [],
  );
  const options = { rows: tree.rows, rowPx, viewPx, scrollPx };
  const { heightPx, from, to, topPx } = rowWindow(options);
  const drawnRows = tree.look(from, to);
  const release = useRowOf(tree, chosen, (row) => {
    setActive(row);
    if (scrollTo(row, options) === scrollPx) return;
    list.current!.scrollTop = scrollTo(Math.max(0, row - contextRows), { ...options, scrollPx: heightPx });
  });
  const act = (row: TreeRow) => {
    setActive(row.row);
    if (row.child?.isFolder) tree.toggle(row);
    else if (row.child !== undefined) onChoose(row.prefix + row.child.name);
  };
  const onKeyDown = (event: KeyboardEvent) => {
    release();
    const [row] = tree.look(active, active + 1);
    const next = row && rowAfterKey(event.key, { row, rows: tree.rows, tree });
    if (row === undefined || next === undefined) return;
    event.preventDefault();
    if (next === "act") act(row);
    else {
      setActive(next);
      list.current!.scrollTop = scrollTo(next, options);
    }
  };
  return (
    <div
      ref={list}
      class="tree"
      role="tree"
      aria-label="Keys"
      tabIndex={0}
      aria-activedescendant={`row-${active}`}
      onScroll={onScroll}
      onWheel={release}
      onPointerDown={release}
      onKeyDown={onKeyDown}
      onClick={({ target }) => {
        const drawn = target instanceof Element ? target.closest("[data-row]") : null;
        // The tree may have changed since this frame was drawn, and a click means what the user saw.
        const row = drawnRows[Number(drawn?.getAttribute("data-row") ?? -1) - from];
        if (row !== undefined) act(row);
      }}
    >
      <div class="rows" role="presentation" style={{ height: `${heightPx}px` }}>
        <div role="presentation" style={{ transform: `translateY(${topPx}px)` }}>
          {drawnRows.map((row) => (
            <Row key={row.row} row={row} isActive={row.row === active} isChosen={isChosen(row, chosen)} />
          ))}
        </div>
      </div>
    </div>
  );
}

/**
 * Opens the tree at a newly selected key, and calls `show` with its row. It does so again whenever loading moves that
 * row, until the returned function is called because the user has taken over.
 */
function useRowOf(tree: KeyTree, key: ByteString | undefined, show: (row: number) => void): () => void {
  const releasedKey = useRef<ByteString>(undefined);
  if (releasedKey.current !== key) releasedKey.current = undefined;
  const followed = key && releasedKey.current === undefined ? key : undefined;

  // A failure needs no message of its own: the rows that cannot be loaded show it.
  useEffect(() => void (followed && tree.reveal(followed).catch(() => {})), [tree, followed]);

  const row = followed === undefined ? undefined : tree.rowOf(followed);
  useEffect(() => (row === undefined ? undefined : show(row)), [tree, row]);

  return () => {
    releasedKey.current = key;
  };
}

function isChosen({ child, prefix }: TreeRow, chosen: ByteString | undefined): boolean {
  return child !== undefined && !child.isFolder && prefix + child.name === chosen;
}

interface RowOptions {
  readonly row: TreeRow;
  readonly isActive: boolean;
  readonly isChosen: boolean;
}

/** Renders one row. Most rows are unchanged while the user scrolls, and are not redrawn. */
function Row({ row, isActive, isChosen }: RowOptions) {
  const { child, depth, isOpen, error } = row;
  return useMemo(
    () => (
      <div
        id={`row-${row.row}`}
        data-row={row.row}
        class={`row${isActive ? " active" : ""}${isChosen ? " chosen" : ""}`}
        role="treeitem"
        tabIndex={-1}
        aria-level={depth + 1}
        aria-selected={isChosen}
        aria-expanded={child?.isFolder ? isOpen : undefined}
        style={{ paddingInlineStart: `${depth * 16 + 11}px` }}
      >
        <span class={child?.isFolder ? (isOpen ? "twist open" : "twist") : "twist none"} aria-hidden="true" />
        {child === undefined ? (
          <span class="hint">{error === undefined ? "…" : explain(error)}</span>
        ) : (
          <Name row={row} />
        )}
        {child?.isFolder && child.count !== undefined && <span class="count">{formatCount(child.count)}</span>}
      </div>
    ),
    [row.row, child, depth, isOpen, error, isActive, isChosen],
  );
}

function Name({ row: { child, depth, prefix } }: { readonly row: TreeRow }) {
  // The typed prefix can end in the middle of a name. Prepend its last segment, so that top-level rows show whole
  // names.
  const begun = depth === 0 ? prefix.slice(prefix.lastIndexOf("/", prefix.length - 1) + 1) : "";
  const name = begun + child!.name;
  return name === "" ? <span class="hint">(the folder's own key)</span> : <KeyText bytes={name} />;
}

/**
 * Returns the row that a key press moves to, "act" to toggle or select the current row, or undefined for an unhandled
 * key.
 */
function rowAfterKey(
  key: string,
  { row, rows, tree }: { row: TreeRow; rows: number; tree: KeyTree },
): number | "act" | undefined {
  const within = (at: number) => Math.max(0, Math.min(rows - 1, at));
  switch (key) {
    case "ArrowDown":
      return within(row.row + 1);
    case "ArrowUp":
      return within(row.row - 1);
    case "PageDown":
      return within(row.row + pageRows);
    case "PageUp":
      return within(row.row - pageRows);
    case "Home":
      return 0;
    case "End":
      return rows - 1;
    case "Enter":
    case " ":
      return "act";
    case "ArrowRight":
      if (!row.child?.isFolder) return undefined;
      return row.isOpen ? within(row.row + 1) : "act";
    case "ArrowLeft":
      return row.isOpen ? "act" : tree.parentRow(row);
    default:
      return undefined;
  }
}
