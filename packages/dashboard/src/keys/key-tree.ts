/**
 * Keys as a tree of folders, rendered row by row. A row is located without traversing the rows before it, so a folder
 * with a million keys costs no more than a folder with ten. A folder loads its names when its rows become visible.
 */
import type { ByteString } from "../lib/byte-string.ts";
import { type Child, ChildList, type Gap, type Slice, sliceLength, type WantedPage } from "./child-list.ts";

/** The number of rows scanned per step when searching for a row's parent folder. */
const parentStep = 1_000;
/** The maximum number of names that a member returns per request. */
const limitMax = 1_000;
/**
 * Maximum number of pages loaded to find one name. Two suffice, unless scrolling loads the same gap at the same time.
 */
const searchPagesMax = 6;

/** A query for one page of the child names below a prefix. */
export interface ChildrenQuery {
  readonly prefix: ByteString;
  /** The name after which the page starts; undefined to start at the first name. */
  readonly after: ByteString | undefined;
  /** The number of keys to skip. If set, it is used in place of `after`. */
  readonly offset: number | undefined;
  readonly limit: number;
}

/** A function that loads a sorted page of the child names below a prefix. `isLast` is true if no more names follow. */
export type LoadChildren = (query: ChildrenQuery) => Promise<Slice & { readonly isLast: boolean }>;

/** A function that counts the keys below a prefix that sort before `key`. */
export type CountBefore = (prefix: ByteString, key: ByteString) => Promise<number>;

/** One row of the tree: a name, or a placeholder for one that is not loaded yet. */
export interface TreeRow {
  /** The zero-based index among all rows. */
  readonly row: number;
  readonly depth: number;
  /** The key prefix of the folder that contains this row, which is the part of the key before the row's name. */
  readonly prefix: ByteString;
  readonly child: Child | undefined;
  readonly isOpen: boolean;
  /** The error from loading the names of the folder that contains this row; undefined if there was none. */
  readonly error: unknown;
}

interface Folder {
  readonly prefix: ByteString;
  readonly depth: number;
  readonly list: ChildList;
  /** Map from a name to each open subfolder of this folder. */
  readonly open: Map<ByteString, Folder>;
  isLoading: boolean;
  error: unknown;
}

/**
 * The position of a row whose name is not loaded yet: the gap (run of unloaded rows) that contains it, and its index
 * within that gap.
 */
interface GapRow {
  readonly gap: Gap;
  readonly row: number;
}

/**
 * Callbacks that are called while rows are collected: `onGap` for rows that are not loaded yet, and `onName` for loaded
 * ones.
 */
interface RowHandlers {
  readonly onGap?: (folder: Folder, place: GapRow) => void;
  readonly onName?: (folder: Folder, child: Child) => void;
}

/** The state of a traversal, which calls `visit` for the rows [`from`, `to`). `at` is the index of the current row. */
interface Walk {
  readonly from: number;
  readonly to: number;
  at: number;
  readonly visit: (folder: Folder, found: { child?: Child; gap?: Gap; gapRow: number; row: number }) => void;
}

/** The tree's root prefix, its key count if known, and the folder separator. */
export interface TreeOptions {
  readonly prefix: ByteString;
  readonly keys: number | undefined;
  readonly separator: string;
  /** The prefixes of folders to open as soon as they become visible. */
  readonly open?: readonly ByteString[];
}

/** The dependencies of a `KeyTree`: the function that loads names, and the callback that redraws the tree. */
export interface TreeParts {
  readonly load: LoadChildren;
  /** Lets `reveal` jump to a name in a long folder. */
  readonly countBefore?: CountBefore | undefined;
  /** Called when rows have changed. */
  readonly onChange: () => void;
}

/** The folder tree of the keys below a prefix, loaded as rows become visible. */
export class KeyTree {
  readonly #parts: TreeParts;
  readonly #root: Folder;
  readonly #separator: string;
  /**
   * The prefixes of folders that were open in the previous tree and are not loaded yet. Each is reopened when its name
   * is loaded.
   */
  readonly #wanted: Set<ByteString>;
  /** The range of rows that was most recently visible. */
  #visible = { from: 0, to: 0 };

  constructor({ prefix, keys, separator, open = [] }: TreeOptions, parts: TreeParts) {
    this.#wanted = new Set(open);
    this.#separator = separator;
    this.#parts = parts;
    this.#root = folderOf(prefix, { depth: 0, keys });
  }

