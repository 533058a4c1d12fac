/**
 * A batch of changes for rebuilding the key index after a restart. They are added in revision order, and drained in the
 * order of their keys, those of one key still by revision. Sorting visits them at random, so each change is one run of
 * bytes in an arena, which costs one or two cache misses. Each run is aligned to eight bytes, and its offset divided by
 * eight is its position:
 *
 *   | create revision 8 | mod revision 8 | version 8 | sub * 4 + flags 4 | size 4 | key length 4 | key |
 *
 * The batch sorts one number per change, called its mark:
 *
 *   | head of the key behind what all keys share, 32 bits | position, 21 bits |
 *
 * Keys with equal heads are sorted again in the same way, by what follows the bytes that they share.
 */
import { deadFlag, type KeyState, leasedFlag } from "./leaf.ts";
import { headOf } from "./shared-prefix.ts";

const changesMax = 2 ** 17;
const positions = 2 ** 21;
const keyOffset = 36;
/**
 * Maximum number of changes in a group that is sorted by insertion sort on whole keys. A larger group is first sorted
 * by heads, which are `headBytes` bytes of each key.
 */
const fewChanges = 12;
const headBytes = 4;

/**
 * A range of `#marks` that is still to be sorted by key. Its keys, padded with zeros, share their first `alike` bytes.
 */
interface Group {
  readonly from: number;
  readonly to: number;
  readonly alike: number;
}

/** Buffers and sorts one batch of changes at a time, and reuses its memory for the next batch. */
export class RestoreBatch {
  #count = 0;
  #marks = new Float64Array(1024);
  #arena = new Uint8Array(64 * 1024);
  #numbers = new Float64Array(this.#arena.buffer);
  #words = new Uint32Array(this.#arena.buffer);
  #nextPosition = 0;

  get count(): number {
    return this.#count;
  }

  /** True when nothing more may be added. */
  get full(): boolean {
    return this.#count === changesMax || this.#nextPosition >= positions;
  }

  /** Adds a change; copies the key. */
  add(key: Uint8Array, state: KeyState): void {
    const at = this.#nextPosition;
    this.#nextPosition += Math.ceil((keyOffset + key.length) / 8);
    this.#reserve();
    this.#marks[this.#count++] = at;
    this.#numbers[at] = state.createRevision;
    this.#numbers[at + 1] = state.modRevision;
    this.#numbers[at + 2] = state.version;
    this.#words[at * 2 + 6] = state.sub * 4 + (state.dead ? deadFlag : 0) + (state.leased ? leasedFlag : 0);
    this.#words[at * 2 + 7] = state.bytes;
    this.#words[at * 2 + 8] = key.length;
    this.#arena.set(key, startOf(at));
  }

  /**
   * Visits the changes by key, then by revision, and empties the batch. Key and state are valid only until `visit`
   * returns.
   */
  drain(visit: (key: Uint8Array, state: KeyState) => void): void {
    const marks = this.#sorted();
    const state = { createRevision: 0, modRevision: 0, sub: 0, version: 0, dead: false, leased: false, bytes: 0 };
    for (let i = 0; i < marks.length; i++) {
      const at = positionOf(marks[i]!);
      const word = this.#words[at * 2 + 6]!;
      state.createRevision = this.#numbers[at]!;
      state.modRevision = this.#numbers[at + 1]!;
      state.version = this.#numbers[at + 2]!;
      state.sub = word >>> 2;
      state.dead = (word & deadFlag) !== 0;
      state.leased = (word & leasedFlag) !== 0;
      state.bytes = this.#words[at * 2 + 7]!;
      visit(this.#arena.subarray(startOf(at), this.#endOf(at)), state);
    }
    this.#count = 0;
    this.#nextPosition = 0;
  }

  #sorted(): Float64Array {
    const marks = this.#marks.subarray(0, this.#count);
    const groups: Group[] = [{ from: 0, to: marks.length, alike: 0 }];
    for (let group = groups.pop(); group !== undefined; group = groups.pop()) {
      if (group.to - group.from <= fewChanges) this.#sortFew(group);
      else this.#sortByHeads(group, groups);
    }
    return marks;
  }

