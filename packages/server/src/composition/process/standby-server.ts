/** Listeners of a 0.4 machine in standby mode. Clients are redirected to the leader, and peers get 404. */
import { type ClientListener, PageServer } from "../../adapters/index.ts";
import { createStandbyHandler } from "../../api/legacy/index.ts";
import type { ServerConfig } from "../../config/index.ts";
import type { Clock, Logger, Metrics, PeerClient } from "../../ports/index.ts";
import { openClientListeners } from "../client/client-listeners.ts";
import { http1LimitsOf } from "../client/wire-limits.ts";
import { PeerServer } from "../peer/peer-server.ts";

interface StandbyServerParts {
  readonly config: ServerConfig;
  readonly ports: { readonly clock: Clock; readonly log: Logger; readonly metrics: Metrics };
  leaderUrl(): string | undefined;
}

/** Serves the configured client and peer addresses from `open()` to `close()`. */
export class StandbyServer {
  readonly #peers: PeerServer;
  readonly #pages: PageServer;
  #clients: readonly ClientListener[] = [];

  private constructor(peers: PeerServer, pages: PageServer) {
    this.#peers = peers;
    this.#pages = pages;
  }

  /** Opens the client and peer listeners. If one cannot be bound, closes the others and rejects. */
  static async open({ config, ports, leaderUrl }: StandbyServerParts): Promise<StandbyServer> {
    const peers = await PeerServer.open({ config, ...ports });
    peers.serveNothing();
    const handler = createStandbyHandler({ cors: config.cors, leaderUrl });
    const pages = new PageServer({ handler, ...ports, limits: http1LimitsOf(config) });
    const server = new StandbyServer(peers, pages);
    try {
      server.#clients = await openClientListeners(
        { config, ...ports },
        config.listenClientUrls.map((url) => ({ url, targets: pages })),
      );
    } catch (error) {
      await server.close(0);
      throw error;
    }
    return server;
  }

  get clientAddresses(): string[] {
    return this.#clients.map(({ address }) => address);
  }

  /** A client for requests to the members of the cluster. */
  get peerClient(): PeerClient {
    return this.#peers.client;
  }

  async close(graceMs: number): Promise<void> {
    await Promise.all(this.#clients.map((client) => client.close()));
    await this.#pages.close({ graceMs });
    await this.#peers.close();
  }
}
