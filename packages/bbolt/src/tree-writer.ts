/**
 * Writes one B+tree from entries in key order. Each leaf and branch is written as soon as it is full. Only one page per
 * level is in memory.
 */
import { BranchLevels } from "./branch-levels.ts";
import { LeafDraft, type LeafItem, writePageHead } from "./leaf-draft.ts";
import type { Child } from "./page.ts";
import { elementBytes, keyBytesMax, pageHeadBytes, pageKinds, valueBytesMax, writeNumber } from "./page-format.ts";
import type { PageOutput } from "./page-output.ts";

export class TreeWriter {
  readonly #output: PageOutput;
  readonly #pageSizeBytes: number;
  readonly #leaf: LeafDraft;
  readonly #branches: BranchLevels;
  readonly #lastKey = new Uint8Array(keyBytesMax);
  #lastKeyBytes = 0;

  constructor(output: PageOutput, pageSizeBytes: number) {
    this.#output = output;
    this.#pageSizeBytes = pageSizeBytes;
    this.#leaf = new LeafDraft(pageSizeBytes, { keepsData: !output.isMeasuring });
    this.#branches = new BranchLevels({
      pageSizeBytes,
      headBytes: pageHeadBytes,
      childBytes,
      write: (children) => this.#writeBranch(children),
    });
  }

  /** Adds an entry. Throws if its key does not sort after all earlier keys, or if bbolt would reject it. */
  add(item: LeafItem): void {
    this.#check(item);
    if (this.#leaf.add(item)) return;
    if (this.#leaf.count > 0) this.#finishLeaf();
    if (!this.#leaf.add(item)) this.#addLarge(item);
  }

  /**
   * Returns the whole tree as an inline page for its parent, or undefined if it exceeds bbolt's size limit for inline
   * buckets.
   */
  finishInline(): Uint8Array[] | undefined {
    const isSmall = this.#branches.isEmpty && this.#leaf.sizeBytes <= this.#pageSizeBytes / 4;
    return isSmall ? this.#leaf.finish(0) : undefined;
  }

  /** Writes the remaining pages, and returns the ID of the root page. */
  finish(): number {
    if (this.#leaf.count > 0 || this.#branches.isEmpty) this.#finishLeaf();
    return this.#branches.finish()!.page;
  }

  #check({ key, value }: LeafItem): void {
    if (key.length === 0 || key.length > keyBytesMax) throw new RangeError(`a key of ${key.length} bytes`);
    if (value.length > valueBytesMax) throw new RangeError(`a value of ${value.length} bytes`);

    const last = this.#lastKey;
    let same = 0;
    while (same < this.#lastKeyBytes && key[same] === last[same]) same++;
    const isBehind = same === this.#lastKeyBytes ? key.length > same : same < key.length && key[same]! > last[same]!;
    if (!isBehind) throw new RangeError("keys are not in order");

    for (let i = same; i < key.length; i++) last[i] = key[i]!;
    this.#lastKeyBytes = key.length;
  }

  #finishLeaf(): void {
    const key = this.#leaf.firstKey();
    this.#branches.add({ key, page: this.#output.page(this.#leaf.finish(this.#output.pageCount)) });
  }

  /** Writes an entry that is too large for a `LeafDraft` as a leaf of its own. */
  #addLarge({ key, value, flags }: LeafItem): void {
    const head = new Uint8Array(pageHeadBytes + elementBytes);
    const view = new DataView(head.buffer);
    const overflow = this.#output.overflowOf(head.length + key.length + value.length);
    writePageHead(view, { id: this.#output.pageCount, kind: pageKinds.leaf, count: 1, overflow });
    view.setUint32(pageHeadBytes, flags, true);
    view.setUint32(pageHeadBytes + 4, elementBytes, true);
    view.setUint32(pageHeadBytes + 8, key.length, true);
    view.setUint32(pageHeadBytes + 12, value.length, true);
    this.#branches.add({ key: key.slice(), page: this.#output.page([head, key, value]) });
  }

  #writeBranch(children: readonly Child[]): number {
    const bytes = new Uint8Array(children.reduce((size, { key }) => size + childBytes(key), pageHeadBytes));
    const view = new DataView(bytes.buffer);
    const overflow = this.#output.overflowOf(bytes.length);
    writePageHead(view, { id: this.#output.pageCount, kind: pageKinds.branch, count: children.length, overflow });

    let at = pageHeadBytes;
    let keyAt = at + children.length * elementBytes;
    for (const { key, page } of children) {
      view.setUint32(at, keyAt - at, true);
      view.setUint32(at + 4, key.length, true);
      writeNumber(view, at + 8, page);
      bytes.set(key, keyAt);
      at += elementBytes;
      keyAt += key.length;
    }

    return this.#output.page([bytes]);
  }
}

/** Returns the number of bytes that a child with this key occupies in its branch page. */
function childBytes(key: Uint8Array): number {
  return elementBytes + key.length;
}
