/**
 * A live local copy of a range: loads it page by page at one revision, follows it with a watch from the next revision,
 * and loads it again if that watch falls behind a compaction, or the cluster was restored.
 */
import { decodeText } from "@etcd-ts/proto";
import {
  borrowBytes,
  checkBoolean,
  checkFunction,
  checkMilliseconds,
  checkSignal,
  isBytes,
  optionsCheck,
} from "../arguments/index.ts";
import {
  type Bytes,
  checkTarget,
  type Entry,
  Inspectable,
  type KeyRange,
  type KeyTarget,
  unusedInRange,
} from "../kv/index.ts";
import {
  Backoff,
  type CallOptions,
  callUsage,
  checkCallOptions,
  Deadline,
  EtcdError,
  errorOf,
  type HistoryPoint,
  isOtherCluster,
  isTransient,
  needsReload,
  throwAtCaller,
} from "../rpc/index.ts";
import type { WatchEvent, Watcher } from "../watch/index.ts";
import { checkErrorCallback, lifetimeOf, notify, type RecipeParts } from "./recipe-parts.ts";

/** Maximum number of attempts at the first load, which a compaction can interrupt. */
const loadAttemptsMax = 5;
const checkOptions = optionsCheck({
  signal: checkSignal,
  timeoutMs: checkMilliseconds,
  onError: checkErrorCallback,
  onStaleChange: (value, name) => {
    checkFunction(value, name);
    return value as (isStale: boolean) => void;
  },
  keepsLastValid: checkBoolean,
});

/** Options of a mirror: cancellation, timeout and error reporting. */
export interface MirrorOptions {
  /** A signal that closes the mirror when it aborts. */
  readonly signal?: AbortSignal | undefined;
  /** Timeout of each request that loads a page. */
  readonly timeoutMs?: number | undefined;
  /**
   * Called with each invalid value, each failed reload (unless a compaction or restore interrupted it), and a fatal
   * error.
   */
  readonly onError?: ((error: Error) => void) | undefined;
  /** Called with true when the mirror loses contact with the cluster, and with false when it has caught up again. */
  readonly onStaleChange?: ((isStale: boolean) => void) | undefined;
}

/** Options of a mirror of JSON values. */
export interface JsonMirrorOptions extends MirrorOptions {
  /** Whether to keep a key's last valid entry while its stored value is invalid. Default: the key is left out. */
  readonly keepsLastValid?: boolean | undefined;
}

/** A change of one key in a mirror. */
export interface MirrorChange<Item> {
  readonly key: string;
  /** The entry after the change; undefined if the key was deleted or its value became invalid. */
  readonly entry: Item | undefined;
  /** The entry before the change; undefined if the key is new, or was left out because its value was invalid. */
  readonly previous: Item | undefined;
}

interface MirrorRequest<Item> {
  readonly range: KeyTarget;
  readonly options: JsonMirrorOptions;
  /** Converts a stored entry to an item of the mirror. Rejects if its value is invalid. */
  readonly decode: (entry: Entry) => Item | Promise<Item>;
}

/** One key of the mirror. If its stored value is invalid, `item` is undefined or the last valid item. */
interface Slot<Item> {
  readonly key: string;
  readonly stored: Entry;
  readonly item: Item | undefined;
}

/** A change to `#slots`: the key's id from `idOf`, and its new slot, or undefined if the key was deleted. */
type Update<Item> = readonly [id: string, slot: Slot<Item> | undefined];

/**
 * The entries of a range, in memory and kept up to date. Its contents are those of one revision, unless
 * `keepsLastValid` is set. During an outage it keeps its last contents, and `isStale` is true once the client notices.
 * After an error that it cannot recover from, such as `permissionDenied`, reads throw that error.
 */
export class Mirror<Item = Entry> extends Inspectable implements Iterable<Item> {
  readonly #parts: RecipeParts;
  readonly #request: MirrorRequest<Item> & { readonly range: KeyRange };
  readonly #lifetime: AbortController;
  readonly #slots = new Map<string, Slot<Item>>();
  readonly #listeners = new Set<(changes: readonly MirrorChange<Item>[]) => void>();
  /** Callbacks of pending `sync` calls. They run after every update of the mirror. */
  readonly #waiters = new Set<() => void>();
  #size = 0;
  #revision = 0;
  /** The cluster and revision of the last load; a new object for each load. */
  #loaded: HistoryPoint = { clusterId: 0n, revision: 0 };
  #watcher: Watcher | undefined;
  #failure: Error | undefined;
  #isStale = false;
  /** Cancels the catch-up that follows a reconnection. */
  #recovery: AbortController | undefined;

