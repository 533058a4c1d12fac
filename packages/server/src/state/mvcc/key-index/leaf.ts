/**
 * A leaf of the key index: up to 1,024 keys with the state each has now, in typed arrays, so that a million keys are
 * about 1,500 leaves. Keys occupy slots in insertion order; `order` lists the slots in key order, so an insertion moves
 * bytes, not records. Key bytes lie in one arena.
 *
 *   numbers (3 per slot)   create revision, mod revision, version
 *   words   (4 per slot)   key start in the arena, key length, sub * 4 + flags, handle into the history pool
 *   sizes   (1 per slot)   `KeyState.bytes`
 *
 *   heads   (1 per position, in key order)   see `headOf`; behind the first `prefix` bytes, which all keys share
 *
 * Slots 0..count-1 are in use. The fields are public for the index in this folder, which is the only user.
 */
import { assert } from "../../../lib/assert.ts";
import { headOf, SharedPrefix } from "./shared-prefix.ts";

/**
 * Maximum number of keys in one leaf. Leaves are large because V8 runs a full garbage collection for about every 64 MB
 * of values that are written, and each collection marks the dozen objects of every leaf.
 */
export const leafKeysMax = 1024;
/**
 * Limit on the total size of a leaf's keys, in bytes. A leaf above it splits on the next insertion, unless it has only
 * one key.
 */
export const leafArenaBytesMax = 256 * 1024;

const firstArenaBytes = 1024;
const noBytes = new Uint8Array(0);
const subMax = 2 ** 30 - 1;

/** The flag bit that is set if the key's newest revision is a tombstone. */
export const deadFlag = 1;
/** The flag bit that is set if the key's newest version is attached to a lease. */
export const leasedFlag = 2;

/** The newest revision of a key, as recorded in the index. */
export interface KeyState {
  readonly createRevision: number;
  readonly modRevision: number;
  readonly sub: number;
  readonly version: number;
  readonly dead: boolean;
  readonly leased: boolean;
  /**
   * The size in bytes of the key plus the uncompressed value or, for a tombstone, of the key alone. Prefix quotas
   * depend on this size.
   */
  readonly bytes: number;
}

/** A leaf node of the B+ tree. Not for use outside this folder. */
export class Leaf {
  count = 0;
  /** Number of keys whose newest revision is not a tombstone. */
  live = 0;
  readonly order: Uint16Array;
  readonly numbers: Float64Array;
  readonly words: Uint32Array;
  readonly heads: Uint32Array;
  readonly sizes: Uint32Array;
  /** The length of a prefix that all keys of the leaf share. It need not be the longest one. */
  prefix = 0;
  arena: Uint8Array = noBytes;
  arenaUsed = 0;

  constructor() {
    const numbersBytes = leafKeysMax * 3 * 8;
    const wordsBytes = leafKeysMax * 4 * 4;
    const headsBytes = leafKeysMax * 4;
    const memory = new ArrayBuffer(numbersBytes + wordsBytes + 2 * headsBytes + leafKeysMax * 2);
    this.numbers = new Float64Array(memory, 0, leafKeysMax * 3);
    this.words = new Uint32Array(memory, numbersBytes, leafKeysMax * 4);
    this.heads = new Uint32Array(memory, numbersBytes + wordsBytes, leafKeysMax);
    this.sizes = new Uint32Array(memory, numbersBytes + wordsBytes + headsBytes, leafKeysMax);
    this.order = new Uint16Array(memory, numbersBytes + wordsBytes + 2 * headsBytes, leafKeysMax);
  }

