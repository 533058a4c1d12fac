/**
 * The side of a server that faces the other members: the peer listeners, opened before anything is written to disk, and the network behind them
 * once this member's identity is known.
 */
import {
  HttpPeerConnector,
  NodeDns,
  openPeerTls,
  PeerListener,
  type PeerListenerOptions,
  type PeerTlsMaterial,
} from "../../adapters/index.ts";
import type { ServerConfig } from "../../config/index.ts";
import { isSecure, isUnix } from "../../membership/index.ts";
import { addressMismatch, type PeerStats, PeerTransport } from "../../peer/index.ts";
import type {
  Clock,
  HttpHandler,
  HttpRequest,
  LinkAnswer,
  Logger,
  Metrics,
  PeerClient,
  PeerEndpoint,
  PeerIdentity,
  PeerNetwork,
} from "../../ports/index.ts";

/** The configuration, and the parts of the process that listeners and links need. */
export interface PeerServerParts {
  readonly config: ServerConfig;
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics: Metrics;
}

const askTimeoutMs = 5_000;
/** Connecting may take this and an election's time, as in etcd. */
const connectBaseMs = 1_000;
const plainText = { "Content-Type": "text/plain; charset=utf-8" };

/** Answers requests for pages, and returns undefined for the traffic of members. */
type PeerPages = (request: HttpRequest) => ReturnType<HttpHandler> | undefined;

/** The part of a peer server that a member and its pages use. */
export type PeerSide = Pick<PeerServer, "client" | "openNetwork" | "reaches" | "stats" | "showPages" | "close">;

/** Listens for the other members from `open()` to `close()`, and serves them once it has a network or pages. */
export class PeerServer {
  readonly #parts: PeerServerParts;
  readonly #connector: HttpPeerConnector;
  readonly #listeners: PeerListener[] = [];
  #pages: PeerPages | undefined;
  #network: PeerTransport | undefined;

  private constructor(parts: PeerServerParts, tls: PeerTlsMaterial | undefined) {
    this.#parts = parts;
    const { electionMs, localPeerAddress: localAddress } = parts.config;
    this.#connector = new HttpPeerConnector({ tls, connectTimeoutMs: connectBaseMs + electionMs, localAddress });
  }

  /** Opens every `--listen-peer-urls`; rejects, with none left open, when one cannot be had. */
  static async open(parts: PeerServerParts): Promise<PeerServer> {
    const { config, clock, log } = parts;
    const hosts = config.listenPeerUrls.filter(isSecure).map(({ host }) => host);
    const tls = await openPeerTls({ config: config.peerTls, hosts, clock, log });
    const server = new PeerServer(parts, tls);
    const limit = PeerListener.createLimit(parts);
    try {
      for (const url of config.listenPeerUrls) {
        if (isSecure(url) && tls === undefined)
          throw new Error(`cannot listen on TLS for ${url.text}: KeyFile and CertFile are not presented`);
        const where = isUnix(url) ? { path: url.path } : { host: url.host, port: Number(url.port) };
        const security = { tls: isSecure(url) ? tls?.server : undefined, checkAddress: addressCheck(config) };
        server.#listeners.push(await PeerListener.open({ where, ...security, limit, clock, log }));
      }
    } catch (error) {
      await server.close();
      throw error;
    }
    return server;
  }

  /** Addresses other members connect to, in the order of `--listen-peer-urls`. */
  get addresses(): readonly string[] {
    return this.#listeners.map(({ address }) => address);
  }

  /** A client for members that are no peers yet, with a deadline for each request. */
  get client(): PeerClient {
    return {
      ask: (url, request) => this.#connector.request(url, { ...request, headers: {}, timeoutMs: askTimeoutMs }),
    };
  }

  /** Returns the network of a member whose identity is known now, and serves its traffic from now on. */
  openNetwork(self: PeerIdentity): PeerNetwork {
    const { clock, log, metrics } = this.#parts;
    const transport = new PeerTransport({ self, connector: this.#connector, clock, log, metrics });
    this.#network = transport;
    for (const listener of this.#listeners) listener.serve(this.#withPages(transport.endpoint));
    return transport;
  }

  /** Answers 404 to everybody from now on: this machine stands by. */
  serveNothing(): void {
    const refusal: LinkAnswer = {
      status: 404,
      headers: plainText,
      body: new TextEncoder().encode("404 page not found\n"),
    };
    const refuse = async (): Promise<LinkAnswer> => refusal;
    const endpoint: PeerEndpoint = { onStream: () => ({ refusal }), onUpload: refuse, onRequest: refuse };
    for (const listener of this.#listeners) listener.serve(endpoint);
  }

  /** Returns whether there is a connection with another member. */
  reaches(id: bigint): boolean {
    return this.#network?.activeSinceMs(id) !== undefined;
  }

  /** Figures of the traffic between this member and the others; undefined before there is a network. */
  get stats(): PeerStats | undefined {
    return this.#network?.stats;
  }

  /** Answers these pages besides the traffic of members from now on. */
  showPages(pages: PeerPages): void {
    this.#pages = pages;
  }

  #withPages(endpoint: PeerEndpoint): PeerEndpoint {
    return {
      onStream: (request) => endpoint.onStream(request),
      onUpload: (request, body) => endpoint.onUpload(request, body),
      onRequest: async (request, body) => {
        // Nobody waits for a page for long, so nothing is told of a client that goes.
        const { signal } = new AbortController();
        const answer = this.#pages?.({ ...request, query: "", body, tls: undefined, signal });
        if (answer === undefined) return endpoint.onRequest(request, body);
        const page = await answer;
        const bytes = typeof page.body === "string" ? new TextEncoder().encode(page.body) : page.body;
        if (!(bytes instanceof Uint8Array)) throw new Error("streaming responses are not supported on the peer port");
        return { status: page.status, headers: page.headers, body: bytes };
      },
    };
  }

  /** Ends listeners and links; resolves when the addresses are free. */
  async close(): Promise<void> {
    this.#connector.close();
    await Promise.all(this.#listeners.map((listener) => listener.close()));
  }
}

/** Returns the check that members come from the hosts in their certificates; undefined where it is switched off. */
function addressCheck({ peerTls, nameServers }: ServerConfig): PeerListenerOptions["checkAddress"] {
  if (peerTls.skipClientSanVerification) return undefined;
  const dns = new NodeDns({ servers: nameServers });
  return (names, remoteAddress) => addressMismatch(dns, names, remoteAddress);
}
