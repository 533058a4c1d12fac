/**
 * Keeps the memory use of the in-memory Raft log close to the size of its entries. An entry's data is usually a view of
 * an encoder's or a decoder's slab. When writes are rare, that buffer holds mostly responses and
 * heartbeats, which the entry would keep alive, so the data is copied out. When writes are frequent, the buffer holds
 * mostly other entries, and nothing is copied.
 */
import type { Entry } from "@etcd-ts/raft";

/**
 * Number of entries that are considered for packing together. It limits how many buffers the entries that are not yet
 * packed keep alive.
 */
const groupEntries = 128;
/**
 * Maximum ratio of a group's buffer size to its data size. Above this ratio, the group's data is copied into a new
 * buffer.
 */
const wasteFactorMax = 1.5;
/**
 * Maximum size in bytes of an entry's data that is packed. Larger data already occupies all or most of its underlying
 * buffer.
 */
const sharedBytesMax = 64 * 1024;
/**
 * Maximum size of a typed array that V8 stores on the JavaScript heap. Reading such an array's `buffer` would move it
 * off the heap.
 */
const heapArrayBytesMax = 64;

/**
 * Copies the data of applied entries out of large, mostly unused buffers, so that those buffers can be
 * garbage-collected.
 */
export class EntryPacker {
  #group: Entry[] = [];
  #dataBytes = 0;
  #bufferBytes = 0;
  /** The buffers that the group's entries are views of. */
  #buffers: ArrayBufferLike[] = [];

  /** Adds the next entry. This call or a later one may replace its `data` with an equal copy. */
  add(entry: Entry): void {
    const { data } = entry;
    if (data.length > sharedBytesMax || (data.length <= heapArrayBytesMax && data.byteOffset === 0)) return;

    const { buffer } = data;
    if (buffer.byteLength === data.length) return;

    if (this.#buffers.lastIndexOf(buffer) < 0) {
      this.#buffers.push(buffer);
      this.#bufferBytes += buffer.byteLength;
    }
    this.#dataBytes += data.length;
    if (this.#group.push(entry) === groupEntries) this.#endGroup();
  }

  #endGroup(): void {
    if (this.#bufferBytes > wasteFactorMax * this.#dataBytes) pack(this.#group, this.#dataBytes);

    this.#group = [];
    this.#dataBytes = 0;
    this.#bufferBytes = 0;
    this.#buffers = [];
  }
}

/** Copies the data of the entries into one new buffer of `sizeBytes`. */
function pack(entries: readonly Entry[], sizeBytes: number): void {
  const packed = new Uint8Array(sizeBytes);
  let at = 0;

  for (const entry of entries) {
    const end = at + entry.data.length;
    packed.set(entry.data, at);
    entry.data = packed.subarray(at, end);
    at = end;
  }
}
