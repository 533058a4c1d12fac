/** A gRPC server and a raw-frame client, connected in memory with a manual clock. */
import { GrpcServer, type StreamCall, type UnaryCall } from "../grpc/index.ts";
import type { HttpService } from "../http/index.ts";
import { defaultLimits, type WireLimits } from "../http2/index.ts";
import { advance, settle } from "./link.ts";
import { ManualClock } from "./manual-clock.ts";
import { MemoryStream } from "./memory-stream.ts";
import { RawPeer } from "./raw-peer.ts";

/** A test server that echoes `/t.T/Echo`, and collects the calls of `/t.T/Wait` and `/t.T/Open` without responding. */
export class RawLink {
  readonly clock = new ManualClock();
  readonly server: GrpcServer;
  readonly limits: WireLimits;
  readonly peer: RawPeer;
  readonly peerEnd: MemoryStream;
  readonly serverEnd: MemoryStream;
  readonly waiting: UnaryCall[] = [];
  readonly open: StreamCall[] = [];
  /** The number of calls of `/t.T/Echo` that reached the handler. */
  echoCount = 0;

  constructor(limits: Partial<WireLimits> = {}, http?: HttpService) {
    this.limits = { ...defaultLimits, ...limits };
    this.server = new GrpcServer({ clock: this.clock, limits });
    this.server.unary("/t.T/Echo", (call) => {
      this.echoCount++;
      call.reply(call.message);
    });
    this.server.unary("/t.T/Wait", (call) => this.waiting.push(call));
    this.server.stream("/t.T/Open", (call) => this.open.push(call));
    [this.peerEnd, this.serverEnd] = MemoryStream.pair();
    this.server.accept(this.serverEnd, http);
    this.peer = new RawPeer(this.peerEnd);
  }

  /** Returns a link that has completed the HTTP/2 handshake. */
  static greeted(
    limits: Partial<WireLimits> = {},
    settings: readonly (readonly [number, number])[] = [],
    http?: HttpService,
  ): RawLink {
    const link = new RawLink(limits, http);
    link.peer.greet(settings);
    link.settle();
    return link;
  }

  /** Delivers bytes until both ends are idle. */
  settle(): void {
    settle(this.clock, this.peerEnd);
  }

  /** Delivers pending bytes, then advances the clock, running timers and delivering bytes. */
  advance(durationMs: number): void {
    this.settle();
    advance(this.clock, durationMs, () => this.settle());
  }
}
