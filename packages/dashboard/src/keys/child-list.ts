/**
 * The names below one prefix. Only the names that have been shown are loaded, in slices. An unloaded range is a gap,
 * which records its number of keys. A gap's number of rows is exact if each key is a row. Otherwise it is an estimate,
 * which is corrected whenever a slice is loaded.
 *
 * Invariants: slices are sorted by name and disjoint; no two gaps are adjacent.
 */
import type { ByteString } from "../lib/byte-string.ts";

/** A key or folder directly below a prefix. */
export interface Child {
  /** The part of the key after the prefix. A folder's name ends with the separator. */
  readonly name: ByteString;
  /** The number of keys that start with the prefix and this name; undefined if they are not counted. */
  readonly count: number | undefined;
  readonly isFolder: boolean;
}

/** A sequence of consecutive names that are loaded, in order. */
export interface Slice {
  readonly children: readonly Child[];
}

/** A sequence of consecutive names that are not loaded yet. */
export interface Gap {
  readonly keys: number;
  readonly rows: number;
}

/**
 * A request for the page of names that contains a row of `gap`. The page starts after a given name, or at a key offset.
 */
export interface WantedPage {
  readonly gap: Gap;
  /** The name to continue after; undefined at the start of the list. */
  readonly after: ByteString | undefined;
  /**
   * The number of keys that the request skips; undefined if the wanted page directly follows names that are already
   * loaded.
   */
  readonly offset: number | undefined;
  /** The number of the gap's rows that remain above the loaded page. */
  readonly rowsBefore: number;
}

/** A request that refreshes names that are already loaded. */
export interface Renewal {
  /** The slice to refresh; undefined if the list has no names. */
  readonly slice: Slice | undefined;
  readonly after: ByteString | undefined;
  readonly limit: number;
}

/** The number of names that one request loads. */
export const sliceLength = 200;
/** The number of extra rows to load above the requested row, so that a little scrolling needs no request. */
const leadRows = 60;

/** The names below one prefix, as loaded slices and unloaded gaps. */
export class ChildList {
  #parts: readonly (Slice | Gap)[];

  /**
   * Creates a list with nothing loaded. `keys` is the number of keys below the prefix; if it is undefined, 1 is
   * assumed.
   */
  constructor(keys: number | undefined) {
    this.#parts = keys === 0 ? [] : [{ keys: keys ?? 1, rows: 1 }];
  }

  /** All slices and gaps, in order. */
  get parts(): readonly (Slice | Gap)[] {
    return this.#parts;
  }

  /** The number of rows, excluding the contents of open folders. */
  get rows(): number {
    return this.#parts.reduce((sum, part) => sum + rowsIn(part), 0);
  }

