/**
 * gRPC call metadata: lowercase names with string values, or binary values (base64 on the wire) if the name ends in
 * `-bin`. Received metadata is shared by all calls with the same header block, so it is sealed (read-only).
 */
import { assert, decodeBase64, encodeBase64 } from "../lib/index.ts";

const nameRule = /^[0-9a-z_.-]+$/;

/** An ordered list of names and values; a name may occur more than once. */
export class Metadata {
  /** The sealed metadata without any entries. */
  static readonly empty: Metadata = new Metadata().seal();

  readonly #entries: [name: string, wireValue: string][] = [];
  #isSealed = false;

  /** Creates metadata from name-value pairs. */
  static of(entries: Iterable<readonly [name: string, value: string | Uint8Array]>): Metadata {
    const metadata = new Metadata();
    for (const [name, value] of entries) metadata.add(name, value);
    return metadata;
  }

  /** Number of entries, repeated names included. */
  get size(): number {
    return this.#entries.length;
  }

  /** Appends an entry. A binary value needs a name that ends in `-bin`, and a string value must be printable ASCII. */
  add(name: string, value: string | Uint8Array): this {
    assert(!this.#isSealed, "metadata of a peer is read only");
    const lower = name.toLowerCase();
    assert(nameRule.test(lower), `invalid metadata name ${name}`);
    assert(typeof value === "string" || lower.endsWith("-bin"), `bytes need a -bin name: ${name}`);
    assert(typeof value !== "string" || /^[\x20-\x7e]*$/.test(value), `metadata ${name} is not printable ASCII`);
    this.#entries.push([lower, typeof value === "string" ? value : encodeBase64(value).replaceAll("=", "")]);
    return this;
  }

  /** Appends an entry in wire form, without validation. */
  addWire(name: string, wireValue: string): void {
    assert(!this.#isSealed, "metadata of a peer is read only");
    this.#entries.push([name, wireValue]);
  }

  /** Makes the metadata read-only and returns it. */
  seal(): this {
    this.#isSealed = true;
    return this;
  }

  /** Returns the first value with this name, or undefined. */
  get(name: string): string | undefined {
    for (const [known, value] of this.#entries) if (known === name) return value;
    return undefined;
  }

  /** Returns all values with this name, in order. */
  getAll(name: string): string[] {
    return this.#entries.filter(([known]) => known === name).map(([, value]) => value);
  }

  /** Returns the first value of a `-bin` name as bytes; undefined if it is missing or not valid base64. */
  getBytes(name: string): Uint8Array | undefined {
    // Several values may be joined by commas (RFC 9110 section 5.3).
    const value = this.get(name)?.split(",")[0];
    return value === undefined ? undefined : decodeBase64(value);
  }

  /** Returns the entries in wire form, with binary values in base64. */
  entries(): IterableIterator<readonly [name: string, wireValue: string]> {
    return this.#entries.values();
  }
}
