/**
 * The v2 tree: its nodes, an index that every change increments, and the operations that change it. It is
 * deterministic: an operation depends only on the tree and its arguments, which include the time. The tree neither
 * notifies watchers nor writes to the backend. It returns what changed, and `V2Store` does the rest. Source: etcd's v2
 * API document, and the recorded responses in `test/src/compatibility/conformance`.
 *
 * Invariants: a failed change changes nothing; every change has exactly one event, whose index is the tree's index
 * after it; a node is in `#expiring` exactly when it has an expiration; a new node takes the ID of the node that it
 * replaces, or else one more than the greatest in the tree, so a restarted member assigns the same IDs, and all members
 * store the same records.
 */
import { assert } from "../../lib/assert.ts";
import { Chain } from "../../lib/chain.ts";
import { PlacedHeap } from "../../lib/placed-heap.ts";
import { type V2Action, type V2Event, type V2Failure, v2Actions } from "./event.ts";
import { detach, type NodeView, setValue, type TreeNode, viewAlone, viewUnder, viewWithChildren } from "./node.ts";
import { cleanPath, compareKeys, nameOf, namespaces, parentPath } from "./paths.ts";
import type { TreeRules } from "./rules.ts";

/** The arguments of a change; each operation uses only the fields that it needs. */
export interface TreeWrite {
  readonly path: string;
  readonly dir: boolean;
  readonly value: string;
  /** The value that a file must currently have for the write to succeed. If it is empty, the value is not compared. */
  readonly prevValue: string;
  /**
   * The modified index that a file must currently have for the write to succeed. If it is 0, the index is not compared.
   */
  readonly prevIndex: number;
  readonly recursive: boolean;
  /** The expiry time to set, in Unix nanoseconds; 0 for no expiry. */
  readonly expiration: bigint;
  /** Whether this is a TTL refresh, which keeps the value and notifies no watcher. */
  readonly refresh: boolean;
  /** The time of the request in Unix nanoseconds, from which the remaining TTLs in its event are computed. */
  readonly nowNs: bigint;
  readonly rules: TreeRules;
}

/** A successful change of the v2 tree: its event, and the nodes that it removed. */
export interface TreeChange {
  readonly event: V2Event;
  /** Every removed node, children before their directory. Replaced nodes are not included. */
  readonly removed: readonly TreeNode[];
  readonly failure?: undefined;
}

/** The outcome of an operation on the tree. */
export type TreeOutcome = TreeChange | { readonly failure: V2Failure };

/** Notified of every node that is created, changed or removed, so that the change can be persisted. */
export interface TreeObserver {
  changed(node: TreeNode): void;
  removed(node: TreeNode): void;
}

/** A node as it was stored. */
export interface StoredNode {
  readonly id: number;
  readonly path: string;
  readonly createdIndex: number;
  readonly modifiedIndex: number;
  readonly expiration: bigint;
  readonly value: string;
  readonly dir: boolean;
}

type NewNode = Omit<StoredNode, "id" | "modifiedIndex">;

/** The options for creating a node. */
interface Making {
  readonly action: V2Action;
  /** The existing node that the new one replaces. */
  readonly previous: TreeNode | undefined;
  /** The path as it was requested. */
  readonly key: string;
  readonly path: string;
  readonly value: string;
}

const nothing: readonly TreeNode[] = [];
const readOnlyPaths: ReadonlySet<string> = new Set(["/", namespaces.members, namespaces.keys]);
/**
 * The earliest valid expiration: the start of the year 2000, in Unix nanoseconds. For a new node, an earlier value
 * means none, because old logs use such values for an unset time.
 */
const expirationMin = 946_684_800_000_000_000n;
const rootId = 1;

/** The nodes of the v2 tree, and the deterministic operations that change them. */
export class V2Tree {
  /** Nodes with a TTL, the next to expire first. */
  readonly #expiring = new PlacedHeap<TreeNode>(expiresBefore);
  readonly #observer: TreeObserver;
  #root: TreeNode;
  /** All nodes, in the order of their ids. */
  #byId = new Chain<TreeNode>();
  #index = 0;

