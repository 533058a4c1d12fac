/**
 * Defines a node of the v2 tree, and its views (immutable copies taken at a given time). A node is a directory exactly
 * when it has a map of children.
 */
import { assert } from "../../lib/assert.ts";
import type { Linked } from "../../lib/chain.ts";
import { isPlain } from "../../lib/go-json.ts";
import type { HeapItem } from "../../lib/placed-heap.ts";
import { compareKeys, isHiddenName, nameOf } from "./paths.ts";

/**
 * A node of the tree, which only the tree changes. It is in the expiry heap while it has a TTL, and in a list ordered
 * by ID.
 */
export interface TreeNode extends HeapItem, Linked<TreeNode> {
  /** Identifies the node's record in the backend. A parent has a smaller ID than its children. */
  readonly id: number;
  readonly path: string;
  readonly parent: TreeNode | undefined;
  createdIndex: number;
  modifiedIndex: number;
  /** The expiry time in Unix nanoseconds; 0 for no expiry. */
  expiration: bigint;
  /** The value of a file, set by `setValue`. */
  value: string;
  /**
   * Whether the path and the value are ASCII and need no escaping in JSON. The result is cached, because a node is
   * serialized many times.
   */
  isPlain: boolean;
  readonly children: Map<string, TreeNode> | undefined;
  /** Whether the node is in `V2Bucket`'s list of changed nodes, which have yet to be staged. */
  isListed: boolean;
}

/** Sets the value of a node, and updates its cached `isPlain` flag. */
export function setValue(node: TreeNode, value: string): void {
  node.value = value;
  node.isPlain = isPlain(node.path) && isPlain(value);
}

/** A point-in-time view of a node, as returned to clients. */
export interface NodeView {
  /** The full path in the tree, the namespace included. */
  readonly key: string;
  /** The value of a file. It is undefined for a directory, and in events that omit the value. */
  readonly value: string | undefined;
  readonly dir: boolean;
  /** The expiry time in Unix nanoseconds; 0 for no expiry. */
  readonly expiration: bigint;
  /** The remaining TTL in seconds, rounded up; 0 if there is none, and 0 or negative once it has expired. */
  readonly ttl: number;
  readonly nodes: readonly NodeView[] | undefined;
  readonly modifiedIndex: number;
  readonly createdIndex: number;
  /** Whether key and value are known to be ASCII and to need no escaping in JSON. */
  readonly isPlain?: boolean;
}

/**
 * Options for a view of a node: whether it is recursive and sorted, and the current time, from which remaining TTLs are
 * computed.
 */
export interface ViewOptions {
  readonly recursive: boolean;
  readonly sorted: boolean;
  readonly nowNs: bigint;
}

const nanosPerSecond = 1_000_000_000n;

/**
 * Returns the seconds until `expiration`, rounded up; 0 if there is none, and negative once it is at least a second
 * past.
 */
function secondsLeft(expiration: bigint, nowNs: bigint): number {
  if (expiration === 0n) return 0;
  const left = expiration - nowNs;
  const seconds = Number(left / nanosPerSecond);
  return left > 0n && left % nanosPerSecond !== 0n ? seconds + 1 : seconds;
}

/** Returns a view of the node without its children, as used in non-recursive listings and as an event's `prevNode`. */
export function viewAlone(node: TreeNode, nowNs: bigint): NodeView {
  return viewUnder(node, { key: node.path, nowNs });
}

/** Like `viewAlone`, but reports `key`, the path as the request spelled it, instead of the node's own path. */
export function viewUnder(node: TreeNode, { key, nowNs }: { key: string; nowNs: bigint }): NodeView {
  return {
    key,
    value: node.children === undefined ? node.value : undefined,
    dir: node.children !== undefined,
    expiration: node.expiration,
    ttl: secondsLeft(node.expiration, nowNs),
    nodes: undefined,
    modifiedIndex: node.modifiedIndex,
    createdIndex: node.createdIndex,
    isPlain: node.isPlain,
  };
}

/**
 * Returns a view of the node with its non-hidden children and, if `options.recursive` is set, their descendants. The
 * function does not recurse, so a tree of any depth works.
 */
export function viewWithChildren(node: TreeNode, options: ViewOptions): NodeView {
  const alone = viewAlone(node, options.nowNs);
  if (node.children === undefined) return alone;
  const nodes: NodeView[] = [];
  const waiting = [{ children: node.children, nodes }];
  for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) {
    for (const [name, child] of next.children) {
      if (isHiddenName(name)) continue;
      const view = viewAlone(child, options.nowNs);
      if (!options.recursive || child.children === undefined) next.nodes.push(view);
      else {
        const below: NodeView[] = [];
        next.nodes.push({ ...view, nodes: below });
        waiting.push({ children: child.children, nodes: below });
      }
    }
    if (options.sorted) next.nodes.sort((left, right) => compareKeys(left.key, right.key));
  }
  return { ...alone, nodes };
}

/** Removes a node from its parent directory's children. */
export function detach(node: TreeNode): void {
  const siblings = node.parent?.children;
  assert(siblings?.get(nameOf(node.path)) === node, () => `v2: ${node.path} is not where it should be`);
  siblings.delete(nameOf(node.path));
}
