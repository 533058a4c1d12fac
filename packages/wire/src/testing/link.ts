/**
 * A test server with one in-memory connection and a manual clock. Bytes are delivered only in `settle`, which runs
 * until both ends and the clock are idle.
 */
import { GrpcClient, type GrpcClientOptions, GrpcServer, type GrpcServerOptions } from "../grpc/index.ts";
import type { ByteStream } from "../http2/index.ts";
import { assert } from "../lib/index.ts";
import { ManualClock } from "./manual-clock.ts";
import { MemoryStream } from "./memory-stream.ts";

const stepCountMax = 100_000;

/** Splits a written chunk into the pieces in which it is delivered. */
export type Cut = (bytes: Uint8Array) => Uint8Array[];

/** Delivers bytes in both directions until both ends are idle. */
export function settle(clock: ManualClock, end: MemoryStream, cut?: Cut): void {
  const other = end.other;
  assert(other !== undefined, "the stream is not connected");
  for (let step = 0; step < stepCountMax; step++) {
    const hadWork = clock.settle();
    const hasMoved = [end.deliver(cut), other.deliver(cut)].includes(true);
    if (!hadWork && !hasMoved) return;
  }
  assert(false, "the two ends never come to rest");
}

/** Advances the clock in small steps, delivering bytes after each. */
export function advance(clock: ManualClock, durationMs: number, settleAll: () => void): void {
  const stepMs = Math.max(1, durationMs / 100);
  for (let passedMs = 0; passedMs < durationMs; passedMs += stepMs) {
    clock.advance(Math.min(stepMs, durationMs - passedMs));
    settleAll();
  }
}

/** A gRPC server and a client, connected in memory. */
export class Link {
  readonly clock = new ManualClock();
  readonly server: GrpcServer;
  readonly clientEnd: MemoryStream;
  readonly serverEnd: MemoryStream;
  readonly client: GrpcClient;
  readonly #cut: Cut | undefined;

  constructor(
    options: { server?: Partial<GrpcServerOptions>; client?: Partial<GrpcClientOptions>; cut?: Cut } = {},
    setUp: (server: GrpcServer) => void = () => {},
  ) {
    this.#cut = options.cut;
    this.server = new GrpcServer({ clock: this.clock, ...options.server });
    setUp(this.server);
    [this.clientEnd, this.serverEnd] = MemoryStream.pair();
    this.server.accept(this.serverEnd as ByteStream);
    this.client = new GrpcClient(this.clientEnd as ByteStream, {
      clock: this.clock,
      authority: "test",
      ...options.client,
    });
    this.settle();
  }

  /** Delivers bytes until both ends are idle. */
  settle(): void {
    settle(this.clock, this.clientEnd, this.#cut);
  }

  /** Advances the clock, running timers and delivering bytes. */
  advance(durationMs: number): void {
    advance(this.clock, durationMs, () => this.settle());
  }
}
