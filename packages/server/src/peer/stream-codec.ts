/**
 * Defines the codec interfaces for the two kinds of streams between members, and implements the codec of the general
 * message stream. A frame of that stream is an 8-byte big-endian length followed by a raftpb.Message. A heartbeat
 * message from ID 0 to ID 0 is a keep-alive for an idle stream, and is not passed to Raft.
 *
 * Source: etcd's rafthttp, as seen on the wire.
 */
import { allocateBytes, raftpb } from "@etcd-ts/proto";
import { isStorageThread, type Message, MessageType, noBytes } from "@etcd-ts/raft";
import { FrameBuffer } from "../lib/frame-buffer.ts";

/** Thrown when a stream is malformed. The stream must then be closed. */
export class StreamFormatError extends Error {
  override readonly name = "StreamFormatError";
}

/** The maximum frame size, the same as etcd's. */
export const frameBytesMax = 512 * 1024 * 1024;

/** Encodes the messages of one stream. */
export interface StreamEncoder {
  /** Adds the encoded message to `into`, in one or more pieces that must not be modified afterwards. */
  encode(message: Message, into: Uint8Array[]): void;
  /** The encoded keep-alive frame of this kind of stream. */
  readonly keepAlive: Uint8Array;
}

/** Decodes the messages of one stream. */
export interface StreamDecoder {
  /**
   * Decodes a chunk, and appends each message that is now complete to `into`, except keep-alives. The
   * messages share no memory with the chunk. Throws StreamFormatError or DecodeError.
   */
  push(chunk: Uint8Array, into: Message[]): void;
}

/** Encodes a message as a length-prefixed frame. */
export function encodeFrame(message: Message): Uint8Array {
  const size = raftpb.Message.sizeOf(message);
  const bytes = allocateBytes(8 + size);
  writeUint64(bytes, 0, size);
  raftpb.Message.encodeInto(message, bytes, 8);
  return bytes;
}

/** Decodes a raftpb.Message from another member. Throws if it has fields that only local messages may have. */
export function decodeMessage(bytes: Uint8Array): Message {
  const message = raftpb.Message.decode(bytes);
  if (message.responses.length > 0) throw new StreamFormatError("a message between members carries local responses");
  // The Raft core trusts durability acknowledgements from its storage, so a peer must not send them.
  if (isStorageThread(message.from))
    throw new StreamFormatError("a message of a member claims to be from a local disk");
  return message;
}

/** Writes a length or index at offset `at`, as a big-endian 64-bit integer. */
export function writeUint64(bytes: Uint8Array, at: number, value: number): void {
  const high = Math.floor(value / 2 ** 32);
  for (let i = 0; i < 4; i++) {
    bytes[at + i] = high >>> (24 - 8 * i);
    bytes[at + 4 + i] = value >>> (24 - 8 * i);
  }
}

/**
 * Consumes a big-endian 64-bit length or index. Returns undefined until all its bytes have arrived, and throws if it
 * exceeds `max`.
 */
export function takeUint64(buffer: FrameBuffer, max: number): number | undefined {
  const value = buffer.uint64();
  if (value !== undefined && value > max)
    throw new StreamFormatError(`number ${value} in a stream, at most ${max} expected`);
  return value;
}

/** Whether a message only keeps the stream alive. */
function isKeepAlive(message: Message): boolean {
  return message.type === MessageType.heartbeat && message.from === 0n && message.to === 0n;
}

const keepAliveMessage: Message = {
  ...raftpb.Message.create({ type: MessageType.heartbeat, context: noBytes }),
  responses: [],
};

/** Encodes the general Raft message stream, which carries messages of every type. */
export class MessageEncoder implements StreamEncoder {
  readonly keepAlive = encodeFrame(keepAliveMessage);

  encode(message: Message, into: Uint8Array[]): void {
    into.push(encodeFrame(message));
  }
}

/** Decodes the general Raft message stream, which carries messages of every type. */
export class MessageDecoder implements StreamDecoder {
  readonly #buffer = new FrameBuffer();
  #size: number | undefined;

  push(chunk: Uint8Array, into: Message[]): void {
    this.#buffer.push(chunk);
    for (;;) {
      this.#size ??= takeUint64(this.#buffer, frameBytesMax);
      if (this.#size === undefined) return;
      const frame = this.#buffer.take(this.#size);
      if (frame === undefined) return;
      this.#size = undefined;
      const message = decodeMessage(frame);
      if (!isKeepAlive(message)) into.push(message);
    }
  }
}
