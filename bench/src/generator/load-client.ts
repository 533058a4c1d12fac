/**
 * The minimal gRPC client of the load generator: raw request and response bytes, and callbacks instead of promises. One
 * `LoadClient` is one connection, which many logical clients share, as in etcd's benchmark tool.
 */

/** Receives a response or an error. The bytes may be reused after the call returns. */
export type AnswerHandler = (error: string | undefined, response: Uint8Array) => void;

/** A bidirectional stream of encoded messages. */
export interface LoadStream {
  send(message: Uint8Array): void;
  cancel(): void;
}

/** One connection, which many logical clients share. */
export interface LoadClient {
  unary(path: string, request: Uint8Array, done: AnswerHandler): void;
  /**
   * Opens a bidirectional stream. `onMessage` is called for every message, and `onEnd` once, with the reason why the
   * stream ended.
   */
  bidi(
    path: string,
    handlers: { onMessage: (message: Uint8Array) => void; onEnd: (reason: string) => void },
  ): LoadStream;
  close(): void;
}

/**
 * Makes a unary call and resolves to the result of `read`, which must not keep the response's bytes. Rejects if the
 * call fails.
 */
export function callUnary<T>(
  client: LoadClient,
  { path, request, read }: { path: string; request: Uint8Array; read: (response: Uint8Array) => T },
): Promise<T> {
  return new Promise((resolve, reject) => {
    client.unary(path, request, (error, response) => {
      if (error === undefined) resolve(read(response));
      else reject(new Error(`${path} failed: ${error}`));
    });
  });
}
