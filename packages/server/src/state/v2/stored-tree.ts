/**
 * Reads the key space from a backend without the in-memory tree, for snapshots that are made while the tree changes.
 * It makes two passes over the bucket. The first records the parent of each node, in a little over twenty bytes per
 * node, and the second reads each node when it is written out. Limit: 2^31 nodes.
 */
import { assert } from "../../lib/assert.ts";
import { successor } from "../../lib/bytes.ts";
import { compareMinor } from "../../lib/compare-minor.ts";
import { quote } from "../../lib/go-json.ts";
import { buckets, isCutSlice } from "../../ports/index.ts";
import { type NodeForm, storedForm } from "./event-json.ts";
import { nameOf, namespaces } from "./paths.ts";
import { breath, type SnapshotNode, snapshotPieces } from "./snapshot-pieces.ts";
import { createStats, type V2Stats } from "./stats.ts";
import { storedHistory, type TreeView } from "./stored-history.ts";
import {
  decodeIndex,
  indexKey,
  nodeIdOf,
  nodeKey,
  nodeTexts,
  parentIdOf,
  recordTags,
  V2CorruptError,
} from "./v2-records.ts";

export type { TreeView };

/**
 * Maximum size in bytes of the event history in a snapshot that is taken often or held in memory. A member that loads
 * the snapshot reports the omitted older events as cleared, as it does for events before the last 1,000.
 */
export const snapshotHistoryBytesMax: number = 32 * 1024 * 1024;

/** Limits on the number and the total size of the records in one backend read. */
const slice = { limit: 200, bytesMax: 256 * 1024 };
const initialNodes = 1024;
const none = -1;

/** Options for writing a v2 snapshot, such as the statistics to include and the release that will read it. */
export interface TreeReader {
  readonly stats?: V2Stats;
  /** The etcd release that will read the snapshot. If absent, the snapshot is written for `newestVersion`. */
  readonly release?: string | undefined;
  /**
   * Maximum total size in bytes of the events to write, counted from the newest. If absent, the whole history is
   * written.
   */
  readonly historyBytesMax?: number;
}

/**
 * Yields a snapshot of the v2 key space in a backend view, in etcd's format and in pieces. An empty piece only lets the
 * caller pause. Throws `V2CorruptError` for a corrupt record.
 *
 * The snapshot omits whatever would stop the reading release from starting: a cluster version newer than that release,
 * which it would treat as a downgrade, and, from 3.6 on, clients' keys.
 */
export function* storedSnapshotPieces(view: TreeView, reader: TreeReader = {}): Generator<Uint8Array> {
  const { stats = createStats(), release = newestVersion, historyBytesMax = Number.POSITIVE_INFINITY } = reader;
  const tree = new StoredTree(view);
  yield* tree.load();
  const history = yield* storedHistory(view, { bytesMax: historyBytesMax });

  yield* snapshotPieces({
    index: history.lastIndex || tree.restoredIndex,
    history,
    root: readableBy(release, tree.root()),
    stats,
  });
}

/**
 * The JSON form that strips the `/1` namespace from keys, because the tree of releases before 2.0 had no namespaces.
 */
const keysForm: NodeForm = { ...storedForm, keyStart: namespaces.keys.length };

/** Yields only the clients' keys, in the format of etcd 0.4; see `storedSnapshotPieces`. */
export function* storedKeysPieces(view: TreeView, stats?: V2Stats): Generator<Uint8Array> {
  const tree = new StoredTree(view);
  yield* tree.load();
  const history = yield* storedHistory(view, { bytesMax: Number.POSITIVE_INFINITY, form: keysForm });

  const root = childNamed(tree.root(), nameJsonOf(namespaces.keys));
  yield* snapshotPieces({
    index: history.lastIndex || tree.restoredIndex,
    history,
    root,
    stats: stats ?? createStats(),
  });
}

/** The release for which a snapshot is written if the caller names none. */
const newestVersion = "3.4.0";
const membersName = nameJsonOf(namespaces.members);
const versionName = nameJsonOf("/version");
/** The first release that accepts only membership records in a v2 snapshot. */
const firstWithoutKeys = "3.6.0";

function readableBy(release: string, root: SnapshotNode): SnapshotNode {
  const takesKeys = compareMinor(release, firstWithoutKeys) < 0;
  return mapped(root, (node) => {
    if (node.nameJson !== membersName) return takesKeys ? node : mapped(node, () => undefined);
    return mapped(node, (child) =>
      child.nameJson === versionName && compareMinor(child.valueJson.slice(1, -1), release) > 0 ? undefined : child,
    );
  });
}

