/** Records a descent through the key index, so that a change of a leaf can update the branches above it. */
import type { Branch } from "./branch.ts";

/** The path to the leaf found last, one step per level. The next search overwrites it. */
export class Path {
  readonly branches: Branch[] = [];
  readonly indexes: number[] = [];
  length = 0;

  push(branch: Branch, index: number): void {
    this.branches[this.length] = branch;
    this.indexes[this.length++] = index;
  }

  /**
   * Returns the lower bound of the leaf that follows the one at the end of this path, or `undefined` for the last leaf.
   */
  boundAfter(): Uint8Array | undefined {
    for (let level = this.length - 1; level >= 0; level--) {
      const bounds = this.branches[level]!.bounds;
      const next = this.indexes[level]! + 1;
      if (next < bounds.length) return bounds[next];
    }
    return undefined;
  }

  /** Adds `change` to the count of live keys in every branch on the path. */
  addLive(change: number): void {
    for (let level = 0; level < this.length; level++) {
      const { live } = this.branches[level]!;
      const index = this.indexes[level]!;
      live[index] = live[index]! + change;
    }
  }
}
