/**
 * A connection that behaves like grpc-go, so that a load costs the server as much as real clients do. Each request is a
 * separate write, and a response is followed by a window update and a ping, unless a ping is in flight. Our own client
 * batches the requests that one chunk of responses triggers, which gives unrealistically large batches.
 */
import type { ByteListener, ByteStream, WireClock } from "@etcd-ts/wire";
import { NodeClock } from "@etcd-ts/wire/node";
import type { LoadClient } from "./load-client.ts";

const clock = new NodeClock();

/**
 * A clock that runs end-of-turn callbacks with `process.nextTick`, so that encoded data is flushed as soon as the
 * current task ends.
 */
export const hastyClock: WireClock = {
  nowMs: () => clock.nowMs(),
  setTimer: (delayMs, run) => clock.setTimer(delayMs, run),
  endOfTurn: (run) => process.nextTick(run),
  afterTurn: (run) => process.nextTick(run),
};

/**
 * Wraps a client so that it starts each unary call in a separate event loop task, like Go clients that each run in
 * their own goroutine.
 */
export function oneByOne(client: LoadClient): LoadClient {
  return { ...client, unary: (path, request, done) => void setImmediate(() => client.unary(path, request, done)) };
}

const frameHeaderBytes = 9;
const types = { data: 0, ping: 6, windowUpdate: 8 } as const;
const ackFlag = 1;
/** The payload of grpc-go's bandwidth estimation ping. */
const pingPayload = [2, 4, 16, 16, 9, 14, 7, 7];

/** Adds the frames that grpc-go sends to estimate a connection's bandwidth-delay product. */
export class PingingStream implements ByteStream {
  readonly #stream: ByteStream;
  readonly #scan = new FrameScan();
  #isPinging = false;

  constructor(stream: ByteStream) {
    this.#stream = stream;
  }

  get peer(): ByteStream["peer"] {
    return this.#stream.peer;
  }

  get bufferedBytes(): number {
    return this.#stream.bufferedBytes ?? 0;
  }

  write(bytes: Uint8Array): boolean {
    return this.#stream.write(bytes);
  }

  end(): void {
    this.#stream.end();
  }

  destroy(reason?: Error): void {
    this.#stream.destroy(reason);
  }

  pause(): void {
    this.#stream.pause();
  }

  resume(): void {
    this.#stream.resume();
  }

  attach(listener: ByteListener): void {
    this.#stream.attach({
      onBytes: (chunk) => {
        const { dataBytes, hasPong } = this.#scan.push(chunk);
        if (hasPong) this.#isPinging = false;
        if (dataBytes > 0 && !this.#isPinging) {
          this.#isPinging = true;
          this.#stream.write(windowUpdateAndPing(dataBytes));
        }
        listener.onBytes(chunk);
      },
      onDrain: () => listener.onDrain(),
      onEnd: () => listener.onEnd(),
      onClose: (error) => listener.onClose(error),
    });
  }
}

/** Finds the HTTP/2 DATA frames and ping acknowledgements in a stream of chunks. */
export class FrameScan {
  #header = new Uint8Array(frameHeaderBytes);
  #headerBytes = 0;
  #payloadLeft = 0;

  /**
   * Scans the frames that start in the chunk. Returns their total data size, and whether one is a ping acknowledgement.
   */
  push(chunk: Uint8Array): { dataBytes: number; hasPong: boolean } {
    let dataBytes = 0;
    let hasPong = false;
    for (let at = 0; at < chunk.length; ) {
      if (this.#payloadLeft > 0) {
        const skipped = Math.min(this.#payloadLeft, chunk.length - at);
        this.#payloadLeft -= skipped;
        at += skipped;
        continue;
      }
      this.#header[this.#headerBytes++] = chunk[at++]!;
      if (this.#headerBytes < frameHeaderBytes) continue;
      const [high = 0, middle = 0, low = 0, type, flags = 0] = this.#header;
      this.#headerBytes = 0;
      this.#payloadLeft = high * 65_536 + middle * 256 + low;
      if (type === types.data) dataBytes += this.#payloadLeft;
      hasPong ||= type === types.ping && (flags & ackFlag) !== 0;
    }
    return { dataBytes, hasPong };
  }
}

function windowUpdateAndPing(dataBytes: number): Uint8Array {
  const bytes = new Uint8Array(2 * frameHeaderBytes + 4 + pingPayload.length);
  bytes.set([0, 0, 4, types.windowUpdate]);
  new DataView(bytes.buffer).setUint32(frameHeaderBytes, dataBytes);
  bytes.set([0, 0, pingPayload.length, types.ping, 0, 0, 0, 0, 0, ...pingPayload], frameHeaderBytes + 4);
  return bytes;
}