  /** Number of rows, loaded or not. */
  get rows(): number {
    return rowsOf(this.#root);
  }

  /** The prefixes of all open folders, so that a tree that replaces this one can reopen them. */
  get open(): readonly ByteString[] {
    return [...openBelow(this.#root).map(({ prefix }) => prefix), ...this.#wanted];
  }

  /** Returns the rows in a range, and requests the names that are not loaded yet. */
  look(from: number, to: number): TreeRow[] {
    if (to > from + 1 || this.rows === 1) this.#visible = { from, to };
    return this.#rowsBetween({ from, to }, { onGap: (folder, place) => void this.#fill(folder, place) });
  }

  /** The error from loading the top-level names; undefined if there was none. */
  get error(): unknown {
    return this.#root.error;
  }

  /** Forgets the errors of all folders, so that their names are requested again. */
  retry(): void {
    for (const folder of [this.#root, ...openBelow(this.#root)]) folder.error = undefined;
    this.#parts.onChange();
  }

  /** Reloads the visible names, to show changes by other clients; rejects when they cannot be loaded. */
  async refresh(): Promise<void> {
    const places = new Map<Slice | undefined, Folder>();
    this.#rowsBetween(this.#visible, {
      onName: (folder, { name }) => places.set(folder.list.sliceWith(name), folder),
    });
    if (this.#root.list.parts.length === 0) places.set(undefined, this.#root);
    await Promise.all([...places].map(([slice, folder]) => this.#renew(folder, slice)));
    this.#parts.onChange();
  }

  /**
   * Returns the row index of a row's parent folder; undefined at the top level. It scans backwards, `parentStep` rows
   * at a time.
   */
  parentRow({ row, depth }: TreeRow): number | undefined {
    for (let end = row; depth > 0 && end > 0; end -= parentStep) {
      const parent = this.#rowsBetween({ from: Math.max(0, end - parentStep), to: end }).findLast(
        (one) => one.depth < depth,
      );
      if (parent !== undefined) return parent.row;
    }
    return undefined;
  }

  /** Opens or closes the folder of a row. */
  toggle({ prefix, child }: TreeRow): void {
    const parent = child?.isFolder ? this.#folderAt(prefix) : undefined;
    if (parent === undefined || child === undefined) return;
    if (!parent.open.delete(child.name)) openIn(parent, child);
    this.#parts.onChange();
  }

  /** Updates the rows and key counts, without a reload, after this page has created (1) or deleted (-1) a key. */
  count(key: ByteString, change: 1 | -1): void {
    let folder: Folder | undefined = this.#root;
    while (folder !== undefined && key.startsWith(folder.prefix)) {
      const { name, isFolder }: Pick<Child, "name" | "isFolder"> = this.#nameIn(folder, key);
      folder.list.count({ name, isFolder }, change);
      folder = isFolder ? folder.open.get(name) : undefined;
    }
    this.#parts.onChange();
  }

  /** Opens the folders on the way to a key, as far as they exist, and loads only the names around that way. */
  async reveal(key: ByteString): Promise<void> {
    let folder: Folder | undefined = this.#root;
    while (folder !== undefined && key.startsWith(folder.prefix)) {
      const name: ByteString = this.#nameIn(folder, key).name;
      await this.#loadAround(folder, name);

      const child = folder.list.find(name)?.child;
      if (child?.isFolder) openIn(folder, child);
      this.#parts.onChange();
      folder = folder.open.get(name);
    }
  }

  /** Returns the row of a key, or undefined if the key is not loaded or its folder is closed. */
  rowOf(key: ByteString): number | undefined {
    let row = 0;
    let folder: Folder | undefined = this.#root;
    while (folder !== undefined && key.startsWith(folder.prefix)) {
      const name: ByteString = this.#nameIn(folder, key).name;
      const found = folder.list.find(name);
      if (found === undefined) return undefined;

      row += found.row;
      for (const [other, opened] of folder.open) if (other < name) row += rowsOf(opened);
      if (!found.child.isFolder) return row;

      row++;
      folder = folder.open.get(name);
    }
    return undefined;
  }

  /** Returns the child of a folder that is, or contains, a key below that folder. */
  #nameIn({ prefix }: Folder, key: ByteString): Pick<Child, "name" | "isFolder"> {
    const end = this.#separator === "" ? -1 : key.indexOf(this.#separator, prefix.length);
    const isFolder = end >= 0;
    return { name: key.slice(prefix.length, isFolder ? end + this.#separator.length : undefined), isFolder };
  }

  async #loadAround(folder: Folder, name: ByteString): Promise<void> {
    const { list, prefix } = folder;
    for (let pages = 0; pages < searchPagesMax; pages++) {
      // The first page comes first, because it gives the estimate of how many rows the rest has.
      const isUnread = list.parts.length === 1;
      const needsRank = !isUnread && list.gapWith(name) !== undefined;
      const rank = needsRank ? await this.#parts.countBefore?.(prefix, prefix + name) : undefined;

      const gap = list.gapWith(name);
      if (gap === undefined) return;
      await this.#loadPage(folder, rank === undefined ? list.wantedPageFor(gap, 0) : list.wantedPageAround(gap, rank));
    }
  }

  #rowsBetween(stretch: Pick<Walk, "from" | "to">, { onGap, onName }: RowHandlers = {}): TreeRow[] {
    const rows: TreeRow[] = [];
    const visit: Walk["visit"] = (folder, { child, gap, gapRow, row }) => {
      const { depth, prefix, error } = folder;
      rows.push({ row, depth, prefix, child, isOpen: child !== undefined && folder.open.has(child.name), error });
      if (gap !== undefined) onGap?.(folder, { gap, row: gapRow });
      if (child !== undefined) onName?.(folder, child);
    };
    walk(this.#root, { ...stretch, at: 0, visit });
    return rows;
  }

  #folderAt(prefix: ByteString): Folder | undefined {
    let folder: Folder | undefined = this.#root;
    while (folder !== undefined && folder.prefix !== prefix)
      folder = [...folder.open.values()].find((one) => prefix.startsWith(one.prefix));
    return folder;
  }

  async #renew(folder: Folder, slice: Slice | undefined): Promise<void> {
    const renewal = folder.list.renewalOf(slice);
    const { after, limit } = renewal;
    const response = await this.#parts.load({
      prefix: folder.prefix,
      after,
      offset: undefined,
      limit: Math.min(limit, limitMax),
    });
    for (const name of folder.list.renew(renewal, response)) folder.open.delete(name);
  }

  async #loadPage(folder: Folder, wanted: WantedPage): Promise<void> {
    const { after, offset } = wanted;
    const slice = await this.#parts.load({ prefix: folder.prefix, after, offset, limit: sliceLength });
    folder.list.add(wanted, slice);
    for (const child of slice.children) if (this.#wanted.delete(folder.prefix + child.name)) openIn(folder, child);
  }

  async #fill(folder: Folder, { gap, row }: GapRow): Promise<void> {
    if (folder.isLoading || folder.error !== undefined) return;
    folder.isLoading = true;
    try {
      await this.#loadPage(folder, folder.list.wantedPageFor(gap, row));
    } catch (error) {
      folder.error = error;
    }
    folder.isLoading = false;
    this.#parts.onChange();
  }
}

