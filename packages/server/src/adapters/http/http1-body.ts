/** Reads a request body into memory, up to a size limit. */
import type { IncomingMessage } from "node:http";
import type { UploadPool, UploadReservation } from "@etcd-ts/wire";

const noBytes = new Uint8Array(0);
/** Maximum number of bytes of a request body that are read without reserving memory in the `UploadPool`. */
export const unreservedBytesMax: number = 64 * 1024;

/**
 * Resolves to the whole body, to `"too large"` if it exceeds `bytesMax` (the rest is not read), or to `undefined` if
 * the client disconnects. A large body is not read until `pool` has room for it.
 */
export function readBody(
  message: IncomingMessage,
  bytesMax: number,
  pool?: UploadPool,
): Promise<Uint8Array | "too large" | undefined> {
  const length = message.headers["content-length"];
  if (length === undefined && message.headers["transfer-encoding"] === undefined) return Promise.resolve(noBytes);
  if (length !== undefined && Number(length) > bytesMax) return Promise.resolve("too large");
  return new Promise((resolve) => {
    const chunks: Buffer[] = [];
    let size = 0;
    let reservation: UploadReservation | undefined;
    const end = (body: Uint8Array | "too large" | undefined) => {
      reservation?.release();
      // Free the chunks now, because the listeners keep this array alive until the response is sent.
      chunks.length = 0;
      resolve(body);
    };
    message.on("data", (chunk: Buffer) => {
      size += chunk.length;
      if (size > bytesMax) {
        message.pause();
        return end("too large");
      }
      chunks.push(chunk);
      if (size <= unreservedBytesMax || reservation !== undefined) return;
      reservation = pool?.reserve(Number(length ?? bytesMax), () => message.resume());
      if (reservation?.isGranted === false) message.pause();
    });
    message.on("end", () => end(chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks)));
    message.on("error", () => end(undefined));
    message.on("close", () => end(undefined));
  });
}
