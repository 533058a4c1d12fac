/** The stream that `node:http` serves in place of a socket, so that the input passes an `Http1Normalizer`. */
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import { Http1Normalizer } from "./http1-normalizer.ts";

/** Reads and writes a socket, with backpressure. Closing either of the two closes the other. */
export class NormalizedSocket extends Duplex {
  readonly socket: Socket;

  /** `first` has the bytes that were already read from the socket. */
  constructor(socket: Socket, { first, headersBytesMax }: { first: Buffer; headersBytesMax: number }) {
    super({ writableHighWaterMark: socket.writableHighWaterMark });
    this.socket = socket;
    const normalizer = new Http1Normalizer(headersBytesMax);
    const onData = (bytes: Buffer) => {
      if (!this.push(normalizer.push(bytes))) socket.pause();
    };
    const onEnd = () => {
      this.push(normalizer.end());
      this.push(null);
    };

    onData(first);
    if (socket.readableEnded) onEnd();
    socket.on("data", onData).on("end", onEnd);
    socket.on("close", () => this.destroy());
    this.on("error", () => {});
  }

  /** Closes the connection after its last write. `node:http` calls this method if a stream has it. */
  destroySoon(): void {
    this.end(() => this.destroy());
  }

  override _read(): void {
    this.socket.resume();
  }

  override _writev(chunks: { readonly chunk: Buffer }[], done: (error?: Error | null) => void): void {
    this.socket.cork();
    for (const [at, { chunk }] of chunks.entries())
      this.socket.write(chunk, at === chunks.length - 1 ? done : undefined);
    this.socket.uncork();
  }

  override _final(done: () => void): void {
    this.socket.end(done);
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.socket.destroy();
    done(error);
  }
}
