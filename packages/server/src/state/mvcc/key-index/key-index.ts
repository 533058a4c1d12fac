/**
 * The equivalent of etcd's treeIndex: every key that the store knows, in byte order, with the revisions at which it
 * changed. It is a B+ tree that counts live keys per subtree, so counting the keys of an interval and finding the n-th
 * key cost O(log n) at the current revision. The newest revision of a key is stored in its leaf, and older ones in the
 * `HistoryPool`.
 *
 * For older versions, the index keeps the main and sub revision but not the create revision and version, which are in
 * the record.
 *
 * Invariant: the revisions of a key ascend, and a tombstone is followed by a put or by nothing.
 *
 * Scans and compaction proceed leaf by leaf. They can be interrupted anywhere, because they resume from a key, not from
 * a position in the tree.
 */
import { assert } from "../../../lib/assert.ts";
import { compareBytes } from "../../../lib/bytes.ts";
import type { KeyInterval } from "../key-interval.ts";
import { Branch, branchChildrenMax, liveBelow, type Node } from "./branch.ts";
import { HistoryPool, withSize } from "./history-pool.ts";
import { type KeyState, Leaf, leafArenaBytesMax, leafKeysMax } from "./leaf.ts";
import { Path } from "./path.ts";
import type { RestoreBatch } from "./restore-batch.ts";
import { SharedPrefix } from "./shared-prefix.ts";

/** The main and sub revision of one version of a key, under which the backend stores its record. */
export interface Revision {
  readonly main: number;
  readonly sub: number;
}

/** Gets each version of a scan, and its key's slot; returning false ends the scan. It must not change the index. */
export type VisitVersion = (main: number, sub: number, leaf: Pick<Leaf, "state" | "keyAt">, slot: number) => boolean;

/** The version that a put creates, and what the lessor needs to know about the previous version. */
export interface PutOutcome {
  readonly createRevision: number;
  readonly version: number;
  /** Whether the previous version was attached to a lease. */
  readonly wasLeased: boolean;
  /** Size in bytes of the previous version's key and value; 0 if the key did not exist. */
  readonly bytesBefore: number;
  /** Revision of the key's previous change, which may be a tombstone; undefined if the index did not know the key. */
  readonly replaced: Revision | undefined;
}

/** Options for one slice of an index compaction: the revision, the work limit, and a callback for dropped changes. */
export interface CompactOptions {
  readonly revision: number;
  readonly workMax: number;
  /** Called for each change that is dropped. */
  readonly drop: (main: number, sub: number, tombstone: boolean) => void;
}

const nothingShared = new SharedPrefix();

/**
 * The in-memory index from each key to its revisions. All methods are synchronous, and later changes do not alter a
 * returned key.
 */
export class KeyIndex {
  /** The total size of the keys' newest changes: the current versions, and the tombstones of deleted keys. */
  readonly newestBytes = { live: 0, dead: 0 };
  #root: Node = new Leaf();
  readonly #histories = new HistoryPool();
  /** The path of the last descent through the tree. */
  readonly #path = new Path();
  /** Number of keys in the index, including deleted keys that still have a tombstone. */
  #size = 0;
  #changeCount = 0;
  readonly #leafKeysMax: number;

  /** `keysPerLeaf` is the maximum number of keys in a leaf. Tests lower it to get a deep tree from few keys. */
  constructor(keysPerLeaf = leafKeysMax) {
    this.#leafKeysMax = keysPerLeaf;
  }

  /** Number of changes of all keys: live versions, older versions and tombstones. */
  get changeCount(): number {
    return this.#changeCount;
  }

  get size(): number {
    return this.#size;
  }

