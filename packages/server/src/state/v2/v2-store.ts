/**
 * The replicated v2 key space of a member: tree, history, watchers and statistics behind one interface. Changes come
 * from the log (`apply`) or a snapshot, so every member has the same tree and history; reads, watches and statistics
 * are local. Changes are written to the backend in the same commit as the applied index of their entries.
 */

import type { Request } from "@etcd-ts/proto";
import { assert } from "../../lib/assert.ts";
import { joined } from "../../lib/bytes.ts";
import type { Backend } from "../../ports/index.ts";
import { applySync, applyWrite, v2Methods } from "./apply-request.ts";
import { decodeV2Snapshot } from "./etcd-snapshot.ts";
import { type V2Event, type V2Failure, type V2Result, v2Actions } from "./event.ts";
import { EventHistory } from "./event-history.ts";
import { isLargeDirectory } from "./listing.ts";
import { type NodeView, viewWithChildren } from "./node.ts";
import { cleanPath, namespaces } from "./paths.ts";
import { liveNode, snapshotPieces } from "./snapshot-pieces.ts";
import { count, createStats, type V2Stats } from "./stats.ts";
import { isV2Failure, type StoredNode, type TreeChange, V2Tree } from "./tree.ts";
import { loadV2Bucket, readStoredEvent, V2Bucket } from "./v2-bucket.ts";
import { eventRecord } from "./v2-records.ts";
import { HubWatcher, type V2Watcher, V2WatchHub, type WatchOptions } from "./v2-watch-hub.ts";

/** The path of the v2 node to read, and the options of the read. */
export interface ReadOptions {
  readonly path: string;
  readonly recursive: boolean;
  readonly sorted: boolean;
  /** The time from which remaining TTLs are computed, in milliseconds since the Unix epoch. */
  readonly nowMs: number;
}

/** Thrown for a log entry whose v2 method no etcd release defines. */
export class UnknownV2MethodError extends Error {
  override readonly name = "UnknownV2MethodError";
}

/** The replicated v2 key space of a member: tree, history, watchers and statistics. */
export class V2Store {
  readonly #backend: Backend;
  readonly #bucket: V2Bucket;
  readonly #hub = new V2WatchHub();
  #tree: V2Tree;
  #history: EventHistory;
  #stats = createStats();
  /** The number of recursive reads since this member started. */
  readonly #recursiveReads = { success: 0, fail: 0 };
  #watchRequests = 0;
  /**
   * The timestamp of the last applied entry that had one. It serves as the current time for the TTLs of entries that
   * have none.
   */
  #nowNs = 0n;

