/** On an I/O thread: the transport of an HTTP/2 connection, with flow control toward the main thread. */
import type { ByteListener, ByteStream, Metadata, PeerInfo } from "@etcd-ts/wire";
import { SendWindow } from "../channel/send-window.ts";
import type { ThreadChannel, ToMain } from "../protocol.ts";

/**
 * Maximum number of bytes from one connection that may wait for the main thread before reading pauses. This keeps one
 * connection from delaying the others.
 */
const windowBytes = 512 * 1024;
/** Number of bytes that each forwarded record counts toward `windowBytes`, in addition to its size. */
const requestBytes = 1024;

/**
 * An HTTP/2 connection on an I/O thread. It stops reading from the socket while the main thread lags behind in handling
 * its records.
 */
export class ForwardingConnection implements ByteStream {
  readonly id: number;
  readonly peer: PeerInfo;
  readonly #channel: ThreadChannel;
  readonly #stream: ByteStream;
  readonly #window: SendWindow<ToMain>;
  readonly #onClosed: () => void;
  /** The call metadata that was last sent to the main thread for this connection. */
  #metadata: Metadata | undefined;
  /**
   * Whether the gRPC server has paused reading. Independently of this flag, reading also stops while `#isWindowFull` is
   * set.
   */
  #isPaused = false;
  #isWindowFull = false;

  constructor(channel: ThreadChannel, { id, stream, onClosed }: { id: number; stream: ByteStream; onClosed(): void }) {
    this.id = id;
    this.peer = stream.peer;
    this.#channel = channel;
    this.#stream = stream;
    this.#onClosed = onClosed;
    this.#window = new SendWindow<ToMain>(channel, {
      confirm: { scope: "http2", kind: "confirm", id },
      sizeBytes: windowBytes,
    });
  }

  get bufferedBytes(): number {
    return this.#stream.bufferedBytes ?? 1;
  }

  /** Sends a record of the client's input to the main thread, and pauses the connection if the send window is full. */
  forward(record: ToMain): void {
    const sizeBytes = this.#channel.send(record);
    if (this.#window.spend(requestBytes + sizeBytes)) return;

    this.#isWindowFull = true;
    this.#stream.pause();
  }

  /** Sends the metadata of the next call, unless the previous call had the same. */
  forwardMetadata(metadata: Metadata): void {
    const known = this.#metadata;
    this.#metadata = metadata;
    if (known === metadata || (known !== undefined && isSameMetadata(known, metadata))) return;

    this.forward({ scope: "http2", kind: "metadata", id: this.id, entries: [...metadata.entries()] });
  }

  onConfirmed(): void {
    if (!this.#window.onConfirmed() || !this.#isWindowFull) return;

    this.#isWindowFull = false;
    if (!this.#isPaused) this.#stream.resume();
  }

  write(bytes: Uint8Array): boolean {
    return this.#stream.write(bytes);
  }

  end(): void {
    this.#stream.end();
  }

  destroy(): void {
    this.#stream.destroy();
  }

  pause(): void {
    this.#isPaused = true;
    this.#stream.pause();
  }

  resume(): void {
    this.#isPaused = false;
    if (!this.#isWindowFull) this.#stream.resume();
  }

  attach(listener: ByteListener): void {
    this.#stream.attach({
      borrowsChunks: listener.borrowsChunks,
      onBytes: (chunk) => listener.onBytes(chunk),
      onDrain: () => listener.onDrain(),
      onEnd: () => listener.onEnd(),
      onClose: (error) => {
        listener.onClose(error);
        this.#onClosed();
      },
    });
  }
}

function isSameMetadata(left: Metadata, right: Metadata): boolean {
  if (left.size !== right.size) return false;

  const others = right.entries();
  for (const [name, value] of left.entries()) {
    const [otherName, otherValue] = others.next().value!;
    if (name !== otherName || value !== otherValue) return false;
  }
  return true;
}
