/**
 * A TCP proxy in front of a cluster, for clients that know only one address. Connections are distributed over the
 * endpoints by `EndpointPool`. An unreachable endpoint is deactivated until it accepts connections again.
 */

import { connect, createServer, type Server, type Socket } from "node:net";
import { addressOf, withReason } from "@etcd-ts/wire/node";
import type { ClientEndpoint, EndpointPool } from "../../features/discovery/index.ts";
import { shortageOf } from "../../lib/shortage.ts";
import type { Clock, Logger, Timer } from "../../ports/index.ts";
import { RejectionLog } from "../tls/rejection-log.ts";
import { boundAddress, type ListenAddress, listenOn } from "./bound-address.ts";
import { ConnectionLimit, tooManyConnections } from "./connection-limit.ts";
import { enableTcpKeepalive } from "./tcp-keepalive.ts";

/** Timeout for connecting to an endpoint. */
const connectTimeoutMs = 10_000;
/** Lower bound for `--retry-delay`. Without it, the gateway could probe an unreachable member in a busy loop. */
const retryDelayMsMin = 100;

/** Listen address, endpoint pool and dependencies of a `TcpGateway`. */
export interface TcpGatewayOptions {
  readonly where: ListenAddress;
  readonly pool: EndpointPool;
  /** Interval between probes of deactivated endpoints. */
  readonly retryDelayMs: number;
  readonly clock: Clock;
  readonly log: Logger;
}

/** A listening gateway that forwards TCP connections to cluster members. */
export class TcpGateway {
  readonly #options: TcpGatewayOptions;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  readonly #limit = new ConnectionLimit({ descriptorsEach: 2 });
  readonly #rejections: RejectionLog;
  #retry: Timer | undefined;

  private constructor(options: TcpGatewayOptions) {
    this.#options = options;
    this.#rejections = new RejectionLog(options);
    this.#server = createServer({ allowHalfOpen: true, noDelay: true }, (client) => void this.#serve(client));
  }

  /** Starts listening. Rejects if the address cannot be bound. */
  static async open(options: TcpGatewayOptions): Promise<TcpGateway> {
    const gateway = new TcpGateway(options);
    await listenOn(gateway.#server, options.where);
    // Accepting may fail for lack of memory or descriptors; a later connection may succeed.
    gateway.#server.on("error", (error) => options.log.warn("failed to accept a connection", { error }));
    gateway.#retryLater();
    return gateway;
  }

  /** Address that the gateway listens on, as `host:port`. */
  get address(): string {
    return boundAddress(this.#server);
  }

  /** Closes all connections and stops listening. */
  async close(): Promise<void> {
    this.#retry?.cancel();
    const closed = new Promise<void>((resolve) => {
      this.#server.close(() => resolve());
    });
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }

  async #serve(client: Socket): Promise<void> {
    if (!this.#limit.admit(client)) return this.#rejections.warn(tooManyConnections, { source: "", reason: "" }, {});

    this.#track(client);
    const { pool, retryDelayMs, log } = this.#options;
    for (let endpoint = pool.next(); endpoint !== undefined; endpoint = pool.next()) {
      const member = await this.#reach(endpoint);
      const shortage = shortageOf(member);
      if (shortage !== undefined) {
        // The gateway itself has run out of a resource. The endpoint is not at fault, and stays active.
        this.#rejections.warn("rejected a client connection", { source: "", reason: shortage }, { error: shortage });
        break;
      }

      if (member instanceof Error) {
        pool.failed(endpoint);
        const address = addressOf(endpoint);
        log.warn("deactivated endpoint", { address, "retry-delay-ms": retryDelayMs, error: member.message });
      } else if (client.destroyed) {
        member.destroy();
        return;
      } else {
        client.pipe(member);
        member.pipe(client);
        client.once("close", () => member.destroy());
        member.once("close", () => client.destroy());
        return;
      }
    }

    client.destroy();
  }

  #reach({ host, port }: ClientEndpoint): Promise<Socket | Error> {
    return new Promise((resolve) => {
      const socket = connect({ host, port, allowHalfOpen: true, noDelay: true, timeout: connectTimeoutMs });
      this.#track(socket);
      socket.once("connect", () => {
        socket.setTimeout(0);
        resolve(socket);
      });
      socket.once("timeout", () => socket.destroy(new Error(`no response within ${connectTimeoutMs} ms`)));
      socket.once("error", (error) => resolve(withReason(error)));
      socket.once("close", () => resolve(new Error("closed")));
    });
  }

  /** Periodically probes deactivated endpoints, and reactivates those that accept a connection. */
  #retryLater(): void {
    const { pool, log, clock, retryDelayMs } = this.#options;
    const tryAgain = async () => {
      const tries = pool.silent.map(async (endpoint) => {
        const socket = await this.#reach(endpoint);
        if (socket instanceof Error) return;
        socket.destroy();
        pool.answered(endpoint);
        log.info("activated", { address: addressOf(endpoint) });
      });
      await Promise.all(tries);
      if (this.#server.listening) this.#retryLater();
    };
    this.#retry = clock.setTimer(Math.max(retryDelayMs, retryDelayMsMin), () => void tryAgain());
  }

  #track(socket: Socket): void {
    this.#sockets.add(socket);
    enableTcpKeepalive(socket);
    socket.on("error", () => {});
    socket.once("close", () => this.#sockets.delete(socket));
  }
}
