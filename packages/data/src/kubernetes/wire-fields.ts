/** Splits a protobuf message into its fields, without a schema. */

/**
 * The raw value of a protobuf field: a number of any width as a signed 64-bit integer, or the bytes of a
 * length-delimited field.
 */
export type WireValue = bigint | Uint8Array;

/** Map from a field number to that field's values, in the order in which they occur in the message. */
export type WireFields = Map<number, WireValue[]>;

const varintBytesMax = 10;
const fieldNumberMax = 2 ** 29 - 1;
const wireTypes = { varint: 0n, fixed64: 1n, lengthDelimited: 2n, fixed32: 5n } as const;

/** Returns the fields of a message, or undefined if it is malformed or cut off. The values are views of `bytes`. */
export function wireFields(bytes: Uint8Array): WireFields | undefined {
  const reader = new WireReader(bytes);
  const fields: WireFields = new Map();

  while (!reader.isAtEnd) {
    const tag = reader.varint() ?? 0n;
    const number = Number(tag >> 3n);
    const value = reader.value(tag & 7n);
    if (number < 1 || number > fieldNumberMax || value === undefined) return undefined;

    const values = fields.get(number) ?? [];
    values.push(value);
    fields.set(number, values);
  }
  return fields;
}

/** Reads values in the protobuf wire format. Each method returns undefined for malformed input. */
class WireReader {
  readonly #bytes: Uint8Array;
  #offset = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get isAtEnd(): boolean {
    return this.#offset === this.#bytes.length;
  }

  varint(): bigint | undefined {
    let value = 0n;
    for (let count = 0; count < varintBytesMax && !this.isAtEnd; count++) {
      const byte = this.#bytes[this.#offset++]!;
      value |= BigInt(byte & 0x7f) << BigInt(7 * count);
      if (byte < 0x80) return BigInt.asIntN(64, value);
    }
    return undefined;
  }

  value(wireType: bigint): WireValue | undefined {
    if (wireType === wireTypes.varint) return this.varint();
    if (wireType === wireTypes.lengthDelimited) return this.#take(Number(this.varint() ?? -1));
    if (wireType !== wireTypes.fixed32 && wireType !== wireTypes.fixed64) return undefined;

    const littleEndian = this.#take(wireType === wireTypes.fixed32 ? 4 : 8);
    return littleEndian?.reduceRight((value, byte) => BigInt.asIntN(64, (value << 8n) | BigInt(byte)), 0n);
  }

  #take(length: number): Uint8Array | undefined {
    if (length < 0 || length > this.#bytes.length - this.#offset) return undefined;
    this.#offset += length;
    return this.#bytes.subarray(this.#offset - length, this.#offset);
  }
}