function folderOf(prefix: ByteString, { depth, keys }: { depth: number; keys: number | undefined }): Folder {
  return { prefix, depth, list: new ChildList(keys), open: new Map(), isLoading: false, error: undefined };
}

function openIn({ prefix, depth, open }: Folder, { name, count }: Child): void {
  if (!open.has(name)) open.set(name, folderOf(prefix + name, { depth: depth + 1, keys: count }));
}

function openBelow({ open }: Folder): Folder[] {
  return [...open.values()].flatMap((folder) => [folder, ...openBelow(folder)]);
}

function rowsOf({ list, open }: Folder): number {
  let rows = list.rows;
  for (const folder of open.values()) rows += rowsOf(folder);
  return rows;
}

function walk(folder: Folder, way: Walk): void {
  const opened = [...folder.open.keys()].sort();
  for (const part of folder.list.parts) {
    if (way.at >= way.to) return;
    if ("keys" in part) {
      const first = Math.max(way.from, way.at);
      const end = Math.min(way.to, way.at + part.rows);
      for (let row = first; row < end; row++) way.visit(folder, { gap: part, gapRow: row - way.at, row });
      way.at += part.rows;
      continue;
    }
    let next = 0;
    while (opened.length > 0 && opened[0]! <= part.children.at(-1)!.name) {
      const name = opened.shift()!;
      const at = placeOf(part.children, name);
      if (at === undefined) continue;
      walkNames(folder, part.children.slice(next, at + 1), way);
      walk(folder.open.get(name)!, way);
      next = at + 1;
    }
    walkNames(folder, next === 0 ? part.children : part.children.slice(next), way);
  }
}

function walkNames(folder: Folder, children: readonly Child[], way: Walk): void {
  const first = Math.max(0, way.from - way.at);
  const end = Math.min(children.length, way.to - way.at);
  for (let at = first; at < end; at++) way.visit(folder, { child: children[at]!, gapRow: 0, row: way.at + at });
  way.at += children.length;
}

/** Returns the index of a name in a sorted list, found by binary search, or undefined if the name is absent. */
function placeOf(children: readonly Child[], name: ByteString): number | undefined {
  let low = 0;
  let high = children.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (children[middle]!.name < name) low = middle + 1;
    else high = middle;
  }
  return children[low]?.name === name ? low : undefined;
}
