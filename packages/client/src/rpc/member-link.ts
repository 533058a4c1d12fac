/**
 * One HTTP/2 connection to a member, with its failure detection and its log position.
 *
 * A link keeps the process alive only during its handshake and while it has calls in flight.
 */
import {
  type ByteStream,
  type ClientCall,
  type ClientStream,
  GrpcClient,
  type GrpcClientOptions,
  type WireClock,
} from "@etcd-ts/wire";
import { LinkMonitor, type MonitorPool } from "./link-monitor.ts";
import { LogPosition } from "./log-position.ts";

/** Options of a MemberLink: the gRPC client's options, and the link's callbacks. */
export interface MemberLinkOptions extends GrpcClientOptions {
  /** Called once, when the member's HTTP/2 settings have arrived. */
  readonly onConnected: () => void;
  readonly pool: MonitorPool;
}

/** A gRPC client that notices when its member stops responding. */
export class MemberLink extends GrpcClient {
  readonly monitor: LinkMonitor;
  /** Whether the member honours request IDs, and the log position to send with them. */
  readonly position: LogPosition;
  readonly #stream: ByteStream;
  readonly #clock: WireClock;
  #onConnected: (() => void) | undefined;
  #isBusy = true;
  #closesWhenIdle = false;

  constructor(stream: ByteStream, options: MemberLinkOptions) {
    // If the stream has no `setRef`, it cannot keep the process alive until a deadline, so the timers must stay
    // referenced to do that.
    const clock = stream.setRef === undefined ? options.clock : withoutRef(options.clock);
    super(stream, { ...options, clock });
    this.position = new LogPosition(this, clock);
    this.#stream = stream;
    this.#clock = clock;
    this.#onConnected = options.onConnected;
    this.monitor = new LinkMonitor(this, clock, options.pool);
  }

  override unary(...call: Parameters<GrpcClient["unary"]>): ClientCall {
    this.#setBusy(true);
    return super.unary(...call);
  }

  override stream(...call: Parameters<GrpcClient["stream"]>): ClientStream {
    this.#setBusy(true);
    return super.stream(...call);
  }

  /** Closes the link once its calls in flight have ended. */
  closeWhenIdle(): void {
    this.#closesWhenIdle = true;
    // Defer the close, because the response of the last call may not be fully processed yet.
    this.#clock.endOfTurn(() => {
      if (this.connection.streams.size === 0) this.close();
    });
  }

  override onTraffic(receivedBytes = 0): void {
    if (receivedBytes > 0) this.monitor.receivedBytes += receivedBytes;
  }

  override onCapacity(): void {
    super.onCapacity();
    if (this.connection.streams.size === 0) {
      this.#setBusy(false);
      if (this.#closesWhenIdle) this.closeWhenIdle();
    }
    if (!this.isUsable) return;
    this.#onConnected?.();
    this.#onConnected = undefined;
  }

  override onClosed(reason: string): void {
    this.monitor.stop();
    super.onClosed(reason);
  }

  #setBusy(isBusy: boolean): void {
    if (this.#isBusy === isBusy) return;
    this.#isBusy = isBusy;
    this.#stream.setRef?.(isBusy);
  }
}

/** Returns a clock whose timers do not keep the process alive. */
function withoutRef(clock: WireClock): WireClock {
  return {
    nowMs: () => clock.nowMs(),
    endOfTurn: (run) => clock.endOfTurn(run),
    afterTurn: (run) => clock.afterTurn(run),
    setTimer: (delayMs, run) => {
      const timer = clock.setTimer(delayMs, run);
      timer.unref?.();
      return timer;
    },
  };
}
