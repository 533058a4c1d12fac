/**
 * One file of the fake disk: its visible content (`current`), the content that is certain to survive a power cut
 * (`durable`), and the ordered changes between them. After a power cut, each sector, and the length, independently
 * shows some state between the last sync and the cut. A sector is never torn: disks guarantee that, and etcd's WAL
 * format relies on it.
 */

import { pageBytes, SparseBytes } from "../../lib/sparse-bytes.ts";
import type { Random } from "../index.ts";

/** The size of an atomic disk write. */
export const sectorBytes = 512;

/**
 * The options for which unsynced changes survive a power cut: none, all, only the earliest ones (`prefix`), or a random
 * mix of sectors (`mixed`).
 */
export const survivals = ["none", "all", "prefix", "mixed"] as const;
export type Survival = (typeof survivals)[number];

interface Change {
  /** The bytes written at `position`; undefined if the change only sets the file's length. */
  readonly bytes: Uint8Array | undefined;
  readonly position: number;
  /** Length of the file after this change. */
  readonly sizeBytes: number;
}

/** An in-memory file that tracks which of its changes have not been synced. */
export class FakeFile {
  readonly kind = "file";
  /** Whether a sync has failed since the last power cut, so that reads may not show what is durable. */
  hasFailedSync = false;
  #current: SparseBytes;
  #durable: SparseBytes;
  #unsynced: Change[] = [];
  /** The open file that holds the lock. */
  lockHolder: object | undefined;

  constructor(contents = new SparseBytes()) {
    this.#current = contents;
    this.#durable = contents.clone();
  }

  get sizeBytes(): number {
    return this.#current.sizeBytes;
  }

  /** The number of changes since the last sync, which a sync that starts now will make durable. */
  get unsyncedCount(): number {
    return this.#unsynced.length;
  }

  /** Whether a power cut could lose written bytes, and not only a change of size. */
  get hasUnsyncedWrites(): boolean {
    return this.#unsynced.some(({ bytes }) => bytes !== undefined);
  }

  read(into: Uint8Array, position: number): number {
    return this.#current.read(into, position);
  }

  /** Like `read`, but reads only what is certain to survive a power cut. */
  readDurable(into: Uint8Array, position: number): number {
    return this.#durable.read(into, position);
  }

  toBytes(): Uint8Array {
    return this.#current.toBytes();
  }

  write(bytes: Uint8Array, position: number): void {
    this.#current.write(bytes, position);
    this.#unsynced.push({ bytes: bytes.slice(), position, sizeBytes: this.sizeBytes });
  }

  resize(sizeBytes: number): void {
    this.#current.resize(sizeBytes);
    this.#unsynced.push({ bytes: undefined, position: 0, sizeBytes });
  }

  /** Makes the first `count` unsynced changes durable. */
  sync(count: number): void {
    for (const change of this.#unsynced.splice(0, count)) apply(change, this.#durable);
  }

  /**
   * Simulates a failed sync as on Linux: the unsynced changes are marked clean without being written, and stay visible
   * to reads.
   */
  forgetUnsynced(): void {
    this.hasFailedSync = true;
    this.#unsynced = [];
  }

  /** Simulates disk corruption: flips the bits of `mask` in one byte. */
  flip(position: number, mask: number): void {
    for (const contents of [this.#current, this.#durable]) {
      const byte = new Uint8Array(1);
      if (contents.read(byte, position) === 0) continue;
      byte[0]! ^= mask;
      contents.write(byte, position);
    }
  }

  /** Returns a copy of the file in the state that survives a power cut. */
  afterPowerCut(survival: Survival, random: Random): FakeFile {
    const kept = this.#durable.clone();
    const count = this.#unsynced.length;
    if (survival === "mixed") this.#keepSectors(kept, random);
    else for (const change of this.#unsynced.slice(0, keptCount(survival, count, random))) apply(change, kept);
    return new FakeFile(kept);
  }

  #keepSectors(kept: SparseBytes, random: Random): void {
    const count = this.#unsynced.length;
    const cutoffs = new Map<number, number>();
    const work = this.#durable.clone();
    for (const [number, change] of this.#unsynced.entries()) {
      const touched = touchedSectors(change, work);
      apply(change, work);
      for (const sector of touched) {
        const cutoff = cutoffs.get(sector) ?? random.below(count + 1);
        cutoffs.set(sector, cutoff);
        if (number < cutoff) copySector(work, kept, sector);
      }
    }
    const sizes = [this.#durable.sizeBytes, ...this.#unsynced.map((change) => change.sizeBytes)];
    kept.resize(sizes[random.below(sizes.length)]!);
  }
}

/** Returns how many of `count` unsynced changes, counted from the earliest, survive a power cut. */
export function keptCount(survival: Survival, count: number, random: Random): number {
  if (survival === "none") return 0;
  return survival === "all" ? count : random.below(count + 1);
}

function apply(change: Change, contents: SparseBytes): void {
  if (change.bytes === undefined) contents.resize(change.sizeBytes);
  else contents.write(change.bytes, change.position);
}

function touchedSectors(change: Change, before: SparseBytes): number[] {
  if (change.bytes !== undefined) return sectors(change.position, change.position + change.bytes.byteLength);
  const pages = before.pagesFrom(change.sizeBytes);
  return pages.flatMap((page) => sectors(page * pageBytes, (page + 1) * pageBytes));
}

function sectors(start: number, end: number): number[] {
  const first = Math.floor(start / sectorBytes);
  const last = Math.ceil(end / sectorBytes);
  return Array.from({ length: last - first }, (_, i) => first + i);
}

function copySector(from: SparseBytes, to: SparseBytes, sector: number): void {
  const bytes = new Uint8Array(sectorBytes);
  from.read(bytes, sector * sectorBytes);
  to.write(bytes, sector * sectorBytes);
}