  private constructor(backend: Backend) {
    this.#backend = backend;
    this.#bucket = new V2Bucket(backend);
    this.#tree = new V2Tree(this.#bucket);
    this.#history = this.#emptyHistory();
    backend.beforeCommit(() => this.#bucket.stageForCommit(this.#history));
  }

  /** Loads the key space from the backend. An empty backend gets the initial tree of a new cluster. */
  static open({ backend }: { backend: Backend }): V2Store {
    const store = new V2Store(backend);
    store.#load();
    return store;
  }

  /**
   * Reloads everything after the backend's content was replaced. Ends all watches, because they may have missed events.
   */
  reload(): void {
    this.#hub.endAll();
    this.#bucket.forget();
    this.#tree = new V2Tree(this.#bucket);
    this.#history = this.#emptyHistory();
    this.#load();
  }

  #emptyHistory(): EventHistory {
    return new EventHistory((index) => readStoredEvent(this.#backend, index));
  }

  #load(): void {
    const loaded = loadV2Bucket(this.#backend);
    if (loaded === undefined) this.#tree.createNamespaces();
    else this.#replace(loaded);
  }

  /** Ends every watch, as when the member stops. */
  endWatches(): void {
    this.#hub.endAll();
  }

  /** The v2 index of the last change to the tree. */
  get index(): number {
    return this.#tree.index;
  }

  /** Whether the tree contains any client keys. */
  get hasKeys(): boolean {
    const node = this.#tree.find(namespaces.keys);
    return !isV2Failure(node) && (node.children?.size ?? 0) > 0;
  }

  /** Whether the tree contains any users or roles. */
  get hasAuth(): boolean {
    const node = this.#tree.find(namespaces.auth);
    return !isV2Failure(node) && [...(node.children?.values() ?? [])].some(({ children }) => (children?.size ?? 0) > 0);
  }

  /** Whether any node has a TTL. The leader proposes `SYNC` requests only while this is true. */
  get hasTtlKeys(): boolean {
    return this.#tree.expiringCount > 0;
  }

  /** A copy of the operation counters, with the current number of watchers. */
  get stats(): V2Stats {
    return { ...this.#stats, watchers: this.#hub.count };
  }

  /** The number of recursive reads. They are also counted as gets in `stats`. */
  get recursiveReads(): { readonly success: number; readonly fail: number } {
    return this.#recursiveReads;
  }

  /** The number of watch requests, including those that did not have to wait. */
  get watchRequests(): number {
    return this.#watchRequests;
  }

  /**
   * Applies a request of the log. Throws `UnknownV2MethodError` for an unknown method; the tree does not change then.
   */
  apply(request: Request): V2Result {
    if (request.time !== 0n) this.#nowNs = request.time;
    const parts = { tree: this.#tree, stats: this.#stats, nowNs: this.#nowNs, onChange: this.#onChange };
    if (request.method === v2Methods.sync) {
      applySync(request, parts);
      return {};
    }
    if (request.method === v2Methods.quorumGet) return this.#read(request, this.#nowNs);
    const result = applyWrite(request, parts);
    if (result === undefined) throw new UnknownV2MethodError(`v2: method ${JSON.stringify(request.method)}`);
    return result;
  }

  /** Reads a node from this member's local tree, without going through Raft. */
  read({ path, recursive, sorted, nowMs }: ReadOptions): V2Result {
    return this.#read({ path, recursive, sorted }, nanosOf(nowMs));
  }

  /** Returns whether a read would list more nodes than can be serialized in a millisecond. It updates no statistics. */
  isLargeRead({ path, recursive }: Pick<ReadOptions, "path" | "recursive">): boolean {
    const node = this.#tree.find(cleanPath(path));
    return !isV2Failure(node) && isLargeDirectory(node, recursive);
  }

  /**
   * Returns a view of a node with its value or direct children, for internal use. It updates no statistics, and
   * remaining TTLs are as of the last applied entry.
   */
  peek(path: string): NodeView | undefined {
    return this.#tree.peek(path, this.#nowNs);
  }

  /**
   * Returns a watcher, which already has the first match if the history holds one, or a failure if `sinceIndex` is too
   * old.
   */
  watch(options: WatchOptions): V2Watcher | V2Failure {
    this.#watchRequests++;
    const path = cleanPath(options.path);
    const startIndex = this.#tree.index;
    const sinceIndex = options.sinceIndex === 0 ? startIndex + 1 : options.sinceIndex;
    const { recursive, rules } = options;
    const found = this.#history.find(sinceIndex, { path, recursive, rules });
    if (found !== undefined && "code" in found) return { ...found, index: startIndex };
    const leave = (one: HubWatcher): void => this.#hub.remove(one);
    const watcher = new HubWatcher({ ...options, path }, { sinceIndex, startIndex, leave });
    let past: V2Event | V2Failure | undefined = found;
    while (past !== undefined && !("code" in past)) {
      watcher.push(past);
      // In etcd, a stream from a past index falls silent after that one event.
      if (watcher.isEnded || options.followsHistory !== true) return watcher;
      const next: number = past.node.modifiedIndex + 1;
      past = this.#history.find(next, { path, recursive, rules });
    }
    this.#hub.add(watcher);
    return watcher;
  }

  /** Stages pending changes if they are too large to wait for the next commit. Call it after every batch of changes. */
  stage(): void {
    this.#bucket.stage(this.#history);
  }

  /** Returns the whole key space in etcd's snapshot format, synchronously. Use it only for small trees. */
  encodeSnapshot(): Uint8Array {
    const { index, root } = this.#tree;
    const { firstIndex, lastIndex } = this.#history;
    const events = Array.from(this.#history.all(), (event) => eventRecord(event));
    const history = { firstIndex, lastIndex, events };
    const pieces = snapshotPieces({ index, root: liveNode(root), history, stats: this.stats });
    return joined([...pieces]);
  }

  /**
   * Replaces the key space with a snapshot in etcd's format, and ends every watch. Throws `V2SnapshotError` for invalid
   * data, and then changes nothing.
   */
  restoreSnapshot(data: Uint8Array): void {
    const { nodes, index, events, stats } = decodeV2Snapshot(data);
    this.#hub.endAll();
    this.#rewrite({ nodes, index, events });
    this.#stats = { ...this.#stats, ...stats };
  }

  /** Sets the v2 index and clears the event history, but keeps nodes and watches. Use it only for small trees. */
  renumber(index: number): void {
    const { nodes } = decodeV2Snapshot(this.encodeSnapshot());
    this.#rewrite({ nodes, index, events: [] });
  }

  /**
   * Skips the indexes up to `index`, and applies `write`, which must succeed. Its event replaces the history, so every
   * watch ends, and one from an earlier index fails with "history cleared".
   */
  skipTo(index: number, write: Request): void {
    this.#hub.endAll();
    this.#bucket.clearEvents();
    this.#history = this.#emptyHistory();
    this.#tree.skipTo(index);

    this.apply(write);
    assert(this.#history.lastIndex > index, "v2: an event records the new index");
    this.stage();
  }

  #rewrite(content: { nodes: Iterable<StoredNode>; index: number; events: Iterable<V2Event> }): void {
    this.#bucket.clear();
    this.#tree = new V2Tree(this.#bucket);
    this.#replace(content);
    this.#bucket.loaded(0);
    this.#bucket.rewrite(this.#tree.root, content.index);
  }

  #replace({ nodes, index, events }: { nodes: Iterable<StoredNode>; index: number; events: Iterable<V2Event> }): void {
    this.#tree.load(nodes, index);
    this.#history = this.#emptyHistory();
    for (const event of events) this.#history.add(event);
    this.#bucket.loaded(this.#history.lastIndex);
  }

  readonly #onChange = ({ event, removed }: TreeChange): void => {
    this.#history.add(event);
    if (!event.refresh) this.#hub.notify(event, removed);
  };

  #read(what: { path: string; recursive: boolean; sorted: boolean }, nowNs: bigint): V2Result {
    const { recursive, sorted } = what;
    const node = this.#tree.find(cleanPath(what.path));
    const failed = isV2Failure(node);
    count(this.#stats, "gets", !failed);
    if (recursive) this.#recursiveReads[failed ? "fail" : "success"]++;
    if (failed) return { failure: node };
    const view = viewWithChildren(node, { recursive, sorted, nowNs });
    const storeIndex = this.#tree.index;
    return { event: { action: v2Actions.get, node: view, prevNode: undefined, refresh: false, storeIndex } };
  }
}

/** Converts milliseconds to nanoseconds, the time unit of the v2 tree. */
export function nanosOf(ms: number): bigint {
  return BigInt(Math.trunc(ms * 1000)) * 1000n;
}
