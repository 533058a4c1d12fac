/** Reads a request body into memory, up to a size limit. */
import type { IncomingMessage } from "node:http";

const noBytes = new Uint8Array(0);

/**
 * Resolves to the whole body, to `"too large"` if it exceeds `bytesMax` (the rest is not read), or to `undefined` if
 * the client disconnects.
 */
export function readBody(message: IncomingMessage, bytesMax: number): Promise<Uint8Array | "too large" | undefined> {
  const length = message.headers["content-length"];
  if (length === undefined && message.headers["transfer-encoding"] === undefined) return Promise.resolve(noBytes);
  if (length !== undefined && Number(length) > bytesMax) return Promise.resolve("too large");
  return new Promise((resolve) => {
    const chunks: Buffer[] = [];
    let size = 0;
    message.on("data", (chunk: Buffer) => {
      size += chunk.length;
      if (size > bytesMax) {
        message.pause();
        resolve("too large");
      } else chunks.push(chunk);
    });
    message.on("end", () => resolve(chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks)));
    message.on("error", () => resolve(undefined));
    message.on("close", () => resolve(undefined));
  });
}