  get liveCount(): number {
    return liveBelow(this.#root);
  }

  /** Returns the newest state of the key, also when it is a tombstone. */
  newest(key: Uint8Array): KeyState | undefined {
    const shared = new SharedPrefix();
    const leaf = this.#descend(key, shared);
    const position = leaf.search(key, shared);
    return position < 0 ? undefined : leaf.state(leaf.order[position]!);
  }

  /**
   * Returns the revision that wrote the version of `key` that was visible at `revision`; `undefined` if the key did not
   * exist then.
   */
  get(key: Uint8Array, revision: number): Revision | undefined {
    const shared = new SharedPrefix();
    const leaf = this.#descend(key, shared);
    const position = leaf.search(key, shared);
    if (position < 0) return undefined;
    const slot = leaf.order[position]!;
    const mark = this.#markAt(leaf, slot, revision);
    return mark < 0 || mark % 2 === 1 ? undefined : { main: this.#foundMain, sub: mark / 2 };
  }

  /**
   * Records a put in the index, with a copy of the key. Returns the metadata of the new version, whose record the
   * caller must store.
   */
  put(key: Uint8Array, { main, sub, leased, bytes }: Revision & Pick<KeyState, "leased" | "bytes">): PutOutcome {
    const shared = new SharedPrefix();
    const leaf = this.#descend(key, shared);
    const position = leaf.search(key, shared);
    if (position < 0) {
      const state = { createRevision: main, modRevision: main, sub, version: 1, dead: false, leased, bytes };
      this.#insert(leaf, ~position, { key, state });
      return { createRevision: main, version: 1, wasLeased: false, bytesBefore: 0, replaced: undefined };
    }
    const slot = leaf.order[position]!;
    const before = leaf.state(slot);
    const createRevision = before.dead ? main : before.createRevision;
    const version = before.dead ? 1 : before.version + 1;
    this.#replace(leaf, slot, { createRevision, modRevision: main, sub, version, dead: false, leased, bytes });
    const replaced = { main: before.modRevision, sub: before.sub };
    return { createRevision, version, wasLeased: before.leased, bytesBefore: before.dead ? 0 : before.bytes, replaced };
  }

  /** Records the deletion of a live key. Returns the size of its last version, and whether that version had a lease. */
  bury(key: Uint8Array, { main, sub }: Revision): Pick<PutOutcome, "wasLeased" | "bytesBefore"> {
    const shared = new SharedPrefix();
    const leaf = this.#descend(key, shared);
    const position = leaf.search(key, shared);
    assert(position >= 0 && !leaf.isDead(leaf.order[position]!), "a key that does not exist is deleted");
    const slot = leaf.order[position]!;
    const { leased, bytes } = leaf.state(slot);
    this.#replace(leaf, slot, tombstoneAt(main, sub, key));
    return { wasLeased: leased, bytesBefore: bytes };
  }

  /**
   * Adds a batch of stored changes to the index after a restart, and empties the batch. Batches must be passed in
   * revision order.
   */
  restore(batch: RestoreBatch): void {
    let leaf: Leaf | undefined;
    let bound: Uint8Array | undefined;
    batch.drain((key, state) => {
      // Consecutive keys usually belong to the same leaf, to which `#path` still leads, so descend only for a key
      // beyond it.
      if (leaf === undefined || (bound !== undefined && compareBytes(key, bound) >= 0)) {
        leaf = this.#descend(key, new SharedPrefix());
        bound = this.#path.boundAfter();
      }
      const position = leaf.search(key, nothingShared);
      if (position >= 0) {
        this.#replace(leaf, leaf.order[position]!, state);
        return;
      }
      const splits = leaf.isFull(this.#leafKeysMax);
      this.#insert(leaf, ~position, { key, state });
      if (splits) leaf = undefined;
    });
  }

  /** Returns how many live keys the interval has at the current revision. */
  count(interval: KeyInterval): number {
    const upTo = interval.end === undefined ? this.liveCount : this.rank(interval.end);
    return Math.max(0, upTo - this.rank(interval.start));
  }

  /** Returns the number of live keys that sort before `key`, at the current revision. */
  rank(key: Uint8Array): number {
    let node = this.#root;
    let rank = 0;
    const shared = new SharedPrefix();
    while (node instanceof Branch) {
      const index = node.childOf(key, shared);
      for (let i = 0; i < index; i++) rank += node.live[i]!;
      node = node.children[index]!;
    }
    return rank + node.liveBefore(node.lowerBound(key));
  }

  /** Returns the live key with `n` live keys before it at the current revision. */
  keyOfRank(n: number): Uint8Array | undefined {
    let node = this.#root;
    let left = n;
    while (node instanceof Branch) {
      let index = 0;
      while (index < node.live.length - 1 && left >= node.live[index]!) left -= node.live[index++]!;
      node = node.children[index]!;
    }
    for (let position = 0; position < node.count; position++) {
      const slot = node.order[position]!;
      if (!node.isDead(slot) && left-- === 0) return node.keyAt(slot);
    }
    return undefined;
  }

  /**
   * Visits the versions visible at a revision in key order, until `visit` returns false or `keysMax` keys have been
   * examined. Returns the key to resume from; `undefined` if there is none.
   */
  scan(
    interval: KeyInterval,
    options: { revision: number; keysMax?: number },
    visit: VisitVersion,
  ): Uint8Array | undefined {
    let from: Uint8Array | undefined = interval.start;
    let left = options.keysMax ?? Number.POSITIVE_INFINITY;
    while (from !== undefined && left > 0) {
      const leaf = this.#descend(from, new SharedPrefix());
      const next = this.#path.boundAfter();
      for (let position = leaf.lowerBound(from); position < leaf.count; position++, left--) {
        const slot = leaf.order[position]!;
        if (interval.end !== undefined && leaf.compare(slot, interval.end) >= 0) return undefined;
        if (left <= 0) return leaf.keyAt(slot);
        const mark = this.#markAt(leaf, slot, options.revision);
        if (mark < 0 || mark % 2 === 1) continue;
        if (!visit(this.#foundMain, mark / 2, leaf, slot)) return undefined;
      }
      from = next;
    }
    return from;
  }

  /**
   * Compacts the leaves, starting at the key `from`. For each key, it drops every change at or before `revision` except
   * the newest such change, which is dropped too if it is a tombstone from before `revision`. It stops after about
   * `workMax` keys and dropped changes, and returns the key to resume from, or `undefined` at the end.
   */
  compact(from: Uint8Array, options: CompactOptions): Uint8Array | undefined {
    let next: Uint8Array | undefined = from;
    for (let left = options.workMax; next !== undefined && left > 0; ) {
      const leaf = this.#descend(next, new SharedPrefix());
      const behind = this.#path.boundAfter();
      const work = leaf.count + 1;
      const dropped = this.#compactLeaf(leaf, options, left);
      // Advance only if budget is left. Otherwise this leaf may be only partly compacted, and must be revisited.
      if (dropped < left) next = behind;
      left -= work + dropped;
      this.#rebalance(leaf);
    }
    return next;
  }

  /** Returns copies of the first `limit` live keys of an interval at the current revision, in order. */
  liveKeys(interval: KeyInterval, limit: number): Uint8Array[] {
    const keys: Uint8Array[] = [];
    let from: Uint8Array | undefined = interval.start;
    while (from !== undefined) {
      const leaf = this.#descend(from, new SharedPrefix());
      const next = this.#path.boundAfter();
      for (let position = leaf.lowerBound(from); position < leaf.count; position++) {
        const slot = leaf.order[position]!;
        if (interval.end !== undefined && leaf.compare(slot, interval.end) >= 0) return keys;
        if (!leaf.isDead(slot) && keys.push(leaf.keyAt(slot)) === limit) return keys;
      }
      from = next;
    }
    return keys;
  }

  /**
   * Returns the first leaf of an interval, the range of positions that the interval covers in that leaf, and the key to
   * resume from if the interval continues. For use only in this folder.
   */
  runAt({ start, end }: KeyInterval): { leaf: Leaf; first: number; end: number; next: Uint8Array | undefined } {
    const leaf = this.#descend(start, new SharedPrefix());
    const next = this.#path.boundAfter();
    const first = leaf.lowerBound(start);
    if (end === undefined || (next !== undefined && compareBytes(next, end) < 0))
      return { leaf, first, end: leaf.count, next };
    return { leaf, first, end: leaf.lowerBound(end), next: undefined };
  }

  /** The root of the tree, for use only within this folder. */
  get root(): Node {
    return this.#root;
  }

  /** The older changes of all keys, for use only within this folder. */
  get histories(): HistoryPool {
    return this.#histories;
  }

  /** Visits the live keys whose newest version is attached to a lease. */
  scanLeased(visit: (revision: Revision) => void): void {
    let from: Uint8Array | undefined = new Uint8Array(0);
    while (from !== undefined) {
      const leaf = this.#descend(from, new SharedPrefix());
      const next = this.#path.boundAfter();
      for (let slot = 0; slot < leaf.count; slot++) {
        if (leaf.isLeased(slot)) visit({ main: leaf.modRevision(slot), sub: leaf.sub(slot) });
      }
      from = next;
    }
  }

  /** Returns the last `limit` changes of a key up to a revision, oldest first. By default, it returns all. */
  changesOf(key: Uint8Array, upTo = Infinity, limit = Infinity): (Revision & { tombstone: boolean })[] {
    const shared = new SharedPrefix();
    const leaf = this.#descend(key, shared);
    const position = leaf.search(key, shared);
    if (position < 0) return [];
    const slot = leaf.order[position]!;
    const handle = leaf.history(slot);
    const newest = { main: leaf.modRevision(slot), sub: leaf.sub(slot), tombstone: leaf.isDead(slot) };
    const changes = newest.main <= upTo ? [newest] : [];
    for (let i = this.#histories.find(handle, upTo); i >= 0 && changes.length < limit; i--) {
      const mark = this.#histories.markAt(handle, i);
      changes.push({ main: this.#histories.mainAt(handle, i), sub: Math.floor(mark / 2), tombstone: mark % 2 === 1 });
    }
    return changes.reverse();
  }

  /** The main revision last found by `#markAt`, stored here to avoid allocating an object. */
  #foundMain = 0;

  /** Returns `sub * 2 + tombstone` for a key's newest change at or before `revision`, or -1 if there is none. */
  #markAt(leaf: Leaf, slot: number, revision: number): number {
    const main = leaf.modRevision(slot);
    if (main <= revision) {
      this.#foundMain = main;
      return leaf.sub(slot) * 2 + (leaf.isDead(slot) ? 1 : 0);
    }
    const handle = leaf.history(slot);
    const position = this.#histories.find(handle, revision);
    if (position < 0) return -1;
    this.#foundMain = this.#histories.mainAt(handle, position);
    return this.#histories.markAt(handle, position);
  }

  /**
   * Moves the newest change of the key in `slot` into its history, and sets the new state. `#path` must lead to `leaf`.
   */
  #replace(leaf: Leaf, slot: number, state: KeyState): void {
    const main = leaf.modRevision(slot);
    const mark = leaf.sub(slot) * 2 + (leaf.isDead(slot) ? 1 : 0);
    assert(
      state.modRevision > main || (state.modRevision === main && state.sub > leaf.sub(slot)),
      "the revisions of a key do not ascend",
    );
    leaf.setHistory(slot, this.#histories.append(leaf.history(slot), main, withSize(mark, leaf.sizes[slot]!)));
    this.#changeCount++;
    if (leaf.isDead(slot)) this.newestBytes.dead -= leaf.sizes[slot]!;
    else this.newestBytes.live -= leaf.sizes[slot]!;
    if (state.dead) this.newestBytes.dead += state.bytes;
    else this.newestBytes.live += state.bytes;
    const before = leaf.live;
    leaf.setState(slot, state);
    if (leaf.live !== before) this.#path.addLive(leaf.live - before);
  }

  /** Returns the leaf for a key, and records the path to it in `#path`. */
  #descend(key: Uint8Array, shared: SharedPrefix): Leaf {
    const path = this.#path;
    path.length = 0;
    let node = this.#root;
    while (node instanceof Branch) {
      const index = node.childOf(key, shared);
      path.push(node, index);
      node = node.children[index]!;
    }
    return node;
  }

  /** Inserts a key into the leaf that the last search found. */
  #insert(leaf: Leaf, position: number, { key, state }: { key: Uint8Array; state: KeyState }): void {
    if (leaf.isFull(this.#leafKeysMax)) {
      // When the key is appended at the end of the index, move only one key to the new leaf, so that inserts in key
      // order fill the leaves.
      const appending = position === leaf.count && this.#path.boundAfter() === undefined;
      const right = new Leaf();
      leaf.moveTail(appending ? leaf.count - 1 : leaf.count >> 1, right);
      this.#grow({ left: leaf, right, bound: right.keyAt(right.order[0]!), appending });
      const shared = new SharedPrefix();
      const half = this.#descend(key, shared);
      this.#insert(half, ~half.search(key, shared), { key, state });
      return;
    }
    leaf.setState(leaf.insert(position, key), state);
    if (!state.dead) this.#path.addLive(1);
    if (state.dead) this.newestBytes.dead += state.bytes;
    else this.newestBytes.live += state.bytes;
    this.#size++;
    this.#changeCount++;
  }

  /** Inserts a new right sibling into the tree, splitting branches upwards as needed. Invalidates the path. */
  #grow(split: { left: Node; right: Node; bound: Uint8Array; appending: boolean }): void {
    const path = this.#path;
    if (path.length === 0) {
      this.#root = new Branch([split.left, split.right], [new Uint8Array(0), split.bound]);
      return;
    }
    path.length--;
    const branch = path.branches[path.length]!;
    const index = path.indexes[path.length]!;
    branch.live[index] = liveBelow(split.left);
    branch.insert(index + 1, split.bound, split.right);
    if (branch.children.length <= branchChildrenMax) return;
    const { bound, right } = branch.split(split.appending);
    this.#grow({ left: branch, right, bound, appending: split.appending });
  }

  /** Compacts the keys of a leaf until `dropsMax` changes have been dropped, and returns the number dropped. */
  #compactLeaf(leaf: Leaf, { revision, drop }: CompactOptions, dropsMax: number): number {
    let dropped = 0;
    const gone = new Set<number>();
    for (let slot = 0; slot < leaf.count && dropped < dropsMax; slot++) {
      const handle = leaf.history(slot);
      const due = this.#droppable(leaf, slot, revision);
      const now = Math.min(due, dropsMax - dropped);
      for (let i = 0; i < now; i++) {
        const mark = this.#histories.markAt(handle, i);
        drop(this.#histories.mainAt(handle, i), Math.floor(mark / 2), mark % 2 === 1);
      }
      leaf.setHistory(slot, this.#histories.dropFirst(handle, now));
      dropped += now;
      // Remove the key if all that remains is a tombstone from before the compacted revision.
      const isGone = now === due && leaf.isDead(slot) && leaf.modRevision(slot) < revision;
      if (!isGone) continue;
      drop(leaf.modRevision(slot), leaf.sub(slot), true);
      dropped++;
      gone.add(slot);
      this.newestBytes.dead -= leaf.sizes[slot]!;
    }
    if (gone.size > 0) leaf.removeWhere((slot) => gone.has(slot));
    this.#size -= gone.size;
    this.#changeCount -= dropped;
    return dropped;
  }

  /** Returns how many of a key's older changes (all but its newest) a compaction at `revision` discards. */
  #droppable(leaf: Leaf, slot: number, revision: number): number {
    const handle = leaf.history(slot);
    if (leaf.modRevision(slot) <= revision) return this.#histories.count(handle);
    const newest = this.#histories.find(handle, revision);
    if (newest < 0) return 0;
    const isTombstone = this.#histories.markAt(handle, newest) % 2 === 1;
    return isTombstone && this.#histories.mainAt(handle, newest) < revision ? newest + 1 : newest;
  }

  /**
   * Removes a leaf from the tree if it is empty, or merges it with a neighbour if it is nearly empty. `#path` must lead
   * to `leaf`.
   */
  #rebalance(leaf: Leaf): void {
    const path = this.#path;
    if (path.length === 0 || leaf.count > this.#leafKeysMax / 4) return;
    if (leaf.count === 0) {
      this.#removeChild();
      return;
    }
    const branch = path.branches[path.length - 1]!;
    const index = path.indexes[path.length - 1]!;
    const left = index > 0 ? index - 1 : index;
    const a = branch.children[left];
    const b = branch.children[left + 1];
    if (!(a instanceof Leaf && b instanceof Leaf) || a.count + b.count > this.#leafKeysMax / 2) return;
    if (a.arenaUsed + b.arenaUsed > leafArenaBytesMax) return;
    b.moveTail(0, a);
    branch.live[left] = a.live;
    branch.remove(left + 1);
    this.#shrinkRoot();
  }

  /** Removes the empty node that the path leads to. Invalidates the path. */
  #removeChild(): void {
    const path = this.#path;
    if (path.length === 0) {
      this.#root = new Leaf();
      return;
    }
    path.length--;
    const branch = path.branches[path.length]!;
    const index = path.indexes[path.length]!;
    assert(liveBelow(branch.children[index]!) === 0, "a node with live keys is removed from the key index");
    branch.remove(index);
    if (branch.children.length === 0) this.#removeChild();
    this.#shrinkRoot();
  }

  #shrinkRoot(): void {
    while (this.#root instanceof Branch && this.#root.children.length === 1) this.#root = this.#root.children[0]!;
  }
}

/** Returns the `KeyState` of a tombstone for `key` at the given main and sub revision. */
export function tombstoneAt(main: number, sub: number, key: Uint8Array): KeyState {
  return { createRevision: 0, modRevision: main, sub, version: 0, dead: true, leased: false, bytes: key.length };
}
