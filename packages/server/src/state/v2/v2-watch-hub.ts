/**
 * The watchers of the v2 tree, each registered at its path. An event goes to the watchers of every path from the root
 * to its key and, when a directory is removed, to those below it. A non-streaming watcher ends with its first event. A
 * streaming one is ended when an event arrives while it has 100 unread ones.
 */
import type { V2Event } from "./event.ts";
import type { WatchRules } from "./event-history.ts";
import type { TreeNode } from "./node.ts";
import { isHiddenBelow } from "./paths.ts";

/** Maximum number of unread events of a streaming watcher. */
export const watcherQueueMax = 100;

/** The path and the options of a v2 watch. */
export interface WatchOptions {
  readonly path: string;
  readonly recursive: boolean;
  readonly stream: boolean;
  /** The v2 index from which to watch, or 0 to watch from the next change. */
  readonly sinceIndex: number;
  readonly rules: WatchRules;
  /** Whether a stream from a past index goes on after its first event. */
  readonly followsHistory?: boolean | undefined;
}

/** A watch that waits for events. */
export interface V2Watcher {
  /** The index of the tree when the watch began. */
  readonly startIndex: number;
  /** Returns the next event; undefined if the watcher was closed, fell behind, or has received its single event. */
  next(): Promise<V2Event | undefined>;
  /** Ends the watch. A pending `next` resolves with undefined. */
  close(): void;
}

/** The implementation of `V2Watcher`: a queue of events that `V2WatchHub` pushes to. */
export class HubWatcher implements V2Watcher {
  readonly options: WatchOptions;
  readonly sinceIndex: number;
  readonly startIndex: number;
  readonly #queue: V2Event[] = [];
  readonly #leave: (watcher: HubWatcher) => void;
  #waiting: ((event: V2Event | undefined) => void) | undefined;
  #ended = false;

  constructor(
    options: WatchOptions,
    at: { sinceIndex: number; startIndex: number; leave: (watcher: HubWatcher) => void },
  ) {
    this.options = options;
    this.sinceIndex = at.sinceIndex;
    this.startIndex = at.startIndex;
    this.#leave = at.leave;
  }

  get isEnded(): boolean {
    return this.#ended;
  }

  next(): Promise<V2Event | undefined> {
    const event = this.#queue.shift();
    if (event !== undefined || this.#ended) return Promise.resolve(event);
    return new Promise((resolve) => {
      this.#waiting = resolve;
    });
  }

  close(): void {
    this.#queue.length = 0;
    this.end();
  }

  /** Stops accepting events. Those already queued can still be read. */
  end(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#leave(this);
    this.#waiting?.(undefined);
    this.#waiting = undefined;
  }

  /** Delivers an event; ends a watcher whose queue is full. */
  push(event: V2Event): void {
    if (this.#ended) return;
    if (this.#queue.length >= watcherQueueMax) {
      this.end();
      return;
    }
    const waiting = this.#waiting;
    this.#waiting = undefined;
    if (waiting === undefined) this.#queue.push(event);
    else waiting(event);
    if (!this.options.stream) this.end();
  }
}

/** Holds the active watchers by path, and delivers events to them. */
export class V2WatchHub {
  readonly #byPath = new Map<string, Set<HubWatcher>>();
  #count = 0;

  /** The number of currently registered watchers. */
  get count(): number {
    return this.#count;
  }

  /** Registers a watcher at its path until it ends. */
  add(watcher: HubWatcher): void {
    const { path } = watcher.options;
    const present = this.#byPath.get(path);
    if (present === undefined) this.#byPath.set(path, new Set([watcher]));
    else present.add(watcher);
    this.#count++;
  }

  /** Removes a watcher, which need not be registered. */
  remove(watcher: HubWatcher): void {
    const { path } = watcher.options;
    const present = this.#byPath.get(path);
    if (present === undefined || !present.delete(watcher)) return;
    this.#count--;
    if (present.size === 0) this.#byPath.delete(path);
  }

  /**
   * Delivers a change: first to the watchers of removed descendants, then to those of every path from the root to its
   * key.
   */
  notify(event: V2Event, removed: readonly TreeNode[]): void {
    if (this.#count === 0) return;
    for (const node of removed) this.#notifyAt(node.path, { event, gone: true });
    const { key } = event.node;
    this.#notifyAt("/", { event, gone: false });
    for (let end = key.indexOf("/", 1); end > 0; end = key.indexOf("/", end + 1))
      this.#notifyAt(key.slice(0, end), { event, gone: false });
    this.#notifyAt(key, { event, gone: false });
  }

  /** Ends all watchers, for example when the tree is replaced. */
  endAll(): void {
    for (const watchers of [...this.#byPath.values()]) for (const watcher of [...watchers]) watcher.end();
  }

  #notifyAt(path: string, { event, gone }: { event: V2Event; gone: boolean }): void {
    const watchers = this.#byPath.get(path);
    if (watchers === undefined) return;
    for (const watcher of [...watchers]) if (isConcerned(watcher, { path, event, gone })) watcher.push(event);
  }
}

function isConcerned(
  { options, sinceIndex }: HubWatcher,
  { path, event, gone }: { path: string; event: V2Event; gone: boolean },
): boolean {
  const { key, modifiedIndex } = event.node;
  const atKey = path === key;
  if (modifiedIndex < sinceIndex || !(options.recursive || atKey || gone)) return false;
  if (options.rules === "0.2") return !gone || atKey || event.action !== "expire";
  return atKey || !isHiddenBelow(path, key);
}
