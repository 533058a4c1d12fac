/**
 * Builds the branch levels of a B+tree above leaves that arrive in order. A branch is written when it is full, so only
 * one per level is in memory. The caller encodes the pages, which is the only difference between bbolt and LMDB here.
 *
 * bbolt and LMDB can delete from a branch only if it has at least two children, so no branch is written with just one.
 */
import type { Child } from "./page.ts";

/**
 * The minimum number of children of a branch. When a full branch is written, this many of its children are carried over
 * to the next branch.
 */
const childrenMin = 2;

/** The size calculations for branch pages, and the function that writes a branch page. */
export interface BranchPages {
  readonly pageSizeBytes: number;
  /** The size in bytes of a branch page that has no children. */
  readonly headBytes: number;
  /** Returns the number of bytes that a child with this key occupies in its branch page. */
  childBytes(key: Uint8Array, isFirst: boolean): number;
  /** Writes a branch page with these children, and returns its page ID. */
  write(children: readonly Child[]): number;
}

/** A branch that is being filled. */
interface BranchDraft {
  children: Child[];
  sizeBytes: number;
}

/** Builds the branches of one tree. */
export class BranchLevels {
  readonly #pages: BranchPages;
  /** The branch page in progress at each level, lowest first. */
  readonly #levels: BranchDraft[] = [];

  constructor(pages: BranchPages) {
    this.#pages = pages;
  }

  /** Whether there is no leaf yet. */
  get isEmpty(): boolean {
    return this.#levels.length === 0;
  }

  /** Appends a leaf after the earlier ones. */
  add(leaf: Child): void {
    this.#add(0, leaf);
  }

  /**
   * Writes the remaining branches. Returns the root and the tree's depth including the leaves; undefined if there is no
   * leaf.
   */
  finish(): { readonly page: number; readonly depth: number } | undefined {
    for (let level = 0; level < this.#levels.length; level++) {
      const { children } = this.#levels[level]!;
      const { key, page: onlyChild } = children[0]!;
      if (children.length === 1) return { page: onlyChild, depth: level + 1 };
      const page = this.#pages.write(children);
      if (level + 1 === this.#levels.length) return { page, depth: level + 2 };
      this.#add(level + 1, { key, page });
    }
    return undefined;
  }

  #add(level: number, child: Child): void {
    const { pageSizeBytes, headBytes, childBytes, write } = this.#pages;
    this.#levels[level] ??= { children: [], sizeBytes: headBytes };
    const branch = this.#levels[level];
    branch.sizeBytes += childBytes(child.key, branch.children.length === 0);
    branch.children.push(child);
    if (branch.sizeBytes <= pageSizeBytes || branch.children.length < 2 * childrenMin) return;

    const written = branch.children.slice(0, -childrenMin);
    branch.children = branch.children.slice(-childrenMin);
    branch.sizeBytes = branch.children.reduce((size, { key }, at) => size + childBytes(key, at === 0), headBytes);
    this.#add(level + 1, { key: written[0]!.key, page: write(written) });
  }
}
