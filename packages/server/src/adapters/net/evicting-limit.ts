/**
 * A connection limit under which a new connection evicts an old one. Leaked connections are the oldest, so they cannot
 * lock out new clients. Suitable for listeners whose clients can reconnect without loss, such as peers and monitoring.
 */
import type { Socket } from "node:net";
import type { Clock, Logger } from "../../ports/index.ts";
import { RejectionLog } from "../tls/rejection-log.ts";
import type { ConnectionGate } from "./connection-limit.ts";

/** `idle`: waiting for a request. `active`: serving a request. `pinned`: a Raft stream or snapshot, never evicted. */
export type ConnectionUse = "idle" | "active" | "pinned";

/** The connection limit, the listener kind to name in the log, and dependencies. */
export interface EvictingLimitOptions {
  readonly connectionsMax: number;
  readonly side: "peer" | "metrics";
  readonly clock: Clock;
  readonly log: Logger;
}

/** Limits the total connections of the listeners that share this object, by evicting the oldest. */
export class EvictingLimit implements ConnectionGate {
  readonly #options: EvictingLimitOptions;
  readonly #evictions: RejectionLog;
  /** Sockets by state, each set ordered by when its sockets entered that state. */
  readonly #sockets: Readonly<Record<ConnectionUse, Set<Socket>>> = {
    idle: new Set(),
    active: new Set(),
    pinned: new Set(),
  };

  constructor(options: EvictingLimitOptions) {
    this.#options = options;
    this.#evictions = new RejectionLog(options);
  }

  /** Admits a new connection as idle, evicting another if needed. Rejects it only if all others are pinned. */
  admit(socket: Socket): boolean {
    const { idle, active, pinned } = this.#sockets;
    if (idle.size + active.size + pinned.size >= this.#options.connectionsMax) {
      // Evict the oldest idle connection. If there are far fewer idle than active connections, evict an active one
      // instead, because the few idle ones are probably new rather than leaked.
      const [evicted = socket] = idle.size * 4 >= active.size ? idle : active;
      this.#evict(evicted);
      if (evicted === socket) return false;
    }

    idle.add(socket);
    socket.once("close", () => this.#forget(socket));
    return true;
  }

  /** Records the current state of an admitted connection. Does nothing if it is closed. */
  mark(socket: Socket, use: ConnectionUse): void {
    if (this.#forget(socket)) this.#sockets[use].add(socket);
  }

  #forget(socket: Socket): boolean {
    const { idle, active, pinned } = this.#sockets;
    return idle.delete(socket) || active.delete(socket) || pinned.delete(socket);
  }

  #evict(socket: Socket): void {
    const { side, connectionsMax } = this.#options;
    const source = socket.remoteAddress ?? "";
    const message = `closed a connection on ${side} endpoint: too many are open; look for a leak, or raise ulimit -n`;
    this.#evictions.warn(message, { source, reason: side }, { "remote-addr": source, limit: connectionsMax });
    this.#forget(socket);
    socket.destroy();
  }
}
