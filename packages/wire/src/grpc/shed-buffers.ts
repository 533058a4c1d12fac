/** Bounds the memory that the streams of all connections hold: unsent responses and incomplete large requests. */
import { ErrorCode, type Http2Connection, type Http2Stream } from "../http2/index.ts";

/**
 * Fraction of the memory limit to which `shedBuffers` reduces memory use, so that the next few messages do not trigger
 * it again.
 */
const targetShare = 0.75;

/**
 * If the streams buffer more than `bytesMax`, resets some of them and returns how many. It starts with the largest
 * streams of the connection that buffers the most. With `sparesUploads`, incomplete requests do not count.
 *
 * The error code is ENHANCE_YOUR_CALM, which gRPC clients report as RESOURCE_EXHAUSTED. A status in trailers cannot be
 * used, because it would have to wait behind the unsent bytes.
 */
export function shedBuffers(
  connections: readonly Http2Connection[],
  bytesMax: number,
  { sparesUploads = false } = {},
): number {
  const heldBytes = (connection: Http2Connection, stream: Http2Stream) =>
    heldBytesOf(connection, stream, sparesUploads);
  const holders = connections.map((connection) => {
    const streams = connection.streams.all().filter((stream) => heldBytes(connection, stream) > 0);
    return { connection, streams, bytes: streams.reduce((sum, stream) => sum + heldBytes(connection, stream), 0) };
  });
  let totalBytes = holders.reduce((sum, { bytes }) => sum + bytes, 0);
  if (totalBytes <= bytesMax) return 0;
  let count = 0;
  for (const { connection, streams } of holders.sort((left, right) => right.bytes - left.bytes)) {
    for (const stream of streams.sort((left, right) => heldBytes(connection, right) - heldBytes(connection, left))) {
      if (totalBytes <= targetShare * bytesMax) return count;
      totalBytes -= heldBytes(connection, stream);
      connection.reset(stream, ErrorCode.enhanceYourCalm);
      count++;
    }
  }
  return count;
}

/** Returns the number of bytes that a stream buffers in unsent responses and in requests. */
export function heldBytesOf(connection: Http2Connection, stream: Http2Stream, sparesUploads: boolean): number {
  const unsentBytes = stream.queue === undefined ? 0 : stream.queuedBytes;
  return unsentBytes + stream.heldBytes + (sparesUploads ? 0 : connection.inbound.uploads.incompleteBytes(stream));
}