function mapped(node: SnapshotNode, map: (child: SnapshotNode) => SnapshotNode | undefined): SnapshotNode {
  return node.children === undefined ? node : { ...node, children: mappedChildren(node.children, map) };
}

function* mappedChildren(
  children: Iterator<SnapshotNode>,
  map: (child: SnapshotNode) => SnapshotNode | undefined,
): Generator<SnapshotNode> {
  for (let next = children.next(); next.done !== true; next = children.next()) {
    const child = map(next.value);
    if (child !== undefined) yield child;
  }
}

function childNamed({ children }: SnapshotNode, nameJson: string): SnapshotNode {
  for (let child = children?.next(); child?.done === false; child = children?.next())
    if (child.value.nameJson === nameJson) return child.value;
  throw new Error(`v2: the namespace ${nameJson} is not in the store`);
}

function nameJsonOf(path: string): string {
  return quote(nameOf(path));
}

/** An index of the v2 nodes in the backend: their IDs in ascending order, and their parent-child relations. */
class StoredTree {
  readonly #view: TreeView;
  #ids = new Float64Array(initialNodes);
  #firstChild = new Int32Array(initialNodes);
  #lastChild = new Int32Array(initialNodes);
  #nextSibling = new Int32Array(initialNodes);
  #count = 0;
  /** The v2 index from the stored index record. It is the tree's index if the history is empty. */
  restoredIndex = 0;

  constructor(view: TreeView) {
    this.#view = view;
  }

  /** Records the ID and the parent of every node. Yields empty pieces, so that the caller can pause. */
  *load(): Generator<Uint8Array> {
    // Start at `indexKey` to skip the event records, which sort before it.
    let start: Uint8Array = indexKey;
    for (;;) {
      const range = { start, ...slice };
      const entries = this.#view.slice(buckets.v2, range);
      for (const { key, value } of entries) {
        if (key[0] === recordTags.node) this.#noteNode(nodeIdOf(key), parentIdOf(key, value));
        else this.restoredIndex = decodeIndex(key, value);
      }
      if (!isCutSlice(entries, range)) break;
      start = successor(entries.at(-1)!.key);
      yield breath;
    }
  }

  /** Returns the root. Call it after `load` has finished. */
  root(): SnapshotNode {
    assert(this.#count > 0, "v2: the store holds no tree");
    return this.#node(0);
  }

  #noteNode(id: number, parentId: number): void {
    if (this.#count === this.#ids.length) {
      this.#ids = grown(this.#ids, Float64Array);
      this.#firstChild = grown(this.#firstChild, Int32Array);
      this.#lastChild = grown(this.#lastChild, Int32Array);
      this.#nextSibling = grown(this.#nextSibling, Int32Array);
    }
    const place = this.#count++;
    this.#ids[place] = id;
    this.#firstChild[place] = none;
    this.#lastChild[place] = none;
    this.#nextSibling[place] = none;
    if (place === 0) return;
    const parent = this.#placeOf(parentId);
    const last = this.#lastChild[parent]!;
    if (last === none) this.#firstChild[parent] = place;
    else this.#nextSibling[last] = place;
    this.#lastChild[parent] = place;
  }

  #placeOf(id: number): number {
    let low = 0;
    let high = this.#count - 1;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#ids[middle]! < id) low = middle + 1;
      else high = middle;
    }
    if (this.#ids[low] !== id)
      throw new V2CorruptError(`bucket v2: directory ${id} is missing, but its children exist`);
    return low;
  }

  #node(place: number): SnapshotNode {
    const key = nodeKey(this.#ids[place]!);
    const { dir, ...fields } = nodeTexts(key, this.#view.get(buckets.v2, key)!);
    return { ...fields, children: dir ? this.#childrenOf(place) : undefined };
  }

  *#childrenOf(place: number): Generator<SnapshotNode> {
    for (let child = this.#firstChild[place]!; child !== none; child = this.#nextSibling[child]!)
      yield this.#node(child);
  }
}

function grown<A extends Float64Array | Int32Array>(array: A, type: new (length: number) => A): A {
  const larger = new type(array.length * 2);
  larger.set(array);
  return larger;
}
