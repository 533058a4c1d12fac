/**
 * Divides the process's file descriptors among its listeners, so that leaked connections cannot use up the descriptors
 * needed for the WAL, the store, snapshots, log files, certificates and outgoing connections. Client, peer and metrics
 * listeners each have their own share, so a leak on one kind of listener does not lock out the others.
 */
import type { Socket } from "node:net";
import { system } from "../system/system.ts";

/** File descriptors reserved for files and outgoing connections, as in etcd. */
const descriptorsReserved = 150;

/** The warning logged when a client connection exceeds the limit. */
export const tooManyConnections =
  "rejected a client connection: too many are open; look for a leak, or raise ulimit -n";

/** Maximum number of open connections for each kind of listener. */
export interface ConnectionShares {
  readonly clients: number;
  readonly peers: number;
  readonly metrics: number;
}

/**
 * Divides an open file limit among the kinds of listener. Clients get at least half of the limit, even if that shrinks
 * the reserve.
 */
export function connectionShares(descriptors: number): ConnectionShares {
  const peers = Math.min(Math.max(Math.floor(descriptors / 8), 16), 4096);
  const metrics = Math.min(Math.max(Math.floor(descriptors / 32), 4), 256);
  const clients = Math.max(descriptors - descriptorsReserved - peers - metrics, Math.floor(descriptors / 2));
  return { clients, peers, metrics };
}

/** Decides whether a listener may keep a connection that it has accepted. */
export interface ConnectionGate {
  /** Counts a new connection until it closes. If the connection is over the limit, closes it and returns false. */
  admit(socket: Socket): boolean;
}

/**
 * Number of file descriptors that client connections use in the whole process. It is global because embedded members
 * and proxy listeners share one limit.
 */
let clientDescriptors = 0;

/**
 * Limits the number of client connections. A new connection over the limit is closed immediately. Established
 * connections, which may hold watches, are never evicted.
 */
export class ConnectionLimit implements ConnectionGate {
  #descriptors: number | undefined;
  readonly #descriptorsEach: number;
  #count = 0;

  /**
   * `descriptors` is the open file limit; by default that of this process, which is read on first use, because that
   * starts a shell on macOS. `descriptorsEach` is the number of descriptors per client connection: 2 if each is proxied
   * over a second socket.
   */
  constructor({
    descriptors,
    descriptorsEach = 1,
  }: { readonly descriptors?: number; readonly descriptorsEach?: number } = {}) {
    this.#descriptors = descriptors;
    this.#descriptorsEach = descriptorsEach;
  }

  get #most(): number {
    this.#descriptors ??= system.descriptorLimit();
    return connectionShares(this.#descriptors).clients;
  }

  /** Number of connections that were admitted here and are open now. */
  get count(): number {
    return this.#count;
  }

  /** Number of further connections that the limit admits. */
  get freeCount(): number {
    return Math.floor((this.#most - clientDescriptors) / this.#descriptorsEach);
  }

  admit(socket: Socket): boolean {
    const release = this.reserve();
    if (release === undefined) socket.destroy();
    else socket.once("close", release);
    return release !== undefined;
  }

  /**
   * Reserves a slot for a connection, and returns a function to call once to release it. Returns undefined if the limit
   * is reached.
   */
  reserve(): (() => void) | undefined {
    if (clientDescriptors + this.#descriptorsEach > this.#most) return undefined;
    this.#count++;
    clientDescriptors += this.#descriptorsEach;
    return () => {
      this.#count--;
      clientDescriptors -= this.#descriptorsEach;
    };
  }
}
