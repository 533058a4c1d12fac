/**
 * Sends gRPC messages: directly into the output buffer as one DATA frame if flow control allows, and otherwise queued
 * as prefix and message. The receiving side is `message-receiver.ts`.
 */
import {
  burstSizeBytes,
  Flag,
  FrameType,
  frameHeaderSize,
  type Http2Stream,
  putFrameHeader,
  putUint32,
  typeAndFlags,
} from "../http2/index.ts";
import { prefixSize } from "./message-assembly.ts";

const dataFrame = typeAndFlags(FrameType.data, 0);
const lastDataFrame = typeAndFlags(FrameType.data, Flag.endStream);
/**
 * Size of the output buffer above which the buffer is written immediately, without waiting for the end of the event
 * loop turn.
 */
export const flushSizeBytes = 512 * 1024;

/** Returns the size in bytes of the DATA frame that carries a message of `messageSize` bytes. */
export function messageFrameSize(messageSize: number): number {
  return frameHeaderSize + prefixSize + messageSize;
}

/** Writes the frame header and gRPC prefix at `bytes[at…]` and returns the offset for the message. */
export function putMessageHead(
  bytes: Uint8Array,
  at: number,
  id: number,
  messageSize: number,
  isLast: boolean,
): number {
  putFrameHeader(bytes, at, messageSize + prefixSize, isLast ? lastDataFrame : dataFrame, id);
  bytes[at + frameHeaderSize] = 0;
  putUint32(bytes, at + frameHeaderSize + 1, messageSize);
  return at + frameHeaderSize + prefixSize;
}

/** Copies a message into `bytes` at offset `at`. For short messages a loop is faster than `set`. */
export function putMessage(bytes: Uint8Array, at: number, message: Uint8Array): void {
  const size = message.length;
  if (size > 32) bytes.set(message, at);
  else for (let index = 0; index < size; index++) bytes[at + index] = message[index]!;
}

/**
 * Returns whether a message can be sent now as one frame: the flow-control windows allow it and the transport is not
 * blocked.
 */
export function canSendMessage(stream: Http2Stream, messageSize: number): boolean {
  return stream.connection.canSend(stream, messageSize + prefixSize);
}

/** Sends or queues a message; returns false if the stream's queue is above its high-water mark. */
export function sendMessage(stream: Http2Stream, message: Uint8Array): boolean {
  const { connection } = stream;
  if (!canSendMessage(stream, message.length)) {
    queueMessage(stream, message);
    connection.scheduleFlush();
    return stream.queuedBytes <= connection.limits.sendHighWaterSize;
  }
  const at = connection.out.reserve(messageFrameSize(message.length));
  putMessage(connection.out.bytes, putMessageHead(connection.out.bytes, at, stream.id, message.length, false), message);
  spendWindow(stream, message.length);
  connection.hasSent(true);
  if (connection.out.length > flushSizeBytes) connection.writeOut();
  connection.scheduleFlush();
  return true;
}

/**
 * Sends bytes that already have gRPC prefixes, as far as flow control and the transport allow, and queues the rest. Set
 * `areLent` if the caller will reuse the memory: the queued part is then copied.
 */
export function sendBytes(stream: Http2Stream, bytes: Uint8Array, { areLent }: { areLent: boolean }): void {
  const { scheduler } = stream.connection;
  const sent = stream.queue === undefined ? putData(stream, bytes) : 0;
  if (sent < bytes.length) scheduler.enqueue(stream, areLent ? bytes.slice(sent) : bytes.subarray(sent));
  stream.connection.scheduleFlush();
}

/** Appends DATA frames to the output buffer; returns the number of payload bytes written. */
function putData(stream: Http2Stream, bytes: Uint8Array): number {
  const { connection } = stream;
  const { out, scheduler, peerSettings } = connection;
  let at = 0;
  while (at < bytes.length && !connection.isBlocked && !stream.isGone) {
    const size = Math.min(bytes.length - at, stream.sendWindow, scheduler.windowBytes, peerSettings.frameSizeMax);
    if (size <= 0) break;
    const frameAt = out.reserve(frameHeaderSize + size);
    putFrameHeader(out.bytes, frameAt, size, dataFrame, stream.id);
    out.bytes.set(bytes.subarray(at, at + size), frameAt + frameHeaderSize);
    at += size;
    stream.sendWindow -= size;
    scheduler.windowBytes -= size;
    connection.hasSent(true);
    // Do not flush just before a short remainder. If the flush blocked the transport, the remainder would be copied and
    // queued.
    const hasShortRest = at < bytes.length && bytes.length - at < burstSizeBytes;
    if (out.length >= burstSizeBytes && !hasShortRest) connection.writeOut();
  }
  return at;
}

/** Queues a message, which must not change until it is sent. */
export function queueMessage(stream: Http2Stream, message: Uint8Array): void {
  stream.connection.scheduler.enqueue(stream, prefixOf(message.length));
  stream.connection.scheduler.enqueue(stream, message);
}

/** Returns the gRPC prefix of an uncompressed message. */
export function prefixOf(sizeBytes: number): Uint8Array {
  const prefix = new Uint8Array(prefixSize);
  putUint32(prefix, 1, sizeBytes);
  return prefix;
}

/** Debits the stream and connection send windows for a message written to the output buffer. */
export function spendWindow(stream: Http2Stream, messageSize: number): void {
  stream.sendWindow -= messageSize + prefixSize;
  stream.connection.scheduler.windowBytes -= messageSize + prefixSize;
}