  /** Sorts a group by the heads of its keys, and adds each run of equal heads to `groups`. */
  #sortByHeads(group: Group, groups: Group[]): void {
    const marks = this.#marks;
    const alike = this.#commonBytes(group);
    let longest = 0;
    for (let i = group.from; i < group.to; i++) {
      const at = positionOf(marks[i]!);
      const start = startOf(at);
      longest = Math.max(longest, this.#endOf(at) - start);
      marks[i] = headOf(this.#arena, start + alike, this.#endOf(at)) * positions + at;
    }
    // If no key in the group has more bytes to compare, the keys differ only in their number of trailing zeros, so sort
    // by length.
    const isLast = longest <= alike;
    if (isLast) {
      for (let i = group.from; i < group.to; i++) {
        const at = positionOf(marks[i]!);
        marks[i] = (this.#endOf(at) - startOf(at)) * positions + at;
      }
    }
    marks.subarray(group.from, group.to).sort();
    for (let from = group.from; from < group.to && !isLast; ) {
      const above = (Math.floor(marks[from]! / positions) + 1) * positions;
      let to = from + 1;
      while (to < group.to && marks[to]! < above) to++;
      if (to - from > 1) groups.push({ from, to, alike: alike + headBytes });
      from = to;
    }
  }

  /** Returns the length of the common prefix of a group's keys. The result is at least the group's `alike`. */
  #commonBytes({ from, to, alike }: Group): number {
    const arena = this.#arena;
    const first = positionOf(this.#marks[from]!);
    const firstStart = startOf(first);
    let most = this.#endOf(first) - firstStart;
    for (let i = from + 1; i < to && most > alike; i++) {
      const at = positionOf(this.#marks[i]!);
      const start = startOf(at);
      most = Math.min(most, this.#endOf(at) - start);
      let shared = alike;
      while (shared < most && arena[start + shared] === arena[firstStart + shared]) shared++;
      most = shared;
    }
    return Math.max(most, alike);
  }

  /** Sorts a small group by insertion sort. The sort is stable, so the changes of one key stay in revision order. */
  #sortFew({ from, to, alike }: Group): void {
    const marks = this.#marks;
    for (let next = from + 1; next < to; next++) {
      const mark = marks[next]!;
      let at = next;
      for (; at > from && this.#compare(positionOf(marks[at - 1]!), positionOf(mark), alike) > 0; at--) {
        marks[at] = marks[at - 1]!;
      }
      marks[at] = mark;
    }
  }

  #compare(left: number, right: number, alike: number): number {
    const arena = this.#arena;
    const leftEnd = this.#endOf(left);
    const rightEnd = this.#endOf(right);
    let i = startOf(left) + alike;
    let j = startOf(right) + alike;
    for (; i < leftEnd && j < rightEnd; i++, j++) {
      const difference = arena[i]! - arena[j]!;
      if (difference !== 0) return difference;
    }
    return leftEnd - i - (rightEnd - j);
  }

  #endOf(at: number): number {
    return startOf(at) + this.#words[at * 2 + 8]!;
  }

  /** Grows `#marks` to hold one more change, and grows the arena to reach `#nextPosition`, if they are too small. */
  #reserve(): void {
    if (this.#count === this.#marks.length) {
      const marks = new Float64Array(this.#count * 2);
      marks.set(this.#marks);
      this.#marks = marks;
    }
    if (this.#nextPosition <= this.#numbers.length) return;
    const grown = new Uint8Array(8 * Math.max(this.#nextPosition, this.#numbers.length * 4));
    grown.set(this.#arena);
    this.#arena = grown;
    this.#numbers = new Float64Array(grown.buffer);
    this.#words = new Uint32Array(grown.buffer);
  }
}

/** Returns the byte offset in the arena at which the key of the change at position `at` begins. */
function startOf(at: number): number {
  return at * 8 + keyOffset;
}

/**
 * Returns the arena position that is packed into a mark. It avoids the `%` operator, which would cost more than the key
 * comparison that needs the position.
 */
function positionOf(mark: number): number {
  return mark - Math.floor(mark / positions) * positions;
}
