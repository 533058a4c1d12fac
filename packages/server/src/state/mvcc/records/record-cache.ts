/**
 * A direct-mapped cache of recently read or written records, limited in bytes. A record's slot is its revision modulo
 * the table size, and a new record evicts the one in its slot. Consecutive revisions have different slots, so the
 * newest records rarely collide. There is no LRU list to update, so a miss is as cheap as a hit. The table doubles on a
 * collision, up to its maximum size. At the byte limit, slots are evicted round robin.
 */

/** Estimated memory overhead in bytes of each cached record, for its `Uint8Array` object and its slot. */
const entryOverheadBytes = 150;
const typicalRecordBytes = 350;
const placesFirst = 512;
/** The number of slots in the table that tracks what scans have read. */
const scannedPlaces = 8192;
/**
 * Number of superseded records that stay in the cache. They are kept because watchers read a key's previous version
 * only after a whole batch of writes has been applied.
 */
const expiringMax = 256;

/** Caches records by reference, without copying them on insertion or lookup. */
export class RecordCache {
  readonly #bytesMax: number;
  readonly #placesMax: number;
  #mask: number;
  #mains: Float64Array;
  #subs: Float64Array;
  #records: (Uint8Array | undefined)[];
  #bytes = 0;
  #hand = 0;
  /**
   * Total size of the uncached records that scans have read. It serves as the clock for how recently a scan read a
   * record.
   */
  #scannedBytes = 0;
  /**
   * A hash table of the records that scans have read. Each slot is a pair of numbers: a record's revision, and the
   * value of `#scannedBytes` when it was read.
   */
  #scanned: Float64Array | undefined;
  /** A ring buffer with the main and sub revision of the last `expiringMax` records that were passed to `expire`. */
  readonly #expiring = new Float64Array(2 * expiringMax);
  #expiringAt = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
    this.#placesMax = 2 ** Math.max(4, Math.ceil(Math.log2(bytesMax / (typicalRecordBytes + entryOverheadBytes))));
    const places = Math.min(placesFirst, this.#placesMax);
    this.#mask = places - 1;
    this.#mains = new Float64Array(places);
    this.#subs = new Float64Array(places);
    this.#records = new Array<Uint8Array | undefined>(places).fill(undefined);
  }

  /** Returns the cached record of a revision, or undefined on a cache miss. */
  get(main: number, sub: number): Uint8Array | undefined {
    const place = this.#placeOf(main, sub);
    return this.#mains[place] === main && this.#subs[place] === sub ? this.#records[place] : undefined;
  }

  /** Adds a record, and evicts others to make room for it. */
  set(main: number, sub: number, record: Uint8Array): void {
    let place = this.#placeOf(main, sub);
    while (this.#records[place] !== undefined && this.#mask + 1 < this.#placesMax) {
      if (this.#mains[place] === main && this.#subs[place] === sub) break;
      this.#grow();
      place = this.#placeOf(main, sub);
    }
    this.#clear(place);
    this.#mains[place] = main;
    this.#subs[place] = sub;
    this.#records[place] = record;
    this.#bytes += record.length + entryOverheadBytes;
    while (this.#bytes > this.#bytesMax) {
      this.#clear(this.#hand);
      this.#hand = (this.#hand + 1) & this.#mask;
    }
  }

  /**
   * Schedules a superseded record to be evicted after `expiringMax` further calls of this method, so that rewriting a
   * few keys does not fill the cache with their old versions.
   */
  expire(main: number, sub: number): void {
    const at = this.#expiringAt;
    const oldMain = this.#expiring[at]!;
    const oldSub = this.#expiring[at + 1]!;
    if (this.get(oldMain, oldSub) !== undefined) this.#clear(this.#placeOf(oldMain, oldSub));

    this.#expiring[at] = main;
    this.#expiring[at + 1] = sub;
    this.#expiringAt = (at + 2) % this.#expiring.length;
  }

  /**
   * Handles a scan's cache miss: caches a copy of the record if a scan has also read it recently (see
   * `isScannedAgain`). Ranges that clients request repeatedly are therefore cached, while a scan that is too large to
   * fit evicts nothing.
   */
  offer(main: number, sub: number, record: Uint8Array): void {
    if (this.isScannedAgain(main, sub, record.length)) this.set(main, sub, record.slice());
  }

  /**
   * Notes that a scan is reading a record. Returns true if a scan has read the same record recently, meaning that scans
   * have read at most a quarter of the cache's size since then.
   */
  isScannedAgain(main: number, sub: number, sizeBytes: number): boolean {
    this.#scanned ??= new Float64Array(2 * scannedPlaces);
    // Two revisions can map to the same number. That is harmless: a record is then cached on its first read.
    const revision = main + sub * 7919;
    const at = 2 * (revision & (scannedPlaces - 1));
    this.#scannedBytes += sizeBytes + entryOverheadBytes;
    const isAgain = this.#scanned[at] === revision && this.#scannedBytes - this.#scanned[at + 1]! <= this.#bytesMax / 4;
    this.#scanned[at] = revision;
    this.#scanned[at + 1] = this.#scannedBytes;
    return isAgain;
  }

  #placeOf(main: number, sub: number): number {
    return (main + sub * 7919) & this.#mask;
  }

  /** Doubles the size of the table. Revisions that were in different slots cannot collide in the larger table. */
  #grow(): void {
    const mains = this.#mains;
    const subs = this.#subs;
    const records = this.#records;
    const places = records.length * 2;
    this.#mask = places - 1;
    this.#mains = new Float64Array(places);
    this.#subs = new Float64Array(places);
    this.#records = new Array<Uint8Array | undefined>(places).fill(undefined);
    for (let from = 0; from < records.length; from++) {
      if (records[from] === undefined) continue;
      const place = this.#placeOf(mains[from]!, subs[from]!);
      this.#mains[place] = mains[from]!;
      this.#subs[place] = subs[from]!;
      this.#records[place] = records[from];
    }
  }

  #clear(place: number): void {
    const record = this.#records[place];
    if (record === undefined) return;
    this.#records[place] = undefined;
    this.#bytes -= record.length + entryOverheadBytes;
  }
}
