/**
 * Presents an HTTP/1.1 connection of an I/O thread as a stream on the main thread. The HTTP/1.1 server uses the stream
 * in place of a socket.
 */
import { Duplex } from "node:stream";
import type { PeerInfo } from "@etcd-ts/wire";
import { kept } from "../channel/payloads.ts";
import type { MainChannel, ToMain } from "../protocol.ts";

/**
 * The main thread's counterpart of an `Http1Relay`. As on a socket, a write completes when the kernel has accepted its
 * bytes.
 */
export class RelayedSocket extends Duplex {
  readonly peer: PeerInfo;
  readonly #channel: MainChannel;
  readonly #id: number;
  #onWritten: ((error?: Error) => void) | undefined;
  #isFull = false;
  /** The number of confirmations to send once the HTTP server reads again. */
  #owedCount = 0;

  constructor(channel: MainChannel, { id, peer }: { id: number; peer: PeerInfo }) {
    super({ highWaterMark: 256 * 1024 });
    this.peer = peer;
    this.#channel = channel;
    this.#id = id;
  }

  onRecord(record: ToMain<"http1">): void {
    if (this.destroyed) return;

    switch (record.kind) {
      case "data":
        this.#isFull = !this.push(kept(record.payload));
        return;
      case "end":
        this.push(null);
        return;
      case "written":
        return this.#completeWrite();
      case "confirm":
        this.#owedCount++;
        return this.#confirmIfRoom();
    }
  }

  /** Closes the connection after its last write. `node:http` calls this method if a stream has it. */
  destroySoon(): void {
    this.end(() => this.destroy());
  }

  override _read(): void {
    this.#isFull = false;
    this.#confirmIfRoom();
  }

  override _writev(chunks: { readonly chunk: Buffer }[], done: () => void): void {
    const payload = chunks.length === 1 ? chunks[0]!.chunk : Buffer.concat(chunks.map(({ chunk }) => chunk));
    if (payload.length === 0) return done();

    this.#onWritten = done;
    this.#channel.send({ scope: "http1", kind: "data", id: this.#id, payload });
  }

  override _final(done: () => void): void {
    this.#channel.send({ scope: "http1", kind: "end", id: this.#id });
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#channel.send({ scope: "http1", kind: "close", id: this.#id });
    this.#completeWrite(new Error("the connection was closed"));
    done(error);
  }

  #confirmIfRoom(): void {
    if (this.#isFull) return;

    for (; this.#owedCount > 0; this.#owedCount--) {
      this.#channel.send({ scope: "http1", kind: "confirmed", id: this.#id });
    }
  }

  #completeWrite(error?: Error): void {
    const done = this.#onWritten;
    this.#onWritten = undefined;
    done?.(error);
  }
}
