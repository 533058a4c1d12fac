// The interface of every generated message: a codec, and reflection data for gateways and test tools.
import { Reader } from "./reader.ts";
import { allocateBytes } from "./writer.ts";

/** Protobuf field types, as named in a .proto file. */
export type FieldType = "bool" | "string" | "bytes" | "int32" | "uint32" | "int64" | "uint64" | "enum" | "message";

/**
 * In-memory representation of a 64-bit integer field. `saturating` is a number that is clamped to ±(2^53-1) when
 * decoded, `strict` is a number for which a larger value is a decode error, and `bigint` is exact.
 */
export type Integer64 = "saturating" | "strict" | "bigint";

/**
 * When a singular field is encoded: if it is not zero (`implicit`), if it is not undefined (`optional`), or `always`.
 */
export type Presence = "implicit" | "optional" | "always";

/** Describes one field of a message. */
export interface FieldInfo {
  readonly number: number;
  /** Field name in the .proto file: `range_end`, `ID`. */
  readonly protoName: string;
  /** Property name in the TypeScript interface: `rangeEnd`, `id`. */
  readonly localName: string;
  /** Field name in Go's error messages: `RangeEnd`, `ID`. */
  readonly goName: string;
  readonly type: FieldType;
  readonly repeated: boolean;
  /** Whether repeated scalars are encoded packed (proto3) or unpacked (proto2). Decoding accepts both. */
  readonly packed: boolean;
  readonly presence: Presence;
  /** In-memory representation; set only for int64 and uint64 fields. */
  readonly integer64?: Integer64;
  /** Name of the oneof this field is a member of. */
  readonly oneof?: string;
  /** Returns the type of a message field. It is a function because message types can be recursive. */
  readonly message?: () => MessageType<unknown>;
  /** Type name of an enum field, as in Go's error messages: `etcdserverpb.RangeRequest_SortOrder`. */
  readonly enumName?: string;
  /** The values of an enum field, by name. */
  readonly enumValues?: Readonly<Record<string, number>>;
}

/** Limits for decoding one message. */
export interface DecodeLimits {
  /**
   * Maximum number of nested messages and repeated bytes elements. Default: 65,536 plus one per four bytes of input.
   */
  readonly messagesMax?: number;
}

/** The codec and description of one message. */
export interface MessageType<T> {
  /** Fully qualified message name, such as `etcdserverpb.PutRequest`. */
  readonly typeName: string;
  /** The fields, sorted by field number. */
  readonly fields: readonly FieldInfo[];
  /** Creates a message with default values, overridden by those in `init` (which are not copied). */
  create(init?: Partial<T>): T;
  /**
   * Encodes a message into a new array. The array may be a view of a shared 16 KiB slab, which it keeps alive, so copy
   * it before retaining it for long. Integer fields must hold integers within their range.
   */
  encode(message: T): Uint8Array;
  /** Returns the encoded size of a message, in bytes. */
  sizeOf(message: T): number;
  /**
   * Encodes a message at `offset` and returns the offset after it. Throws `RangeError` unless `sizeOf(message)` bytes
   * fit.
   */
  encodeInto(message: T, buffer: Uint8Array, offset: number): number;
  /** Decodes all of `bytes` in linear time and space. Bytes fields are views into the input. Throws `DecodeError`. */
  decode(bytes: Uint8Array, limits?: DecodeLimits): T;
}

/** The generated functions a message type is made of. */
export interface MessageCode<T> {
  create(init?: Partial<T>): T;
  size(message: T): number;
  /** Writes the message backward from `end`; returns its start offset. */
  write(message: T, bytes: Uint8Array, end: number): number;
  read(reader: Reader, end: number): T;
}

/** Builds a message type from its generated functions. */
export function defineMessage<T>(typeName: string, fields: readonly FieldInfo[], code: MessageCode<T>): MessageType<T> {
  const { create, size, write, read } = code;
  return {
    typeName,
    fields,
    create,
    sizeOf: size,
    encode(message) {
      const bytes = allocateBytes(size(message));
      write(message, bytes, bytes.length);
      return bytes;
    },
    encodeInto(message, buffer, offset) {
      const end = offset + size(message);
      if (end > buffer.length)
        throw new RangeError(`${typeName} ends at ${end}, behind a buffer of ${buffer.length} bytes`);
      write(message, buffer, end);
      return end;
    },
    decode(bytes, limits) {
      return read(new Reader(bytes, limits?.messagesMax), bytes.length);
    },
  };
}

/** Describes a method of a gRPC service. */
export interface MethodInfo<Request, Response> {
  /** HTTP/2 request path of the method: `/etcdserverpb.KV/Range`. */
  readonly path: string;
  readonly request: MessageType<Request>;
  readonly response: MessageType<Response>;
  readonly kind: "unary" | "serverStream" | "clientStream" | "bidi";
  /** Paths at the JSON gateway, the primary one first; empty if the gateway does not expose the method. */
  readonly gatewayPaths: readonly string[];
}
