/**
 * Writes one LMDB tree from entries in key order: each leaf and each branch as soon as it is full. Only one page per
 * level is in memory.
 */
import { BranchLevels, type Child } from "@etcd-ts/bbolt";
import { assert } from "../../../lib/assert.ts";
import { compareBytes } from "../../../lib/bytes.ts";
import {
  type DatabaseRecord,
  nodeBytesMax,
  nodeFlags,
  nodeHeadBytes,
  pageHeadBytes,
  pageKinds,
  placeBytes,
} from "./format.ts";
import { PageDraft } from "./page-draft.ts";
import type { PageOutput } from "./page-output.ts";

const noKey: Uint8Array = new Uint8Array(0);

export class TreeWriter {
  readonly #output: PageOutput;
  readonly #leaf: PageDraft;
  readonly #nodeBytesMax: number;
  readonly #branch: PageDraft;
  readonly #branches: BranchLevels;
  #firstKey = noKey;
  #lastKey = noKey;
  #branchPages = 0;
  #leafPages = 0;
  #overflowPages = 0;
  #entries = 0;

  constructor(output: PageOutput) {
    this.#output = output;
    this.#leaf = new PageDraft(output.pageBytes, pageKinds.leaf);
    this.#branch = new PageDraft(output.pageBytes, pageKinds.branch);
    this.#branches = new BranchLevels({
      pageSizeBytes: output.pageBytes,
      headBytes: pageHeadBytes,
      childBytes: (key, isFirst) => nodeBytes(isFirst ? noKey : key),
      write: (children) => this.#writeBranch(children),
    });
    this.#nodeBytesMax = nodeBytesMax(output.pageBytes);
  }

  /** Returns whether a key sorts after all keys added so far. */
  accepts(key: Uint8Array): boolean {
    return this.#entries === 0 || compareBytes(key, this.#lastKey) > 0;
  }

  /**
   * Adds an entry. Throws unless `accepts(key)` is true and the entry fits a page. Do not modify the key before the
   * next call.
   */
  add(key: Uint8Array, value: Uint8Array, flags: number = nodeFlags.plain): void {
    assert(this.accepts(key), "the keys of a tree are out of order");
    let head = value.length + flags * 2 ** 32;
    let stored = value;
    if (nodeHeadBytes + key.length + value.length > this.#nodeBytesMax) {
      const { reference, pages } = this.#output.elsewhere(value);
      stored = reference;
      head += nodeFlags.elsewhere * 2 ** 32;
      this.#overflowPages += pages;
    }
    if (!this.#leaf.add(key, stored, head)) {
      this.#finishLeaf();
      assert(this.#leaf.add(key, stored, head), "an entry does not fit into an empty page");
    }
    if (this.#leaf.count === 1) this.#firstKey = key.slice();
    this.#lastKey = key;
    this.#entries++;
  }

  /** Writes the remaining pages, and returns the tree's record. */
  finish(): DatabaseRecord {
    if (this.#leaf.count > 0) this.#finishLeaf();
    const root = this.#branches.finish();
    return {
      branchPages: this.#branchPages,
      leafPages: this.#leafPages,
      overflowPages: this.#overflowPages,
      entries: this.#entries,
      depth: root?.depth ?? 0,
      rootPage: root?.page,
    };
  }

  #finishLeaf(): void {
    this.#leafPages++;
    this.#branches.add({ key: this.#firstKey, page: this.#output.page(this.#leaf) });
  }

  #writeBranch(children: readonly Child[]): number {
    this.#branchPages++;
    for (const [at, { key, page }] of children.entries()) {
      assert(this.#branch.add(at === 0 ? noKey : key, noKey, page), "a branch was filled beyond its page");
    }
    return this.#output.page(this.#branch);
  }
}

/** Returns the size in bytes of a branch node with this key, including its slot in the page's offset array. */
function nodeBytes(key: Uint8Array): number {
  return ((nodeHeadBytes + key.length + 1) & -2) + placeBytes;
}