  constructor(observer: TreeObserver) {
    this.#observer = observer;
    this.#root = createNode(
      { id: rootId, path: "/", createdIndex: 0, expiration: 0n, value: "", dir: true },
      undefined,
    );
    this.#byId.add(this.#root);
  }

  /** Creates the namespaces that every tree has. */
  createNamespaces(): void {
    this.#observer.changed(this.#root);
    for (const path of [namespaces.members, namespaces.keys])
      this.#attach({ path, value: "", dir: true, expiration: 0n, createdIndex: 0 }, this.#root);
  }

  get root(): TreeNode {
    return this.#root;
  }

  /** The v2 index of the last change to the tree. */
  get index(): number {
    return this.#index;
  }

  /** Raises the index without a change. */
  skipTo(index: number): void {
    this.#index = index;
  }

  /** Number of nodes that have a TTL. */
  get expiringCount(): number {
    return this.#expiring.size;
  }

  /** Returns the node at a path, or a `V2Failure` if there is none. The path must be normalized by `cleanPath`. */
  find(path: string): TreeNode | V2Failure {
    let node = this.#root;
    for (let at = 1; at < path.length; ) {
      const end = endOfName(path, at);
      if (node.children === undefined) return this.#failure(104, node.path);
      const child = node.children.get(path.slice(at, end));
      if (child === undefined) return this.#failure(100, path.slice(0, end));
      node = child;
      at = end + 1;
    }
    return node;
  }

  /**
   * Returns a view of a node with its value or direct children, or undefined if it does not exist. Remaining TTLs are
   * computed from `nowNs`. The path must be normalized by `cleanPath`.
   */
  peek(path: string, nowNs: bigint): NodeView | undefined {
    const node = this.find(path);
    return isV2Failure(node) ? undefined : viewWithChildren(node, { recursive: false, sorted: false, nowNs });
  }

  /** Creates or replaces a node, but never replaces a directory. */
  set(write: TreeWrite): TreeOutcome {
    const path = cleanPath(write.path);
    const present = this.find(path);
    if (isV2Failure(present) && (present.code !== 100 || write.refresh)) return { failure: present };
    const previous = isV2Failure(present) ? undefined : present;
    const value = write.refresh ? previous!.value : write.value;
    // The event's `prevNode` shows the key as it was requested, with any trailing slash, because etcd does not
    // normalize it there.
    return this.#make(write, { action: v2Actions.set, previous, key: write.path, path, value });
  }

  /** Creates a node, and fails if it exists. */
  create(write: TreeWrite): TreeOutcome {
    const path = cleanPath(write.path);
    return this.#make(write, { action: v2Actions.create, previous: undefined, key: path, path, value: write.value });
  }

  /** Creates an in-order key: a node in the directory `path`, whose name is the v2 index of this change. */
  createInOrder(write: TreeWrite): TreeOutcome {
    const number = String(this.#index + 1);
    const name = write.rules.paddedKeys ? number.padStart(20, "0") : number;
    return this.create({ ...write, path: `${write.path}/${name}` });
  }

  /** Updates a node, which must exist. */
  update(write: TreeWrite): TreeOutcome {
    const node = this.#writable(write.path);
    if (isV2Failure(node)) return { failure: node };
    const isDirectory = node.children !== undefined;
    if (isDirectory && write.value !== "") return { failure: this.#failure(102, node.path) };
    const keepsValue = isDirectory || (write.rules.keepsValue && write.value === "" && !write.refresh);
    return this.#rewrite(node, { ...write, action: v2Actions.update, keepsValue });
  }

  /** Updates a file if its value and index match. */
  compareAndSwap(write: TreeWrite): TreeOutcome {
    const node = this.#writable(write.path);
    if (isV2Failure(node)) return { failure: node };
    const failure = this.#refuseDirectory(node) ?? this.#compare(node, write);
    if (failure !== undefined) return { failure };
    return this.#rewrite(node, { ...write, action: v2Actions.compareAndSwap, keepsValue: false });
  }

  /** Removes a node; a directory only with `dir`, and a non-empty one only with `recursive`. */
  delete(write: TreeWrite): TreeOutcome {
    const node = this.#writable(write.path);
    if (isV2Failure(node)) return { failure: node };
    if (node.children !== undefined) {
      if (!write.dir && !write.recursive) return { failure: this.#failure(102, node.path) };
      if (node.children.size > 0 && !write.recursive) return { failure: this.#failure(108, node.path) };
    }
    return this.#remove(node, { action: v2Actions.delete, nowNs: write.nowNs });
  }

  /** Removes a file if its value and index match. */
  compareAndDelete(write: TreeWrite): TreeOutcome {
    const node = this.find(cleanPath(write.path));
    if (isV2Failure(node)) return { failure: node };
    const failure = this.#refuseDirectory(node) ?? this.#compare(node, write);
    if (failure !== undefined) return { failure };
    return this.#remove(node, { action: v2Actions.compareAndDelete, nowNs: write.nowNs });
  }

  /**
   * Removes the next node that has expired by `nowNs`, and returns the change. Returns undefined if no node has
   * expired.
   */
  expireNext(nowNs: bigint): TreeChange | undefined {
    const node = this.#expiring.first();
    if (node === undefined || node.expiration > nowNs) return undefined;
    return this.#remove(node, { action: v2Actions.expire, nowNs });
  }

  /** Loads the tree from stored nodes in ID order, in which every directory precedes its children. */
  load(nodes: Iterable<StoredNode>, index: number): void {
    const byPath = new Map<string, TreeNode>();
    this.#byId = new Chain();
    for (const stored of nodes) {
      const parent = stored.path === "/" ? undefined : byPath.get(parentPath(stored.path));
      const node = createNode(stored, parent);
      node.modifiedIndex = stored.modifiedIndex;
      this.#scheduleExpiry(node);
      this.#byId.add(node);
      if (node.path === "/") this.#root = node;
      else assert(parent?.children !== undefined, `v2: stored node ${node.path} has no directory`);
      parent?.children?.set(nameOf(node.path), node);
      if (node.children !== undefined) byPath.set(node.path, node);
    }
    this.#index = index;
  }

  #make(write: TreeWrite, { action, previous, key, path, value }: Making): TreeOutcome {
    const { dir, nowNs } = write;
    if (readOnlyPaths.has(path)) return { failure: this.#failure(107, "/") };
    if (previous === undefined) {
      const present = this.find(path);
      if (!isV2Failure(present)) return { failure: this.#failure(105, path) };
      if (present.code === 104) return { failure: present };
    } else if (previous.children !== undefined) return { failure: this.#failure(102, path) };
    const prevNode = previous === undefined ? undefined : viewUnder(previous, { key, nowNs });
    const createdIndex = ++this.#index;
    const expiration = write.expiration < expirationMin ? 0n : write.expiration;
    let node = previous;
    if (node === undefined || dir) {
      const place = previous === undefined ? undefined : { id: previous.id, older: previous.older };
      if (previous !== undefined) this.#discard(previous);
      const parent = previous?.parent ?? this.#makeDirectories(parentPath(path));
      node = this.#attach({ path, value: dir ? "" : value, dir, expiration, createdIndex }, parent, place);
    } else {
      // When a file replaces a file, reuse the node object. Clients see a new node, but the parent directory need not
      // be updated.
      setValue(node, value);
      node.createdIndex = createdIndex;
      node.modifiedIndex = createdIndex;
      if (node.expiration !== expiration) {
        node.expiration = expiration;
        this.#scheduleExpiry(node);
      }
      this.#observer.changed(node);
    }
    return { event: this.#event(action, { node: viewAlone(node, nowNs), prevNode, write }), removed: nothing };
  }

  #makeDirectories(path: string): TreeNode {
    let node = this.#root;
    for (let at = 1; at < path.length; ) {
      const end = endOfName(path, at);
      const present = node.children?.get(path.slice(at, end));
      const missing = { path: path.slice(0, end), value: "", dir: true, expiration: 0n, createdIndex: this.#index };
      node = present ?? this.#attach(missing, node);
      at = end + 1;
    }
    return node;
  }

  /**
   * Creates a node in `parent`. If `place` is given, the node takes over another node's ID and position in `#byId`, so
   * its record overwrites that node's.
   */
  #attach(init: NewNode, parent: TreeNode, place?: Pick<TreeNode, "id" | "older">): TreeNode {
    assert(parent.children !== undefined, "v2: the parent of a new node is a directory");
    const node = createNode({ ...init, id: place?.id ?? this.#byId.newest!.id + 1 }, parent);
    this.#byId.add(node, place?.older);
    parent.children.set(nameOf(node.path), node);
    this.#scheduleExpiry(node);
    this.#observer.changed(node);
    return node;
  }

  #rewrite(node: TreeNode, write: TreeWrite & { action: V2Action; keepsValue: boolean }): TreeOutcome {
    const { action, keepsValue, nowNs } = write;
    const prevNode = viewAlone(node, nowNs);
    this.#index++;
    if (!keepsValue) {
      if (!write.refresh) setValue(node, write.value);
      node.modifiedIndex = this.#index;
    }
    if (write.expiration !== 0n || !write.rules.keepsTtl) {
      node.expiration = write.expiration;
      this.#scheduleExpiry(node);
    }
    this.#observer.changed(node);
    // Updating a directory leaves its `modifiedIndex` unchanged, but the event must carry the index of this change.
    const view = { ...viewAlone(node, nowNs), modifiedIndex: this.#index };
    const event = this.#event(action, { node: view, prevNode, write });
    return { event: keepsValue ? { ...event, keptValue: true } : event, removed: nothing };
  }

  #remove(node: TreeNode, { action, nowNs }: { action: V2Action; nowNs: bigint }): TreeChange {
    const prevNode = viewAlone(node, nowNs);
    const removed = this.#discard(node);
    this.#index++;
    const view = { ...prevNode, value: undefined, expiration: 0n, ttl: 0, modifiedIndex: this.#index };
    return { event: this.#event(action, { node: view, prevNode, write: undefined }), removed };
  }

  /** Removes a node and its descendants from the tree, and returns them, children before their directory. */
  #discard(node: TreeNode): TreeNode[] {
    detach(node);
    const removed: TreeNode[] = [];
    const waiting = [node];
    for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) {
      removed.push(next);
      this.#byId.remove(next);
      this.#expiring.remove(next);
      this.#observer.removed(next);
      for (const child of next.children?.values() ?? []) waiting.push(child);
    }
    return removed.reverse();
  }

  /** Adds, moves or removes a node in the `#expiring` heap, after its expiration has changed. */
  #scheduleExpiry(node: TreeNode): void {
    if (node.expiration === 0n) this.#expiring.remove(node);
    else this.#expiring.update(node);
  }

  #writable(rawPath: string): TreeNode | V2Failure {
    const path = cleanPath(rawPath);
    return readOnlyPaths.has(path) ? this.#failure(107, "/") : this.find(path);
  }

  #refuseDirectory(node: TreeNode): V2Failure | undefined {
    return node.children === undefined ? undefined : this.#failure(102, node.path);
  }

  #compare(node: TreeNode, { prevValue, prevIndex }: TreeWrite): V2Failure | undefined {
    const sameValue = prevValue === "" || prevValue === node.value;
    const sameIndex = prevIndex === 0 || prevIndex === node.modifiedIndex;
    if (sameValue && sameIndex) return undefined;
    const causes = [
      ...(sameValue ? [] : [`[${prevValue} != ${node.value}]`]),
      ...(sameIndex ? [] : [`[${prevIndex} != ${node.modifiedIndex}]`]),
    ];
    const mismatch = { wantedValue: prevValue, value: node.value, wantedIndex: prevIndex, index: node.modifiedIndex };
    return { ...this.#failure(101, causes.join(" ")), mismatch };
  }

  #event(
    action: V2Action,
    { node, prevNode, write }: { node: NodeView; prevNode: NodeView | undefined; write: TreeWrite | undefined },
  ): V2Event {
    assert(node.modifiedIndex === this.#index, "v2: the event of a change has the index of the change");
    return { action, node, prevNode, refresh: write?.refresh ?? false, storeIndex: this.#index };
  }

  #failure(code: V2Failure["code"], cause: string): V2Failure {
    return { code, cause, index: this.#index };
  }
}

/** Returns whether a search ended in a failure and not in a node. */
export function isV2Failure(found: TreeNode | V2Failure): found is V2Failure {
  return "code" in found;
}

/**
 * Returns whether `left` expires before `right`. Ties are broken by path, so that all members expire nodes in the same
 * order.
 */
function expiresBefore(left: TreeNode, right: TreeNode): boolean {
  if (left.expiration !== right.expiration) return left.expiration < right.expiration;
  return compareKeys(left.path, right.path) < 0;
}

function endOfName(path: string, start: number): number {
  const end = path.indexOf("/", start);
  return end < 0 ? path.length : end;
}

function createNode(init: Omit<StoredNode, "modifiedIndex">, parent: TreeNode | undefined): TreeNode {
  const { id, path, createdIndex, expiration, value, dir } = init;
  const children = dir ? new Map<string, TreeNode>() : undefined;
  const indexes = { createdIndex, modifiedIndex: createdIndex };
  const marks = { heapPlace: -1, isListed: false, isPlain: false, older: undefined, newer: undefined };
  const node: TreeNode = { id, path, parent, ...indexes, expiration, value, children, ...marks };
  setValue(node, value);
  return node;
}