  /** Returns the position of the key in `order`, or the complement (`~`) of its insertion point. */
  search(key: Uint8Array, shared: SharedPrefix): number {
    const { count, heads, prefix } = this;
    if (count === 0) return ~0;
    const alike = this.#sharedWith(key, shared.both);
    if (alike < prefix) {
      const below = alike === key.length || key[alike]! < this.arena[this.words[this.order[0]! * 4]! + alike]!;
      return below ? ~0 : ~count;
    }
    const head = headOf(key, prefix, key.length);
    let low = 0;
    let high = count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (heads[middle]! < head) low = middle + 1;
      else high = middle;
    }
    if (low === count || heads[low] !== head) return ~low;
    return this.#searchAlike(key, low, head);
  }

  /**
   * Continues `search` among the keys whose head equals `head`, starting at position `from`, by comparing the full
   * keys.
   */
  #searchAlike(key: Uint8Array, from: number, head: number): number {
    let low = from;
    let high = this.count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const difference = this.heads[middle]! > head ? 1 : this.compare(this.order[middle]!, key, this.prefix);
      if (difference === 0) return middle;
      if (difference < 0) low = middle + 1;
      else high = middle;
    }
    return ~low;
  }

  /**
   * Returns how many leading bytes of `key` match the leaf's common prefix. The first `known` bytes are assumed to
   * match.
   */
  #sharedWith(key: Uint8Array, known: number): number {
    const { arena, prefix } = this;
    const start = this.words[this.order[0]! * 4]!;
    const most = prefix < key.length ? prefix : key.length;
    let at = known < most ? known : most;
    while (at < most && arena[start + at] === key[at]) at++;
    return at;
  }

  /** Returns the first position whose key is not below `key`. */
  lowerBound(key: Uint8Array): number {
    const position = this.search(key, new SharedPrefix());
    return position < 0 ? ~position : position;
  }

  /** Returns the number of live keys before a position. */
  liveBefore(end: number): number {
    if (this.live === this.count) return end;
    let live = 0;
    for (let position = 0; position < end; position++) if (!this.isDead(this.order[position]!)) live++;
    return live;
  }

  /**
   * Compares the slot's key with `key`, skipping `alike` bytes that are known to be equal. Negative if the slot's key
   * sorts first.
   */
  compare(slot: number, key: Uint8Array, alike = 0): number {
    const start = this.words[slot * 4]!;
    const length = this.words[slot * 4 + 1]!;
    const arena = this.arena;
    const shared = length < key.length ? length : key.length;
    for (let i = alike; i < shared; i++) {
      const difference = arena[start + i]! - key[i]!;
      if (difference !== 0) return difference;
    }
    return length - key.length;
  }

  /** Returns a copy of the key in a slot. */
  keyAt(slot: number): Uint8Array {
    const start = this.words[slot * 4]!;
    return this.arena.slice(start, start + this.words[slot * 4 + 1]!);
  }

  modRevision(slot: number): number {
    return this.numbers[slot * 3 + 1]!;
  }

  sub(slot: number): number {
    return this.words[slot * 4 + 2]! >>> 2;
  }

  isDead(slot: number): boolean {
    return (this.words[slot * 4 + 2]! & deadFlag) !== 0;
  }

  isLeased(slot: number): boolean {
    return (this.words[slot * 4 + 2]! & leasedFlag) !== 0;
  }

  state(slot: number): KeyState {
    const flags = this.words[slot * 4 + 2]!;
    // `Math.trunc` does not change these integers. Without it, V8 would treat them as floats, and would box these
    // fields in every later `KeyState` and KeyValue.
    return {
      createRevision: Math.trunc(this.numbers[slot * 3]!),
      modRevision: Math.trunc(this.numbers[slot * 3 + 1]!),
      version: Math.trunc(this.numbers[slot * 3 + 2]!),
      sub: flags >>> 2,
      dead: (flags & deadFlag) !== 0,
      leased: (flags & leasedFlag) !== 0,
      bytes: this.sizes[slot]!,
    };
  }

  setState(slot: number, state: KeyState): void {
    assert(state.sub <= subMax, "a transaction has more changes than the key index can number");
    const wasDead = this.isDead(slot);
    this.numbers[slot * 3] = state.createRevision;
    this.numbers[slot * 3 + 1] = state.modRevision;
    this.numbers[slot * 3 + 2] = state.version;
    this.words[slot * 4 + 2] = state.sub * 4 + (state.dead ? deadFlag : 0) + (state.leased ? leasedFlag : 0);
    this.sizes[slot] = state.bytes;
    this.live += (wasDead ? 1 : 0) - (state.dead ? 1 : 0);
  }

  history(slot: number): number {
    return this.words[slot * 4 + 3]!;
  }

  setHistory(slot: number, handle: number): void {
    this.words[slot * 4 + 3] = handle;
  }

  /** Returns whether the leaf must split before it takes another key. `keysMax` is at most `leafKeysMax`. */
  isFull(keysMax: number): boolean {
    return this.count === keysMax || (this.arenaUsed > leafArenaBytesMax && this.count > 1);
  }

  /**
   * Inserts a key at `position` in `order`, and returns its slot. The key has no history, and counts as deleted until
   * `setState` is called.
   */
  insert(position: number, key: Uint8Array): number {
    const slot = this.count;
    this.#reserve(key.length, 1);
    this.arena.set(key, this.arenaUsed);
    this.words[slot * 4] = this.arenaUsed;
    this.words[slot * 4 + 1] = key.length;
    this.words[slot * 4 + 2] = deadFlag;
    this.words[slot * 4 + 3] = 0;
    this.arenaUsed += key.length;
    if (position < slot) {
      this.order.copyWithin(position + 1, position, slot);
      this.heads.copyWithin(position + 1, position, slot);
    }
    this.order[position] = slot;
    this.count++;
    this.#narrow(position, key);
    return slot;
  }

  /**
   * Sets the head of a newly inserted key. If the key does not begin with the leaf's common prefix, shortens the prefix
   * and recomputes all heads.
   */
  #narrow(position: number, key: Uint8Array): void {
    if (this.count === 1 && this.prefix === 0) this.prefix = key.length;
    const other = this.order[position === 0 ? this.count - 1 : 0]!;
    const start = this.words[other * 4]!;
    let alike = 0;
    const most = Math.min(this.prefix, key.length);
    while (alike < most && this.arena[start + alike] === key[alike]) alike++;
    this.heads[position] = headOf(key, this.prefix, key.length);
    if (alike !== this.prefix) this.#setPrefix(alike);
  }

  #setPrefix(alike: number): void {
    this.prefix = alike;
    for (let at = 0; at < this.count; at++) {
      const slot = this.order[at]!;
      const begin = this.words[slot * 4]!;
      this.heads[at] = headOf(this.arena, begin + alike, begin + this.words[slot * 4 + 1]!);
    }
  }

  /** Moves the keys at position `from` and later to the end of `target`, whose own keys must all sort before them. */
  moveTail(from: number, target: Leaf): void {
    target.#append(this, from, this.count);
    this.#keepPositions(from);
  }

  /** Removes the keys for whose slot `gone` returns true. */
  removeWhere(gone: (slot: number) => boolean): void {
    let kept = 0;
    for (let position = 0; position < this.count; position++) {
      const slot = this.order[position]!;
      if (!gone(slot)) this.order[kept++] = slot;
    }
    if (kept < this.count) this.#keepPositions(kept);
  }

  /** Rebuilds the leaf with only its first `count` keys, leaving no gaps in the slots or the arena. */
  #keepPositions(count: number): void {
    const copy = scratch;
    copy.count = copy.live = copy.arenaUsed = 0;
    copy.#append(this, 0, count);
    this.numbers.set(copy.numbers);
    this.words.set(copy.words);
    this.heads.set(copy.heads);
    this.sizes.set(copy.sizes);
    this.order.set(copy.order);
    this.prefix = copy.prefix;
    const keys = copy.arena.subarray(0, copy.arenaUsed);
    if (keys.length < this.arena.length / 3) this.arena = keys.slice();
    else this.arena.set(keys);
    if (copy.arena.length > 2 * leafArenaBytesMax) copy.arena = noBytes;
    this.arenaUsed = copy.arenaUsed;
    this.count = copy.count;
    this.live = copy.live;
  }

  /**
   * Returns the length of the prefix that all keys from position `from` to `to` share. They are sorted, so it compares
   * only the first and the last.
   */
  #commonBytes(from: number, to: number): number {
    const first = this.order[from]!;
    const last = this.order[to]!;
    const a = this.words[first * 4]!;
    const b = this.words[last * 4]!;
    const most = Math.min(this.words[first * 4 + 1]!, this.words[last * 4 + 1]!);
    let alike = 0;
    while (alike < most && this.arena[a + alike] === this.arena[b + alike]) alike++;
    return alike;
  }

  /**
   * Appends the keys at positions `from` to `end` (exclusive) of `source`. They must all sort after this leaf's keys.
   */
  #append(source: Leaf, from: number, end: number): void {
    if (from === end) return;
    let bytes = 0;
    for (let position = from; position < end; position++) bytes += source.words[source.order[position]! * 4 + 1]!;
    this.#reserve(bytes, end - from);
    const { arena, numbers, words } = this;
    const sourceArena = source.arena;
    for (let position = from; position < end; position++) {
      const old = source.order[position]!;
      const slot = this.count++;
      const start = source.words[old * 4]!;
      const length = source.words[old * 4 + 1]!;
      const at = this.arenaUsed;
      for (let i = 0; i < length; i++) arena[at + i] = sourceArena[start + i]!;
      for (let i = 0; i < 3; i++) numbers[slot * 3 + i] = source.numbers[old * 3 + i]!;
      for (let i = 1; i < 4; i++) words[slot * 4 + i] = source.words[old * 4 + i]!;
      words[slot * 4] = at;
      this.arenaUsed = at + length;
      this.sizes[slot] = source.sizes[old]!;
      this.order[slot] = slot;
      if (!this.isDead(slot)) this.live++;
    }
    this.#setPrefix(this.#commonBytes(0, this.count - 1));
  }

  /**
   * Makes room in the arena for `keys` more keys of `bytes` bytes in total. It grows toward the estimated size of a
   * full leaf.
   */
  #reserve(bytes: number, keys: number): void {
    const needed = this.arenaUsed + bytes;
    if (needed <= this.arena.length) return;
    const whenFull = Math.min(4 * needed, leafArenaBytesMax, (needed / (this.count + keys)) * leafKeysMax);
    const grown = new Uint8Array(Math.ceil(Math.max(needed, firstArenaBytes, whenFull, this.arena.length * 1.125)));
    grown.set(this.arena.subarray(0, this.arenaUsed));
    this.arena = grown;
  }
}

/** Scratch space for rebuilding a leaf. */
const scratch = new Leaf();