  private constructor(parts: RecipeParts, { range, options, decode }: MirrorRequest<Item>) {
    super();
    this.#parts = parts;
    this.#request = { range: rangeOf(range), options: checkOptions(options), decode };
    this.#lifetime = lifetimeOf(parts.caller, this.#request.options.signal);

    parts.caller.warnings.warn(...unusedInRange(range));
    parts.caller.warnings.checkUnused(options, { call: "mirror", uses: checkOptions.names });
  }

  /**
   * Resolves to a mirror once its range is loaded.
   * @internal
   */
  static async open<Item>(parts: RecipeParts, request: MirrorRequest<Item>): Promise<Mirror<Item>> {
    const mirror = new Mirror(parts, request);
    for (let count = 1; mirror.#revision === 0; count++) {
      try {
        await mirror.#load();
      } catch (error) {
        if (needsReload(error) && count < loadAttemptsMax) continue;
        mirror.close();
        throw error;
      }
    }

    void mirror.#follow();
    return mirror;
  }

  /**
   * The revision of the store that the contents are from. It decreases if the cluster is restored without a revision
   * bump.
   */
  get revision(): number {
    return this.#revision;
  }

  /** The number of entries, excluding keys that are left out because their value is invalid. */
  get size(): number {
    this.#checkLive();
    return this.#size;
  }

  /**
   * Whether the contents may be outdated: the mirror has lost contact with the cluster and not yet caught up, or has
   * stopped.
   */
  get isStale(): boolean {
    return this.#isStale || this.signal.aborted;
  }

  /**
   * Aborts when the mirror stops following the range: it was closed or has failed. After a failure, the reason is the
   * error.
   */
  get signal(): AbortSignal {
    return this.#lifetime.signal;
  }

  /** Returns the entry of a key, or undefined. The key includes the mirrored prefix. Sends no request. */
  get(key: Bytes): Item | undefined {
    this.#checkLive();
    return this.#slots.get(idOf(borrowBytes(key, "key")))?.item;
  }

  /** Whether there is an entry for a key. */
  has(key: Bytes): boolean {
    return this.get(key) !== undefined;
  }

  /** Returns the current entries, sorted by key. */
  entries(): Item[] {
    this.#checkLive();
    return this.#sortedItems();
  }

