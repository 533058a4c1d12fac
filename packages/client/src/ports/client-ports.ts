/**
 * The client's interfaces to its environment: clock, random source and transport. `nodePorts` in `adapters/` implements
 * them for Node.js; tests and embedded servers supply their own.
 */
import type { ByteStream, WireClock } from "@etcd-ts/wire";

/** The parsed address of a member. */
export interface Target {
  /** The endpoint as it was configured or advertised, such as `https://10.0.0.1:2379`. */
  readonly url: string;
  /** A host name or an IP address without brackets; empty for a Unix socket. */
  readonly host: string;
  readonly port: number;
  /** The path of a Unix socket; undefined for TCP. */
  readonly path: string | undefined;
  readonly isSecure: boolean;
}

/** Opens connections to the members of a cluster. */
export interface Transport {
  /** Connects within `timeoutMs`, or rejects. The client takes ownership of the stream. */
  connect(target: Target, timeoutMs: number): Promise<ByteStream>;
  /**
   * Replaces `connect` in a transport with several routes. Resolves with the result of a `handshake` that succeeded,
   * and destroys the stream of an earlier handshake before it starts another.
   */
  reach?<T>(target: Target, timeoutMs: number, handshake: (stream: ByteStream) => Promise<T>): Promise<T>;
}

/** Reports that the cluster's clock has jumped forward, as an embedded server's does in tests. */
export interface ClockJumps {
  /**
   * Calls `listener` after each jump, with the leases that have lost no time, and waits for it. `renewals` returns the
   * leases that the client renews, and whether it is being granted one. Returns a function that removes the listener.
   */
  subscribe(listener: {
    (byMs: number, spared?: ReadonlySet<bigint>): Promise<void>;
    renewals(): { readonly ids: readonly bigint[]; readonly isGranting: boolean };
  }): () => void;
  /** Returns the seconds that a lease has left: -1 if it has expired, and undefined if the cluster has no leader. */
  timeToLive?(id: bigint): number | undefined;
}

/** The clock, transport and random source that a client uses. */
export interface ClientPorts {
  readonly clock: WireClock;
  readonly transport: Transport;
  /** Returns a random number in [0, 1), like `Math.random`. */
  readonly random: () => number;
  /** Returns a UUID from a secure random source, like `crypto.randomUUID`. Without it, writes carry no request IDs. */
  readonly randomId?: () => string;
  /** Returns the time since 1970, like `Date.now`. Only the windows of rate limits use it. */
  readonly dateMs?: () => number;
  readonly clockJumps?: ClockJumps;
}
