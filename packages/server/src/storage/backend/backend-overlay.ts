/**
 * Staged writes of a backend: the puts and deletes since the last commit, by bucket, overlaid on the data on disk.
 * There are two layers. `active` takes the writes; a commit freezes it and starts a new one on top, so writes never
 * wait for the disk. The frozen layer stays readable until its commit completes.
 */
import { assert } from "../../lib/assert.ts";
import { compareBytes, successor } from "../../lib/bytes.ts";
import { type BackendEntry, type Bucket, backendKeyBytesMax, type SliceRange } from "../../ports/index.ts";
import { type Staged, StagedWrites } from "./staged-writes.ts";

/** The staged writes of one commit, by bucket. */
export type Layer = Map<Bucket, StagedWrites>;

/** Estimated memory overhead of each staged entry, in addition to its key and value. */
const entryOverheadBytes = 64;

/** Holds the active and frozen layers of staged writes, and merges them into reads. */
export class BackendOverlay {
  #active: Layer = new Map();
  #frozen: Layer | undefined;
  #activeBytes = 0;
  #frozenBytes = 0;

  get stagedBytes(): number {
    return this.#activeBytes + this.#frozenBytes;
  }

  /** Returns the staged value, `null` when staged as deleted, `undefined` when nothing is staged for the key. */
  get(bucket: Bucket, key: Uint8Array): Staged | undefined {
    const value = this.#active.get(bucket)?.get(key);
    return value === undefined ? this.#frozen?.get(bucket)?.get(key) : value;
  }

  /** Returns whether the bucket has any staged writes. */
  holds(bucket: Bucket): boolean {
    return this.#active.has(bucket) || this.#frozen?.has(bucket) === true;
  }

  stage(bucket: Bucket, key: Uint8Array, value: Staged): void {
    assert(key.length > 0 && key.length <= backendKeyBytesMax, "a backend key is empty or too long");
    let map = this.#active.get(bucket);
    if (map === undefined) {
      map = new StagedWrites();
      this.#active.set(bucket, map);
    }
    const previous = map.set(key, value);
    if (previous === undefined) this.#activeBytes += key.length + entryOverheadBytes + sizeOf(value);
    else this.#activeBytes += sizeOf(value) - sizeOf(previous);
  }

  /** Freezes the staged writes for a commit. The caller writes the returned layer, then calls `release`. */
  freeze(): Layer {
    assert(this.#frozen === undefined, "a layer of staged writes is already being committed");
    this.#frozen = this.#active;
    this.#frozenBytes = this.#activeBytes;
    this.#active = new Map();
    this.#activeBytes = 0;
    return this.#frozen;
  }

  /** Empties the frozen layer, which holds the staged writes of a commit. Call it once that commit has finished. */
  release(): void {
    assert(this.#frozen !== undefined, "no layer of staged writes is being committed");
    for (const writes of this.#frozen.values()) writes.clear();
    this.#frozen = undefined;
    this.#frozenBytes = 0;
  }

  /**
   * Returns the entries of a bucket in a key range, with the staged writes merged over the committed entries. `base`
   * reads the committed entries.
   */
  slice(bucket: Bucket, range: SliceRange, base: (range: SliceRange) => BackendEntry[]): BackendEntry[] {
    const layers = [this.#active.get(bucket), this.#frozen?.get(bucket)].filter((layer) => layer !== undefined);
    if (layers.length === 0) return base(range);
    const found: BackendEntry[] = [];
    let start: Uint8Array | undefined = range.start;
    for (let room: Room | undefined = roomOf(range); start !== undefined && room !== undefined; ) {
      const wanted: SliceRange = { ...range, start, ...room };
      const sources = [...layers.map((layer) => stagedSlice(layer, wanted)), base(wanted)];
      const before = found.length;
      start = mergeInto(found, sources, wanted);
      room = roomBehind(room, found.slice(before));
    }
    return found;
  }
}

interface StagedEntry {
  readonly key: Uint8Array;
  readonly value: Staged;
}

/** The remaining entry and byte limits of a slice. */
interface Room {
  readonly limit: number;
  readonly bytesMax: number;
}

function roomOf({ limit, bytesMax = Number.POSITIVE_INFINITY }: SliceRange): Room | undefined {
  return limit > 0 ? { limit, bytesMax } : undefined;
}

/** Returns the limits that remain after these entries, or `undefined` if one is exhausted. */
function roomBehind({ limit, bytesMax }: Room, entries: readonly StagedEntry[]): Room | undefined {
  const bytesLeft = entries.reduce((left, { value }) => left - sizeOf(value), bytesMax);
  return entries.length < limit && bytesLeft > 0 ? { limit: limit - entries.length, bytesMax: bytesLeft } : undefined;
}

function stagedSlice(layer: StagedWrites, range: SliceRange): StagedEntry[] {
  const entries: StagedEntry[] = [];
  layer.scan(range, (key, value) => entries.push({ key, value }) < range.limit);
  return entries;
}

/**
 * Merges `sources` (newest first) into `found`. Each source must have been read with the limits of `wanted`. Stops at a
 * limit, or at the end of a source that a limit truncated, because that source's next keys are unknown. Returns the key
 * to resume from, or `undefined` if the range is exhausted.
 */
function mergeInto(
  found: BackendEntry[],
  sources: readonly StagedEntry[][],
  wanted: SliceRange,
): Uint8Array | undefined {
  const at = sources.map(() => 0);
  const isCut = sources.map((entries) => roomBehind(roomOf(wanted)!, entries) === undefined);
  let bytesLeft = wanted.bytesMax ?? Number.POSITIVE_INFINITY;
  for (let taken = 0; ; ) {
    let best: StagedEntry | undefined;
    for (let s = 0; s < sources.length; s++) {
      const entry = sources[s]![at[s]!];
      if (entry !== undefined && (best === undefined || compareBytes(entry.key, best.key) < 0)) best = entry;
    }
    if (best === undefined) return undefined;
    if (best.value !== null) {
      found.push(best as BackendEntry);
      taken++;
      bytesLeft -= best.value.length;
    }
    for (let s = 0; s < sources.length; s++) {
      const entry = sources[s]![at[s]!];
      if (entry === undefined || compareBytes(entry.key, best.key) !== 0) continue;
      at[s] = at[s]! + 1;
      if (at[s] === sources[s]!.length && isCut[s]) return successor(best.key);
    }
    if (taken === wanted.limit || bytesLeft <= 0) return successor(best.key);
  }
}

function sizeOf(value: Staged): number {
  return value === null ? 0 : value.length;
}