  /**
   * Returns the revision and the entries, for `JSON.stringify` and `console.log`. A failed mirror returns its last
   * contents.
   */
  toJSON(): { revision: number; entries: Item[] } {
    return { revision: this.#revision, entries: this.#sortedItems() };
  }

  #sortedItems(): Item[] {
    const slots = [...this.#slots.values()].sort((one, two) => (one.key < two.key ? -1 : 1));
    return slots.flatMap(({ item }) => (item === undefined ? [] : [item]));
  }

  [Symbol.iterator](): Iterator<Item> {
    return this.entries()[Symbol.iterator]();
  }

  /**
   * Calls `listener` after each update with its changes, in order. After a reload these are the differences from the
   * earlier contents. Returns a function that removes the listener.
   */
  onChange(listener: (changes: readonly MirrorChange<Item>[]) => void): () => void {
    checkFunction(listener, "listener");
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Resolves once the mirror contains every change that was committed before this call, such as your own writes. */
  async sync(options: CallOptions = {}): Promise<void> {
    this.#parts.caller.warnings.checkUnused(options, callUsage("sync"));

    const deadline = new Deadline(this.#parts.caller.ports.clock, checkCallOptions(options));
    deadline.endWith(this.signal, () => errorOf("contextCanceled", this.signal.reason));
    try {
      while (!(await this.#catchUp(deadline))) deadline.check();
    } catch (error) {
      throwAtCaller(this.#failure ?? (deadline.signal.aborted ? deadline.signal.reason : error));
    } finally {
      deadline.end();
    }
  }

  /** Stops following the range. The last contents remain readable. */
  close(): void {
    this.#lifetime.abort(errorOf("contextCanceled"));
  }

  [Symbol.dispose](): void {
    this.close();
  }

  #checkLive(): void {
    if (this.#failure !== undefined) throwAtCaller(this.#failure);
  }

  /**
   * Waits until the mirror has the store's current state. Resolves to false if it reloaded meanwhile, possibly after a
   * restore.
   */
  async #catchUp(deadline: Deadline): Promise<boolean> {
    const { values, caller } = this.#parts;
    const loaded = this.#loaded;
    const revisionBefore = this.#revision;
    const newest = { sortBy: "modRevision", descending: true, limit: 1, keysOnly: true } as const;
    const page = await values.getAll(this.#request.range, { ...newest, ...deadline.callOptions });
    const lastPut = page.entries[0]?.modRevision ?? 0;

    // The read is linearizable, so a lower revision means a restore, not a lagging member.
    const isRestored = page.revision < revisionBefore || isOtherCluster(loaded, caller.lastSeen);
    if (isRestored && this.#loaded === loaded) this.#watcher?.cancel();

    // The mirror may never reach the store's revision, which can belong to a key outside the watched range. So also
    // accept the mirror as current once it has the range's latest put and the same number of keys: after that put only
    // deletions can be missing, and they would leave too many keys.
    const isCurrent = (): boolean =>
      this.#revision >= page.revision ||
      (this.#revision >= lastPut && this.#slots.size === page.count && this.#lastPut() === lastPut);

    while (this.#loaded === loaded) {
      if (!isRestored && isCurrent()) return true;
      await this.#nextUpdate(deadline);
    }

    return false;
  }

  /**
   * Returns the highest `modRevision` of the mirrored keys. After a restore with a revision bump, it may be higher than
   * every `modRevision` in the store.
   */
  #lastPut(): number {
    let revision = 0;
    for (const { stored } of this.#slots.values()) revision = Math.max(revision, stored.modRevision);
    return revision;
  }

  async #nextUpdate(deadline: Deadline): Promise<void> {
    deadline.check();
    await new Promise<void>((resolve) => {
      const wake = (): void => {
        this.#waiters.delete(wake);
        deadline.signal.removeEventListener("abort", wake);
        resolve();
      };
      this.#waiters.add(wake);
      deadline.signal.addEventListener("abort", wake);
    });
  }

  /**
   * Watches the range and applies its events, reloading it when needed. Runs until the mirror is closed or fails, and
   * never rejects.
   */
  async #follow(): Promise<void> {
    const { signal } = this;
    const { caller, watch } = this.#parts;
    const backoff = new Backoff(caller.ports.random, { minMs: 100, maxMs: 2_000 });
    for (let isLoaded = true; !signal.aborted; isLoaded = false) {
      try {
        if (!isLoaded) {
          await caller.pause(backoff.next(), signal);
          await this.#load();
        }
        this.#watcher = watch(this.#request.range, { startRevision: this.#revision + 1, signal });
        this.#watcher.onConnection = (isConnected) => this.#onConnection(isConnected);
        await this.#consume(this.#watcher, backoff);
      } catch (error) {
        this.#onConnection(false);
        if (signal.aborted || needsReload(error)) continue;
        if (!(error instanceof EtcdError && isTransient(error))) {
          this.#failure = error as Error;
          this.#lifetime.abort(error);
        }
        notify(this.#request.options.onError, error as Error);
      }
    }
  }

  #onConnection(isConnected: boolean): void {
    this.#recovery?.abort();
    if (!isConnected) return this.#setStale(true);
    if (!this.#isStale) return;

    this.#recovery = new AbortController();
    void this.#recover(this.#recovery.signal);
  }

  /** Clears `isStale` once the resumed watch has delivered what it missed. Never rejects. */
  async #recover(signal: AbortSignal): Promise<void> {
    const { caller } = this.#parts;
    const backoff = new Backoff(caller.ports.random, { minMs: 100, maxMs: 2_000 });
    while (!signal.aborted && !this.signal.aborted) {
      try {
        await caller.pause(backoff.next(), this.signal);
        await this.sync({ signal });
        if (!signal.aborted) this.#setStale(false);
        return;
      } catch {
        // The watch reports a permanent error; any other is worth another attempt.
      }
    }
  }

  #setStale(isStale: boolean): void {
    if (this.#isStale === isStale || this.signal.aborted) return;
    this.#isStale = isStale;
    notify(this.#request.options.onStaleChange, isStale);
  }

  async #consume(watcher: Watcher, backoff: Backoff): Promise<void> {
    for (let events = await watcher.nextBatch(); events.length > 0; events = await watcher.nextBatch()) {
      backoff.reset();
      const updates = await Promise.all(events.map((event) => this.#updateOf(event)));
      if (!this.signal.aborted) this.#apply(updates, events.at(-1)!.revision);
    }
  }

  /** Reads the whole range, and applies its differences from the current contents in one step. */
  async #load(): Promise<void> {
    const { range, options } = this.#request;
    const updates: Update<Item>[] = [];

    const missing = new Set(this.#slots.keys());
    const { caller } = this.#parts;
    let loaded: HistoryPoint | undefined;
    for await (const page of this.#parts.values.pages(range, { signal: this.signal, timeoutMs: options.timeoutMs })) {
      // Record the revision of the first page only. Later pages are read at that revision, but report the store's
      // current revision.
      loaded ??= { clusterId: caller.lastSeen.clusterId, revision: page.revision };
      for (const entry of page.entries) {
        const id = idOf(entry.keyBytes);
        missing.delete(id);
        if (!isSameEntry(entry, this.#slots.get(id)?.stored)) updates.push([id, await this.#slotOf(entry)]);
      }
    }

    // The mirror may have been closed while a value was validated.
    if (this.signal.aborted) throwAtCaller(errorOf("contextCanceled", this.signal.reason));
    if (isOtherCluster(loaded!, caller.lastSeen)) throwAtCaller(errorOf("historyChanged"));
    for (const id of missing) updates.push([id, undefined]);
    this.#loaded = loaded!;
    this.#apply(updates, loaded!.revision);
  }

  async #updateOf({ type, entry }: WatchEvent): Promise<Update<Item>> {
    return [idOf(entry.keyBytes), type === "delete" ? undefined : await this.#slotOf(entry)];
  }

  async #slotOf(entry: Entry): Promise<Slot<Item>> {
    const { key } = entry;
    try {
      return { key, stored: entry, item: await this.#request.decode(entry) };
    } catch (error) {
      notify(this.#request.options.onError, error as Error);
      return { key, stored: entry, item: undefined };
    }
  }

  #withLastValid(slot: Slot<Item>, before: Slot<Item> | undefined): Slot<Item> {
    if (slot.item !== undefined || this.#request.options.keepsLastValid !== true) return slot;

    // Keep the last valid item only if the create revision is unchanged: a reload does not see that a key was deleted
    // and re-created.
    return before?.stored.createRevision === slot.stored.createRevision ? { ...slot, item: before.item } : slot;
  }

  #apply(updates: readonly Update<Item>[], revision: number): void {
    const changes: MirrorChange<Item>[] = [];
    for (const [id, update] of updates) {
      const before = this.#slots.get(id);
      const slot = update && this.#withLastValid(update, before);
      if (slot === undefined) this.#slots.delete(id);
      else this.#slots.set(id, slot);
      const entry = slot?.item;
      const previous = before?.item;
      this.#size += Number(entry !== undefined) - Number(previous !== undefined);
      if (entry !== previous) changes.push({ key: (slot ?? before)!.key, entry, previous });
    }

    this.#revision = revision;
    for (const wake of [...this.#waiters]) wake();
    if (changes.length === 0) return;
    for (const listener of [...this.#listeners]) notify(listener, changes);
  }
}

/** Validates a key or a range. Returns a key as the range that contains only that key. */
function rangeOf(given: KeyTarget): KeyRange {
  const target = checkTarget(given, "range");
  if (typeof target !== "string" && !isBytes(target)) return target;

  const key = borrowBytes(target, "key");
  if (key.length === 0) throw new RangeError('the key must not be empty: to mirror all keys, pass { prefix: "" }');
  const to = new Uint8Array(key.length + 1);
  to.set(key);
  return { from: key, to };
}

/**
 * Compares two entries by value as well as by revision, because a restored cluster uses the same revisions for other
 * writes.
 */
function isSameEntry(entry: Entry, known: Entry | undefined): boolean {
  if (entry.modRevision !== known?.modRevision || entry.createRevision !== known.createRevision) return false;
  if (entry.version !== known.version || entry.lease !== known.lease) return false;
  const value = entry.valueBytes;
  const knownValue = known.valueBytes;
  return value.length === knownValue.length && value.every((byte, index) => byte === knownValue[index]);
}

/**
 * Returns a string that uniquely identifies a key. Different binary keys can decode to the same text, so the id of a
 * binary key lists its byte values.
 */
function idOf(key: Uint8Array): string {
  const text = decodeText(key);
  return text.includes("\uFFFD") ? `\uFFFD${key.join()}` : text;
}
