/**
 * The record of a witness: the protocol's state in an envelope, changed by compare-and-swap. Integers are big-endian.
 *
 *   | "etcdwit" | 1 | 8 bytes cluster ID | 8 bytes witness ID | 8 bytes write ID | payload | 4 bytes CRC-32C |
 *
 * The random write ID makes every content unique, and lets a writer recognize a write whose response was lost. Only
 * `create` writes a record that it has not read, so one that is missing, damaged or foreign never leads to a vote.
 */
import { encodeText } from "@etcd-ts/proto";
import { equalBytes } from "../../lib/bytes.ts";
import { formatId } from "../../state/membership/index.ts";
import { updateCrc32c } from "../../storage/wal/index.ts";
import { objectName, WitnessError, type WitnessPlace } from "./witness-place.ts";

const magic = encodeText("etcdwit\x01");
const clusterAt = 8;
const witnessAt = 16;
const writeAt = 24;
const payloadAt = 32;
const checksumBytes = 4;
const attemptsMax = 8;

/**
 * Computes the witness record's next payload from the current one, or returns undefined to leave the record unchanged.
 * It is called again after each write conflict, so it must be pure.
 */
export type RecordStep = (payload: Uint8Array) => Uint8Array | undefined;

interface StoredRecord {
  readonly version: string;
  readonly writeId: bigint;
  readonly payload: Uint8Array;
}

/** One member's access to the record. Every method rejects with a `WitnessError` or an `ObjectStoreError`. */
export class WitnessRecord {
  readonly #place: WitnessPlace;
  readonly #name: string;

  constructor(place: WitnessPlace) {
    this.#place = place;
    this.#name = objectName(place, "record");
  }

  /** Creates the record, unless an earlier call has. Call it only before any member knows the witness ID. */
  async create(payload: Uint8Array): Promise<void> {
    const { store, random } = this.#place;
    await store.swap(this.#name, { expected: undefined, bytes: this.#encode(payload, random.uint64()) });
    await this.#read();
  }

  /** Returns the payload. It may be stale. */
  async read(): Promise<Uint8Array> {
    return (await this.#read()).payload;
  }

  /**
   * Applies `step` to the record atomically, and returns the resulting payload. If the step returned a payload, that
   * payload was current and durable at some moment during the call. If the step returned undefined, the result may be
   * stale. If the call rejects, the step may still take effect.
   */
  async update(step: RecordStep): Promise<Uint8Array> {
    const { store, random } = this.#place;
    const writeIds = new Set<bigint>();
    let failure: Error | undefined;
    for (let attempt = 0; ; attempt++) {
      const { version, writeId, payload } = await this.#read();
      if (writeIds.has(writeId)) return payload;
      if (failure !== undefined) throw failure;
      if (attempt === attemptsMax) throw this.#error("contended", `changed during each of ${attemptsMax} updates`);
      const next = step(payload);
      if (next === undefined) return payload;
      const nextId = random.uint64();
      writeIds.add(nextId);
      try {
        if (await store.swap(this.#name, { expected: version, bytes: this.#encode(next, nextId) })) return next;
      } catch (error) {
        failure = error as Error;
      }
    }
  }

  /** Stores the payload `next` if the record still has `expected`. Returns whether it now has `next`. */
  async replace(expected: Uint8Array, next: Uint8Array): Promise<boolean> {
    return equalBytes(await this.update((current) => (equalBytes(current, expected) ? next : undefined)), next);
  }

  async #read(): Promise<StoredRecord> {
    const { store, clusterId, witnessId } = this.#place;
    const stored = await store.read(this.#name);
    if (stored === undefined) throw this.#error("missing", "is missing");
    const { bytes, version } = stored;
    const end = bytes.length - checksumBytes;
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    const isWhole = end >= payloadAt && view.getUint32(end) === updateCrc32c(0, bytes, 0, end);
    if (!isWhole || !equalBytes(bytes.subarray(0, magic.length), magic)) throw this.#error("damaged", "is damaged");
    const cluster = view.getBigUint64(clusterAt);
    const witness = view.getBigUint64(witnessAt);
    if (cluster !== clusterId || witness !== witnessId)
      throw this.#error("foreign", `belongs to witness ${formatId(witness)} of cluster ${formatId(cluster)}`);
    return { version, writeId: view.getBigUint64(writeAt), payload: bytes.slice(payloadAt, end) };
  }

  #encode(payload: Uint8Array, writeId: bigint): Uint8Array {
    const end = payloadAt + payload.length;
    const bytes = new Uint8Array(end + checksumBytes);
    const view = new DataView(bytes.buffer);
    bytes.set(magic);
    view.setBigUint64(clusterAt, this.#place.clusterId);
    view.setBigUint64(witnessAt, this.#place.witnessId);
    view.setBigUint64(writeAt, writeId);
    bytes.set(payload, payloadAt);
    view.setUint32(end, updateCrc32c(0, bytes, 0, end));
    return bytes;
  }

  #error(failure: WitnessError["failure"], problem: string): WitnessError {
    return new WitnessError(failure, `the record ${this.#name} at ${this.#place.store.url} ${problem}`);
  }
}
