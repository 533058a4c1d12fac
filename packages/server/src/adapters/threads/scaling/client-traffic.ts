/**
 * Measures the gRPC traffic of clients, in total and by connection, and moves clients between threads.
 *
 * A socket that has been read from cannot change threads. To move a client, the member therefore sends GOAWAY. The
 * client opens a new connection for its next calls, and the new connection goes to an active thread. The old connection
 * has no deadline: its calls, watches and lease streams continue until the client ends them. A client is moved only if
 * it is known to reconnect without failing a call.
 */
import type { HandledCall, PeerInfo, WireObserver } from "@etcd-ts/wire";
import type { Clock } from "../../../ports/index.ts";

/**
 * Fixed weight of a call, in bytes, which is added to the call's size. Handling a call costs about as much as
 * encrypting and sending this many bytes.
 */
const callBytes = 16 * 1024;
/**
 * Minimum time for which a connection's certificates must remain valid for its client to be moved. The margin allows
 * for a client whose clock is ahead.
 */
const expiryMarginMs = 10 * 60_000;
/**
 * Minimum minor version of grpc-go 1.x for a client to be moved. This is the version that etcd 3.4's client uses, and
 * it retries calls that race with a GOAWAY.
 */
const grpcGoMinorMin = 23;

/** An HTTP/2 connection over TCP. */
export interface ClientConnection {
  readonly peer: PeerInfo;
  /** The I/O thread that serves the connection, or undefined if the main thread does. */
  readonly thread: object | undefined;
  /** The earliest expiry of the connection's certificates, as wall-clock time. Undefined without TLS. */
  readonly expiresMs: number | undefined;
  /**
   * The TLS settings of the connection's listener. `current` returns an object that is replaced when the certificate
   * files change.
   */
  readonly tls: { current(): object } | undefined;
  goAway(): void;
}

/** The traffic since the last `takeSample`. */
export interface TrafficSample {
  readonly messageCount: number;
  readonly sizeBytes: number;
  /**
   * The connections that completed unary calls, busiest first. Streams are not counted, because they stay on the old
   * connection when a client is moved.
   */
  readonly busiest: readonly ClientConnection[];
}

/** A connection whose client has not been asked to move. */
interface Tracked {
  readonly connection: ClientConnection;
  readonly tlsAtOpening: object | undefined;
  /** The client's `user-agent` metadata. Undefined until the first call on the connection has ended. */
  userAgent: string | undefined;
}

/** Measures the client traffic of one server, and tracks which connections can be moved to another thread. */
export class ClientTraffic {
  readonly #clock: Pick<Clock, "wallMs">;
  readonly #tracked = new Map<PeerInfo, Tracked>();
  #weights = new Map<Tracked, number>();
  #messageCount = 0;
  #sizeBytes = 0;

  constructor(clock: Pick<Clock, "wallMs">) {
    this.#clock = clock;
  }

  /** Returns an observer that counts the traffic, and forwards all events to `next`. */
  around(next: WireObserver): WireObserver {
    return {
      onCallStarted: (path, metadata) => next.onCallStarted(path, metadata),
      onMessageReceived: (path, call, message) => next.onMessageReceived(path, call, message),
      onCallHandled: (path, code, call) => {
        this.#countCall(call);
        next.onCallHandled(path, code, call);
      },
      onMessageSent: (path) => {
        this.#messageCount++;
        next.onMessageSent(path);
      },
      onTraffic: (receivedBytes, sentBytes) => {
        this.#sizeBytes += receivedBytes + sentBytes;
        next.onTraffic(receivedBytes, sentBytes);
      },
    };
  }

  add(connection: ClientConnection): void {
    this.#tracked.set(connection.peer, { connection, tlsAtOpening: connection.tls?.current(), userAgent: undefined });
  }

  remove(peer: PeerInfo): void {
    this.#tracked.delete(peer);
  }

  /** Returns the connections of a thread that have not been moved, whether busy or idle. */
  connectionsOf(thread: object): ClientConnection[] {
    return Array.from(this.#tracked.values(), ({ connection }) => connection).filter((one) => one.thread === thread);
  }

  /** Returns the traffic since the last call, and resets the counts. */
  takeSample(): TrafficSample {
    const byWeight = [...this.#weights].sort(([, left], [, right]) => right - left);
    const busiest = byWeight.map(([{ connection }]) => connection);
    const sample = { messageCount: this.#messageCount, sizeBytes: this.#sizeBytes, busiest };

    this.#weights = new Map();
    this.#messageCount = 0;
    this.#sizeBytes = 0;
    return sample;
  }

  /**
   * Returns whether a connection is open, has not been moved, and has a client that can reconnect without failing a
   * call.
   */
  canMove({ peer, expiresMs, tls }: ClientConnection): boolean {
    const tracked = this.#tracked.get(peer);
    if (tracked === undefined || !followsGoAway(tracked.userAgent ?? "")) return false;
    if (expiresMs === undefined) return true;

    // After a change of the certificate, the CAs or the revocation list, either side might reject a new handshake.
    return tls?.current() === tracked.tlsAtOpening && this.#clock.wallMs() + expiryMarginMs < expiresMs;
  }

  /**
   * Sends GOAWAY, so that the client makes its next calls on a new connection. Call this only if `canMove` returns
   * true.
   */
  move(connection: ClientConnection): void {
    this.remove(connection.peer);
    connection.goAway();
  }

  #countCall({ peer, metadata, message, answerBytes }: HandledCall): void {
    const tracked = this.#tracked.get(peer);
    if (tracked === undefined) return;

    tracked.userAgent ??= metadata.get("user-agent") ?? "";
    if (message === undefined) return;

    const weight = callBytes + message.length + answerBytes;
    this.#weights.set(tracked, (this.#weights.get(tracked) ?? 0) + weight);
  }
}

/** Returns whether a client's library is known to reconnect after GOAWAY without failing a call. */
function followsGoAway(userAgent: string): boolean {
  const minor = /(?:^| )grpc-go\/1\.(\d+)\./.exec(userAgent)?.[1];
  return Number(minor) >= grpcGoMinorMin;
}
