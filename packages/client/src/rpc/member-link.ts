/**
 * One HTTP/2 connection to a member, with failure detection. The kernel of a frozen member (a paused VM, a stopped
 * process) still accepts connections and acknowledges data, so only bytes from the member itself show that it runs.
 *
 * When nothing at all arrives after a request, the link sends a health check; any response to it will do. HTTP/2 pings
 * cannot be used: members disconnect clients that ping more often than every 5 s.
 *
 * A link keeps the process alive only during its handshake and while it has calls in flight.
 */
import { services } from "@etcd-ts/proto";
import {
  type ByteStream,
  type ClientCall,
  type ClientStream,
  GrpcClient,
  type GrpcClientOptions,
  type WireClock,
} from "@etcd-ts/wire";
import { LogPosition } from "./log-position.ts";

/** How long the member may send nothing after a request, before the link sends a health check. */
const probeDelayMs = 500;
/** How long the member may send nothing after a health check, before it counts as unresponsive. */
const probeTimeoutMs = 1_000;

/** Options of a MemberLink: the gRPC client's options, and the link's callbacks. */
export interface MemberLinkOptions extends GrpcClientOptions {
  /** Called once, when the member's HTTP/2 settings have arrived. */
  readonly onConnected: () => void;
  /** Called when a health check got no response in time. */
  readonly onUnresponsive: () => void;
}

/** A gRPC client that notices when its member stops responding. */
export class MemberLink extends GrpcClient {
  /** Callbacks that move in-flight calls to another member or, for writes, limit their wait. `failOver` runs them. */
  readonly movable = new Set<() => void>();
  /** Whether the member honours request IDs, and the log position to send with them. */
  readonly position: LogPosition;
  readonly #stream: ByteStream;
  readonly #clock: WireClock;
  readonly #onUnresponsive: () => void;
  #onConnected: (() => void) | undefined;
  /**
   * Time of the first request that was sent after the last data from the member arrived. Undefined if there is no such
   * request.
   */
  #silentSinceMs: number | undefined;
  #timer: { cancel(): void } | undefined;
  #probe: ClientCall | undefined;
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
    this.#onUnresponsive = options.onUnresponsive;
  }

  override unary(...call: Parameters<GrpcClient["unary"]>): ClientCall {
    this.#setBusy(true);
    return super.unary(...call);
  }

  override stream(...call: Parameters<GrpcClient["stream"]>): ClientStream {
    this.#setBusy(true);
    return super.stream(...call);
  }

  /** Whether nothing at all has arrived from the member since a request was sent. */
  get isSilent(): boolean {
    return this.#silentSinceMs !== undefined;
  }

  /** Closes the link once its calls in flight have ended. */
  closeWhenIdle(): void {
    this.#closesWhenIdle = true;
    // Defer the close, because the response of the last call may not be fully processed yet.
    this.#clock.endOfTurn(() => {
      if (this.connection.streams.size === 0) this.close();
    });
  }

  /** Records that a request was sent, which starts the timer for the health check. */
  expectResponse(): void {
    if (this.#silentSinceMs !== undefined || this.connection.isClosed) return;
    this.#silentSinceMs = this.#clock.nowMs();
    if (this.#timer === undefined) this.#after(probeDelayMs, () => this.#check());
  }

  /** Moves the calls in `movable` to another connection, unless the member has responded meanwhile. */
  failOver(): void {
    if (this.#silentSinceMs === undefined) return;
    for (const move of [...this.movable]) move();
    if (this.connection.streams.size === 0) this.close();
  }

  override onTraffic(receivedBytes = 0): void {
    if (receivedBytes > 0) this.#silentSinceMs = undefined;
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
    this.#timer?.cancel();
    super.onClosed(reason);
  }

  #setBusy(isBusy: boolean): void {
    if (this.#isBusy === isBusy) return;
    this.#isBusy = isBusy;
    this.#stream.setRef?.(isBusy);
  }

  #check(): void {
    const sinceMs = this.#silentSinceMs;
    if (sinceMs === undefined) return;
    const leftMs = sinceMs + probeDelayMs - this.#clock.nowMs();
    if (leftMs > 0) return this.#after(leftMs, () => this.#check());

    // At the member's limit of concurrent streams, a health check would only be queued.
    if (!this.connection.canOpen) {
      this.#silentSinceMs = undefined;
      return;
    }

    this.#probe = this.unary(services.Health.Check.path, new Uint8Array(), {}, () => {});
    this.#after(probeTimeoutMs, () => {
      this.#probe?.cancel();
      if (this.#silentSinceMs === sinceMs) this.#onUnresponsive();
      else this.#check();
    });
  }

  /**
   * Calls `run` after a delay, once pending input is read, so that a stall of this process is not mistaken for a silent
   * member.
   */
  #after(delayMs: number, run: () => void): void {
    this.#timer = this.#clock.setTimer(delayMs, () =>
      this.#clock.endOfTurn(() => {
        this.#timer = undefined;
        if (!this.connection.isClosed) run();
      }),
    );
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
