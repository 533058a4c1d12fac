/**
 * Maps key intervals to sets of values (their "members"), and finds the intervals that contain a key in O(log n) each.
 *
 * It is a treap ordered by (start, end), in which every node stores the highest end in its subtree. Priorities come
 * from a fixed pseudo-random sequence, not from the keys, so that no insertion order makes the tree deep. Members of
 * equal intervals share one node. Invariants: no node has a higher priority than its parent; `highestEnd` is correct;
 * no node is empty.
 */
import { assert } from "../../../lib/assert.ts";

/** A half-open key interval [`start`, `end`). If `end` is undefined, the interval has no upper bound. */
export interface Interval {
  readonly start: string;
  readonly end: string | undefined;
}

interface Node<T> {
  readonly start: string;
  readonly end: string | undefined;
  readonly priority: number;
  readonly members: Set<T>;
  highestEnd: string | undefined;
  left: Node<T> | undefined;
  right: Node<T> | undefined;
}

type Tree<T> = Node<T> | undefined;

/** Maps each key interval to a set of values, and finds the intervals that contain a key. */
export class IntervalTree<T> {
  #root: Tree<T>;
  #random = 0x9e3779b9;

  /** Adds a member to an interval; adding it twice changes nothing. */
  add(interval: Interval, member: T): void {
    const node = find(this.#root, interval);
    if (node !== undefined) {
      node.members.add(member);
      return;
    }
    const { start, end } = interval;
    // Draw the node's priority with Marsaglia's xorshift. Any pseudo-random sequence that keeps the tree shallow would
    // do.
    this.#random ^= this.#random << 13;
    this.#random ^= this.#random >>> 17;
    this.#random ^= this.#random << 5;
    const fresh: Node<T> = {
      start,
      end,
      priority: this.#random,
      members: new Set([member]),
      highestEnd: end,
      left: undefined,
      right: undefined,
    };
    this.#root = insert(this.#root, fresh);
  }

  /** Removes a member from an interval. The member must have been added to that interval. */
  remove(interval: Interval, member: T): void {
    const node = find(this.#root, interval);
    assert(node?.members.delete(member) === true, "the member is not in this interval");
    if (node.members.size === 0) this.#root = take(this.#root, node);
  }

  /** Returns every interval with the number of its members, in order. The tree must not change meanwhile. */
  *intervals(): Generator<Interval & { readonly count: number }, void, undefined> {
    const above: Node<T>[] = [];
    let node = this.#root;
    while (node !== undefined || above.length > 0) {
      for (; node !== undefined; node = node.left) above.push(node);
      const { start, end, members, right } = above.pop()!;
      yield { start, end, count: members.size };
      node = right;
    }
  }

  /** Calls `visit` for every member of every interval that holds the key. The tree must not change meanwhile. */
  forEachHolding(key: string, visit: (member: T) => void): void {
    walk(this.#root, key, visit);
  }
}

function walk<T>(tree: Tree<T>, key: string, visit: (member: T) => void): void {
  if (tree === undefined || !isBefore(key, tree.highestEnd)) return;
  walk(tree.left, key, visit);
  if (key < tree.start) return;
  if (isBefore(key, tree.end)) for (const member of tree.members) visit(member);
  walk(tree.right, key, visit);
}

function isBefore(key: string, end: string | undefined): boolean {
  return end === undefined || key < end;
}

function compare(a: Interval, b: Interval): number {
  if (a.start !== b.start) return a.start < b.start ? -1 : 1;
  if (a.end === b.end) return 0;
  if (a.end === undefined) return 1;
  return b.end === undefined || a.end < b.end ? -1 : 1;
}

function find<T>(tree: Tree<T>, interval: Interval): Tree<T> {
  let node = tree;
  while (node !== undefined) {
    const order = compare(interval, node);
    if (order === 0) return node;
    node = order < 0 ? node.left : node.right;
  }
  return undefined;
}

function insert<T>(tree: Tree<T>, fresh: Node<T>): Node<T> {
  if (tree === undefined) return fresh;
  if (fresh.priority > tree.priority) {
    [fresh.left, fresh.right] = split(tree, fresh);
    return measured(fresh);
  }
  if (compare(fresh, tree) < 0) tree.left = insert(tree.left, fresh);
  else tree.right = insert(tree.right, fresh);
  return measured(tree);
}

/** Splits a tree into the intervals before `at` and those after it. */
function split<T>(tree: Tree<T>, at: Interval): [Tree<T>, Tree<T>] {
  if (tree === undefined) return [undefined, undefined];
  if (compare(tree, at) < 0) {
    const [before, behind] = split(tree.right, at);
    tree.right = before;
    return [measured(tree), behind];
  }
  const [before, behind] = split(tree.left, at);
  tree.left = behind;
  return [before, measured(tree)];
}

function take<T>(tree: Tree<T>, gone: Node<T>): Tree<T> {
  assert(tree !== undefined, "the node is not in the tree");
  if (tree === gone) return join(tree.left, tree.right);
  if (compare(gone, tree) < 0) tree.left = take(tree.left, gone);
  else tree.right = take(tree.right, gone);
  return measured(tree);
}

/** Joins two trees, where every node of `left` sorts before every node of `right`. */
function join<T>(left: Tree<T>, right: Tree<T>): Tree<T> {
  if (left === undefined) return right;
  if (right === undefined) return left;
  if (left.priority > right.priority) {
    left.right = join(left.right, right);
    return measured(left);
  }
  right.left = join(left, right.left);
  return measured(right);
}

function measured<T>(node: Node<T>): Node<T> {
  node.highestEnd = later(node.end, later(highest(node.left, node.end), highest(node.right, node.end)));
  return node;
}

function highest<T>(tree: Tree<T>, otherwise: string | undefined): string | undefined {
  return tree === undefined ? otherwise : tree.highestEnd;
}

function later(a: string | undefined, b: string | undefined): string | undefined {
  return a === undefined || b === undefined ? undefined : a < b ? b : a;
}
