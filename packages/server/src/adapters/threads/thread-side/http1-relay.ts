/**
 * On an I/O thread: relays the decrypted bytes of an HTTP/1.1 connection. `main-side/relayed-socket.ts` is the other
 * side.
 */
import type { Socket } from "node:net";
import type { ByteStream } from "@etcd-ts/wire";
import { kept } from "../channel/payloads.ts";
import { SendWindow } from "../channel/send-window.ts";
import type { ThreadChannel, ToMain, ToThread } from "../protocol.ts";

/** Maximum number of received bytes that may wait for the main thread's HTTP server before the socket is paused. */
const windowBytes = 128 * 1024;

/** The connection that an `Http1Relay` relays. `stream` reads from `socket`. */
export interface RelayedConnection {
  readonly id: number;
  readonly socket: Socket;
  readonly stream: ByteStream;
}

/** Passes bytes between one socket and the main thread, with backpressure in both directions. */
export class Http1Relay {
  readonly #channel: ThreadChannel;
  readonly #connection: RelayedConnection;
  readonly #window: SendWindow<ToMain>;

  constructor(channel: ThreadChannel, connection: RelayedConnection) {
    this.#channel = channel;
    this.#connection = connection;
    this.#window = new SendWindow<ToMain>(channel, {
      confirm: { scope: "http1", kind: "confirm", id: connection.id },
      sizeBytes: windowBytes,
    });
  }

  /** Starts reading, and calls `onClosed` when the socket has closed. */
  start(onClosed: () => void): void {
    const { id, socket, stream } = this.#connection;
    // When the client half-closes, keep the socket open: the main thread decides when to close it.
    socket.allowHalfOpen = true;

    stream.attach({
      onBytes: (payload) => {
        this.#channel.send({ scope: "http1", kind: "data", id, payload });
        if (!this.#window.spend(payload.length)) stream.pause();
      },
      onDrain: () => {},
      onEnd: () => this.#channel.send({ scope: "http1", kind: "end", id }),
      onClose: onClosed,
    });
  }

  onRecord(record: ToThread<"http1">): void {
    const { id, socket, stream } = this.#connection;
    switch (record.kind) {
      case "data":
        socket.write(kept(record.payload), () => this.#channel.send({ scope: "http1", kind: "written", id }));
        return;
      case "end":
        return stream.end();
      case "close":
        return stream.destroy();
      case "confirmed":
        if (this.#window.onConfirmed()) stream.resume();
        return;
    }
  }
}
