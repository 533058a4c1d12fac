/** An HTTP/1.1 connection of an I/O thread, as a stream on the main thread. The HTTP/1.1 server takes it in place of a socket. */
import { Duplex } from "node:stream";
import type { PeerInfo } from "@etcd-ts/wire";
import { type Channel, kept } from "../channel/channel.ts";
import type { ThreadRecord } from "../channel/ring.ts";
import { connectionKinds } from "../protocol.ts";

/** As on a socket, a write is complete when the kernel has it. */
export class RelayedSocket extends Duplex {
  readonly peer: PeerInfo;
  readonly #channel: Channel;
  readonly #id: number;
  #onWritten: ((error?: Error) => void) | undefined;
  #isFull = false;
  /** Confirmations that the I/O thread gets once the server reads on. */
  #owed = 0;

  constructor(channel: Channel, id: number, peer: PeerInfo) {
    super({ highWaterMark: 256 * 1024 });
    this.peer = peer;
    this.#channel = channel;
    this.#id = id;
  }

  /** Handles a record of this connection. */
  onRecord({ kind, payload }: ThreadRecord): void {
    if (this.destroyed) return;
    if (kind === connectionKinds.data) this.#isFull = !this.push(kept(payload));
    else if (kind === connectionKinds.end) this.push(null);
    else if (kind === connectionKinds.confirmed) this.#completeWrite();
    else if (this.#isFull) this.#owed++;
    else this.#channel.send(connectionKinds.confirmed, this.#id);
  }

  /** Closes the connection after its last write. `node:http` calls this where a stream has it. */
  destroySoon(): void {
    this.end(() => this.destroy());
  }

  override _read(): void {
    this.#isFull = false;
    for (; this.#owed > 0; this.#owed--) this.#channel.send(connectionKinds.confirmed, this.#id);
  }

  override _writev(chunks: { readonly chunk: Buffer }[], done: () => void): void {
    const bytes = chunks.length === 1 ? chunks[0]!.chunk : Buffer.concat(chunks.map(({ chunk }) => chunk));
    if (bytes.length === 0) return done();
    this.#onWritten = done;
    this.#channel.send(connectionKinds.data, this.#id, bytes);
  }

  override _final(done: () => void): void {
    this.#channel.send(connectionKinds.end, this.#id);
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#channel.send(connectionKinds.close, this.#id);
    this.#completeWrite(new Error("the connection was closed"));
    done(error);
  }

  #completeWrite(error?: Error): void {
    const done = this.#onWritten;
    this.#onWritten = undefined;
    done?.(error);
  }
}
