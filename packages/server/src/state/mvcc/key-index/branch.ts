/**
 * An inner node of the key index: its children in key order, the smallest key that each may hold, and the number of
 * live keys below each. Counting an interval thus needs a descent instead of a scan.
 */
import { compareBytes } from "../../../lib/bytes.ts";
import type { Leaf } from "./leaf.ts";
import { headOf, type SharedPrefix } from "./shared-prefix.ts";

/** Maximum number of children of a branch. A branch that exceeds it is split. */
export const branchChildrenMax = 128;

/** A node of the tree at any level. */
export type Node = Branch | Leaf;

/** An inner node of the B+ tree. Not for use outside this folder. */
export class Branch {
  readonly children: Node[];
  /**
   * The separator keys: `bounds[i]` is at most the first key of child i, and above all keys of child i-1. `bounds[0]`
   * is unused.
   */
  readonly bounds: Uint8Array[];
  /** Number of live keys below each child. */
  readonly live: number[];
  /** The heads (see `headOf`) of all `bounds` except the first; empty if they must be recomputed. */
  #heads: number[] = [];
  /** The length of the prefix shared by all bounds except the first. */
  #prefix = 0;

  constructor(children: Node[], bounds: Uint8Array[]) {
    this.children = children;
    this.bounds = bounds;
    this.live = children.map(liveBelow);
  }

  /** Returns the index of the child whose interval holds the key. */
  childOf(key: Uint8Array, shared: SharedPrefix): number {
    const last = this.bounds.length - 1;
    if (last === 0) return 0;
    if (this.#heads.length === 0) this.#readHeads();
    const prefix = this.#prefix;
    const first = this.bounds[1]!;
    const most = prefix < key.length ? prefix : key.length;
    let alike = shared.both;
    while (alike < most && first[alike] === key[alike]) alike++;
    if (alike < prefix) {
      const below = alike === key.length || key[alike]! < first[alike]!;
      if (below) shared.raiseHigh(alike);
      else shared.raiseLow(alike);
      return below ? 0 : last;
    }
    const index = this.#lastNotAbove(key);
    if (index > 0) shared.raiseLow(prefix);
    if (index < last) shared.raiseHigh(prefix);
    return index;
  }

  /**
   * Returns the index of the last bound that is at most `key`, or 0 if there is none. `key` must start with the bounds'
   * common prefix.
   */
  #lastNotAbove(key: Uint8Array): number {
    const heads = this.#heads;
    const head = headOf(key, this.#prefix, key.length);
    let low = 0;
    let high = this.bounds.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      const other = heads[middle]!;
      if (other < head || (other === head && compareBytes(this.bounds[middle]!, key) <= 0)) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  #readHeads(): void {
    const { bounds } = this;
    const first = bounds[1]!;
    const last = bounds[bounds.length - 1]!;
    let prefix = 0;
    while (prefix < first.length && prefix < last.length && first[prefix] === last[prefix]) prefix++;
    this.#prefix = prefix;
    this.#heads = bounds.map((bound) => headOf(bound, prefix, bound.length));
  }

  insert(index: number, bound: Uint8Array, child: Node): void {
    this.children.splice(index, 0, child);
    this.bounds.splice(index, 0, bound);
    this.live.splice(index, 0, liveBelow(child));
    // A bound that is inserted between two others shares their common prefix, so the other heads stay valid.
    const keepsPrefix = this.#heads.length > 0 && index > 1 && index < this.bounds.length - 1;
    if (keepsPrefix) this.#heads.splice(index, 0, headOf(bound, this.#prefix, bound.length));
    else this.#heads = [];
  }

  remove(index: number): void {
    this.children.splice(index, 1);
    this.bounds.splice(index, 1);
    this.live.splice(index, 1);
    this.#heads = [];
  }

  /**
   * Splits the branch in two, and returns the right half and its lower bound. If `appending` is true, only the last
   * child moves, so this branch stays nearly full.
   */
  split(appending: boolean): { bound: Uint8Array; right: Branch } {
    const at = appending ? this.children.length - 1 : this.children.length >> 1;
    const children = this.children.splice(at);
    const bounds = this.bounds.splice(at);
    this.live.length = at;
    this.#heads = [];
    return { bound: bounds[0]!, right: new Branch(children, bounds) };
  }
}

/** Returns how many live keys are in and below a node. */
export function liveBelow(node: Node): number {
  if (!(node instanceof Branch)) return node.live;
  let sum = 0;
  for (const count of node.live) sum += count;
  return sum;
}