  /** Returns the page to request in order to load one row of a gap. */
  wantedPageFor(gap: Gap, row: number): WantedPage {
    const at = this.#parts.indexOf(gap);
    const after = nameAtEnd(this.#parts[at - 1]);
    if (row < sliceLength) return { gap, after, offset: undefined, rowsBefore: 0 };
    const before = this.#parts.slice(0, at).reduce((sum, part) => sum + keysIn(part), 0);
    const isAtEnd = this.#parts[at + 1] !== undefined && gap.rows - row <= sliceLength - leadRows;
    // Near the end of a gap, the page extends one name into the next slice, so that `add` can tell that no gap remains
    // between the two.
    const rowsBefore = isAtEnd ? gap.rows - sliceLength + 1 : row - leadRows;
    const offset = before + Math.floor(rowsBefore * (gap.keys / gap.rows));
    return { gap, after, offset, rowsBefore };
  }

  /** Returns the gap in which a name would lie, or undefined if that part of the list is loaded. */
  gapWith(name: ByteString): Gap | undefined {
    const next = this.#parts.findIndex((part) => "children" in part && nameAtEnd(part)! >= name);
    if (next >= 0 && nameAtStart(this.#parts[next])! <= name) return undefined;

    const part = this.#parts[(next < 0 ? this.#parts.length : next) - 1];
    return part !== undefined && "keys" in part ? part : undefined;
  }

  /**
   * Returns the page to request in order to load the name of a gap that has `rank` keys of the whole list before it.
   */
  wantedPageAround(gap: Gap, rank: number): WantedPage {
    const at = this.#parts.indexOf(gap);
    const before = this.#parts.slice(0, at).reduce((sum, part) => sum + keysIn(part), 0);
    const offset = Math.max(0, rank - leadRows);
    const rowsBefore = Math.max(0, Math.round((offset - before) * (gap.rows / gap.keys)));
    return { gap, after: nameAtEnd(this.#parts[at - 1]), offset, rowsBefore };
  }

  /** Returns a loaded child and its row in this list, excluding the contents of open folders. */
  find(name: ByteString): { readonly child: Child; readonly row: number } | undefined {
    const slice = this.sliceWith(name);
    const at = slice?.children.findIndex((child) => child.name === name) ?? -1;
    if (slice === undefined || at < 0) return undefined;

    const earlier = this.#parts.slice(0, this.#parts.indexOf(slice));
    return { child: slice.children[at]!, row: earlier.reduce((sum, part) => sum + rowsIn(part), at) };
  }

  /** Inserts a loaded page into its gap. `isLast` means that no names follow it. */
  add(
    { gap, after, offset, rowsBefore }: WantedPage,
    { children, isLast }: Slice & { readonly isLast: boolean },
  ): void {
    const at = this.#parts.indexOf(gap);
    if (at < 0) return;
    const next = nameAtStart(this.#parts[at + 1]);
    const fresh = children.filter(
      ({ name }) => (after === undefined || name > after) && (next === undefined || name < next),
    );
    const first = children[0]?.name;
    const meetsBefore = offset === undefined || (after !== undefined && first !== undefined && first <= after);
    const meetsNext = isLast || (next !== undefined && children.some(({ name }) => name >= next));
    const keys = keysIn({ children: fresh });
    const keysBefore = meetsBefore ? 0 : Math.max(1, Math.round(rowsBefore * (gap.keys / gap.rows)));
    const keysBehind = meetsNext ? 0 : Math.max(1, gap.keys - keysBefore - keys);
    const keysPerRow = fresh.length === 0 ? 1 : keys / fresh.length;
    const parts = [
      ...(meetsBefore ? [] : [{ keys: keysBefore, rows: Math.max(1, rowsBefore) }]),
      ...(fresh.length === 0 ? [] : [{ children: fresh }]),
      // If the page has no new names, do not keep a gap after it.
      ...(meetsNext || fresh.length === 0
        ? []
        : [{ keys: keysBehind, rows: Math.max(1, Math.round(keysBehind / keysPerRow)) }]),
    ];
    this.#parts = this.#parts.toSpliced(at, 1, ...parts);
  }

  /** Returns the loaded slice whose range of names includes `name`, if there is one. */
  sliceWith(name: ByteString): Slice | undefined {
    return this.#parts.find(
      (part): part is Slice =>
        "children" in part && part.children[0]!.name <= name && name <= part.children.at(-1)!.name,
    );
  }

  /** Returns the request that refreshes the names of a slice, including names added between them. */
  renewalOf(slice: Slice | undefined): Renewal {
    const at = slice === undefined ? 0 : this.#parts.indexOf(slice);
    // The first name after a gap is not refreshed, because the name before it is unknown.
    const after = at === 0 ? undefined : (nameAtEnd(this.#parts[at - 1]) ?? nameAtStart(slice));
    return { slice, after, limit: (slice?.children.length ?? 0) + sliceLength };
  }

  /** Replaces a slice with its refreshed names, and returns the names that no longer exist. */
  renew({ slice, after }: Renewal, { children, isLast }: Slice & { readonly isLast: boolean }): readonly ByteString[] {
    const at = slice === undefined ? 0 : this.#parts.indexOf(slice);
    if (at < 0 || (slice === undefined && this.#parts.length > 0)) return [];
    const old = new Map(slice?.children.map((child) => [child.name, child]));
    const next = this.#parts[at + 1];
    const end = next !== undefined && "keys" in next ? nameAtEnd(slice) : undefined;
    const nextName = nameAtStart(next);
    const answered = isLast ? undefined : children.at(-1)?.name;
    const isIn = (name: ByteString) =>
      (after === undefined || name > after) &&
      (end === undefined || name <= end) &&
      (nextName === undefined || name < nextName);
    const renewed = [
      ...[...old.values()].filter(({ name }) => name === after),
      // Unchanged names keep their objects, so that their rows are not redrawn.
      ...children
        .filter(({ name }) => isIn(name))
        .map((child) => (isAlike(old.get(child.name), child) ? old.get(child.name)! : child)),
      ...[...old.values()].filter(({ name }) => answered !== undefined && name > answered),
    ];
    const isOpenEnded = next === undefined && answered !== undefined && renewed.at(-1)!.name === answered;
    this.#parts = this.#parts.toSpliced(
      at,
      slice === undefined ? 0 : 1,
      ...[...(renewed.length === 0 ? [] : [{ children: renewed }]), ...(isOpenEnded ? [{ keys: 1, rows: 1 }] : [])],
    );
    for (const { name } of renewed) old.delete(name);
    return [...old.keys()];
  }

  /**
   * Updates the key count of a child (a key or folder) after a key was created (1) or deleted (-1). Adds the child if
   * it is new, and removes it if its count reaches 0.
   */
  count({ name, isFolder }: Pick<Child, "name" | "isFolder">, change: 1 | -1): void {
    const at = this.#parts.findIndex((part) => (nameAtEnd(part) ?? "") >= name);
    const part = this.#parts[at];
    if (part !== undefined && "children" in part && part.children.some((child) => child.name === name)) {
      const children = part.children.flatMap((child) => (child.name === name ? changed(child, change) : child));
      if (children.length === 0) this.#removeSlice(at);
      else this.#replace(at, [{ children }]);
    } else if (change === 1) this.#insert({ name, count: 1, isFolder }, at < 0 ? this.#parts.length : at);
  }

  /**
   * Inserts a name into the part at index `at`, which is the first slice that ends after the name, or into the
   * preceding part. If the name belongs in a gap, the gap only grows by one row.
   */
  #insert(child: Child, at: number): void {
    const part = this.#parts[at];
    const before = this.#parts[at - 1];
    const isInside = part !== undefined && "children" in part && part.children[0]!.name < child.name;
    if (!isInside && before !== undefined && "keys" in before) {
      this.#replace(at - 1, [{ keys: before.keys + 1, rows: before.rows + 1 }]);
      return;
    }
    const into = isInside || before === undefined ? at : at - 1;
    const old = this.#parts[into];
    const children = old !== undefined && "children" in old ? old.children : [];
    const behind = children.findIndex(({ name }) => name > child.name);
    const place = behind < 0 ? children.length : behind;
    this.#parts = this.#parts.toSpliced(into, children.length === 0 ? 0 : 1, {
      children: children.toSpliced(place, 0, child),
    });
  }

  /** Removes the slice at index `at`. If it lies between two gaps, they become one. */
  #removeSlice(at: number): void {
    const before = this.#parts[at - 1];
    const behind = this.#parts[at + 1];

    if (before !== undefined && "keys" in before && behind !== undefined && "keys" in behind) {
      const merged = { keys: before.keys + behind.keys, rows: before.rows + behind.rows };
      this.#parts = this.#parts.toSpliced(at - 1, 3, merged);
    } else this.#replace(at, []);
  }

  #replace(at: number, parts: readonly (Slice | Gap)[]): void {
    this.#parts = this.#parts.toSpliced(at, 1, ...parts);
  }
}

/** Returns the number of rows that a loaded slice or an unloaded gap occupies. */
function rowsIn(part: Slice | Gap): number {
  return "children" in part ? part.children.length : part.rows;
}

function keysIn(part: Slice | Gap): number {
  return "children" in part ? part.children.reduce((sum, { count = 1 }) => sum + count, 0) : part.keys;
}

function nameAtEnd(part: Slice | Gap | undefined): ByteString | undefined {
  return part !== undefined && "children" in part ? part.children.at(-1)!.name : undefined;
}

function nameAtStart(part: Slice | Gap | undefined): ByteString | undefined {
  return part !== undefined && "children" in part ? part.children[0]!.name : undefined;
}

function isAlike(one: Child | undefined, other: Child): boolean {
  return one !== undefined && one.count === other.count && one.isFolder === other.isFolder;
}

function changed(child: Child, change: 1 | -1): readonly Child[] {
  if (child.count === undefined) return change === -1 && !child.isFolder ? [] : [child];
  const count = child.count + change;
  return count > 0 ? [{ ...child, count }] : [];
}
