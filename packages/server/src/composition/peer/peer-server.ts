/**
 * The peer-facing side of a server: the peer listeners, which open before anything is written to disk, and the peer
 * transport, which starts once this member's identity is known.
 */
import { encodeText } from "@etcd-ts/proto";
import {
  HttpPeerConnector,
  NodeDns,
  openPeerTls,
  PeerListener,
  type PeerListenerOptions,
  type TlsStatus,
} from "../../adapters/index.ts";
import type { ServerConfig } from "../../config/index.ts";
import { textLine } from "../../lib/text-line.ts";
import { addressMismatch, type PeerStats, PeerTransport } from "../../peer/index.ts";
import type {
  Clock,
  HttpHandler,
  HttpRequest,
  LinkHeaders,
  LinkResponse,
  Logger,
  Metrics,
  PeerClient,
  PeerConnector,
  PeerEndpoint,
  PeerIdentity,
  PeerNetwork,
  PeerRequest,
  PeerResponse,
} from "../../ports/index.ts";
import { tlsReportPath } from "../../ports/index.ts";
import { isSecure, isUnix } from "../../state/membership/index.ts";

/** Configuration and dependencies of a `PeerServer`. */
export interface PeerServerParts {
  readonly config: ServerConfig;
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics: Metrics;
  /** Receives the peer TLS material, and is served at `tlsReportPath`. */
  readonly tlsStatus?: TlsStatus;
}

const peerRequestTimeoutMs = 5_000;
/** The fixed part of the timeout for connecting to a peer. As in etcd, the election timeout is added to it. */
const connectBaseMs = 1_000;

/** Handles the HTTP routes of the peer port. Returns undefined for peer protocol traffic. */
type PeerPages = (request: HttpRequest) => ReturnType<HttpHandler> | undefined;

/** The handlers for peer requests that a starting server can serve before the peer transport exists. */
interface EarlyRoutes {
  /** Handles the requests that do not need the transport. Returns undefined for all others. */
  respond(request: PeerRequest): Promise<PeerResponse> | undefined;
  /** Called with the headers of every stream request. */
  heard(headers: LinkHeaders): void;
}

/** Paths on which requests from browsers are rejected, so that a website cannot change the membership through CSRF. */
const membershipPaths = /^\/(?:cluster|raft)\//;

/** The subset of `PeerServer` that a member and its HTTP routes use. */
export type PeerSide = Pick<PeerServer, "client" | "openNetwork" | "reaches" | "stats" | "showPages" | "close"> &
  Partial<Pick<PeerServer, "serveEarly">>;

type Connector = PeerConnector & Pick<PeerClient, "resolve">;
type Listener = Pick<PeerListener, "address" | "serve" | "close">;

/** Listens for peers from `open()` to `close()`. Serves requests once `openNetwork` or `serveNothing` is called. */
export class PeerServer {
  readonly #parts: PeerServerParts;
  readonly #connector: Connector;
  readonly #listeners: Listener[];
  #pages: PeerPages | undefined;
  #earlyRoutes: EarlyRoutes | undefined;
  #network: PeerTransport | undefined;

  /** Uses connections that the caller provides. `open` creates the real ones. */
  constructor(parts: PeerServerParts, connector: Connector, listeners: Listener[] = []) {
    this.#parts = parts;
    this.#connector = connector;
    this.#listeners = listeners;
  }

  /** Opens all `--listen-peer-urls`. If one cannot be bound, closes the others and rejects. */
  static async open(parts: PeerServerParts): Promise<PeerServer> {
    const { config, clock, log } = parts;
    const hosts = config.listenPeerUrls.filter(isSecure).map(({ host }) => host);
    const tls = await openPeerTls({ config: config.peerTls, hosts, clock, log });
    if (tls !== undefined) parts.tlsStatus?.add("peer", tls.server, tls.client);

    const { electionMs, localPeerAddress: localAddress, peerDirectory: directory } = config;
    const connectTimeoutMs = connectBaseMs + electionMs;
    const server = new PeerServer(parts, new HttpPeerConnector({ tls, connectTimeoutMs, localAddress, directory }));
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

  /** Bound peer addresses, in the order of `--listen-peer-urls`. */
  get addresses(): readonly string[] {
    return this.#listeners.map(({ address }) => address);
  }

  /** A client for requests to servers that are not peers yet. Each request has a timeout. */
  get client(): PeerClient {
    const resolve = this.#connector.resolve?.bind(this.#connector);
    return {
      ask: (url, request) => this.#connector.request(url, { ...request, headers: {}, timeoutMs: peerRequestTimeoutMs }),
      ...(resolve && { resolve }),
    };
  }

  /** Creates the peer transport for this identity, and routes incoming peer traffic to it. */
  openNetwork(self: PeerIdentity): PeerNetwork {
    const { clock, log, metrics } = this.#parts;
    const transport = new PeerTransport({ self, connector: this.#connector, clock, log, metrics });
    this.#network = transport;
    for (const listener of this.#listeners) listener.serve(this.#withPages(transport.endpoint));
    return transport;
  }

  /** Responds to all later requests with 404, for standby mode. */
  serveNothing(): void {
    for (const listener of this.#listeners) listener.serve(refusing(404, "404 page not found"));
  }

  /** Serves these routes from now on. Call it before `openNetwork`; until then, other requests get 503. */
  serveEarly(routes: EarlyRoutes): void {
    this.#earlyRoutes = routes;
    for (const listener of this.#listeners) listener.serve(this.#withPages(refusing(503, "the member is starting")));
  }

  /** Returns true if there is an active connection to this member. */
  reaches(id: bigint): boolean {
    return this.#network?.activeSinceMs(id) !== undefined;
  }

  /** Peer traffic statistics; undefined before `openNetwork`. */
  get stats(): PeerStats | undefined {
    return this.#network?.stats;
  }

  /** Starts serving these HTTP routes in addition to peer traffic. */
  showPages(pages: PeerPages): void {
    this.#pages = pages;
  }

  #withPages(endpoint: PeerEndpoint): PeerEndpoint {
    return {
      onStream: (request) => {
        this.#earlyRoutes?.heard(request.headers);
        return endpoint.onStream(request);
      },
      onUpload: (request, body) => endpoint.onUpload(request, body),
      onRequest: async (request, body) => {
        const { method, path, headers } = request;
        if (headers["origin"] !== undefined && membershipPaths.test(path))
          return textLine(403, "requests from browsers are not accepted");
        const { tlsStatus, config } = this.#parts;
        if (method === "GET" && path === tlsReportPath && tlsStatus !== undefined)
          return textLine(200, JSON.stringify({ clusterName: config.initialClusterToken, ...tlsStatus.report() }));
        const early = method === "POST" ? this.#earlyRoutes?.respond({ method, path, body }) : undefined;
        if (early !== undefined) return early;
        // The signal is never aborted: these routes never block for long, so they need not learn that the client has
        // disconnected.
        const { signal } = new AbortController();
        const response = this.#pages?.({ ...request, query: "", body, tls: undefined, signal });
        if (response === undefined) return endpoint.onRequest(request, body);
        const page = await response;
        const bytes = typeof page.body === "string" ? encodeText(page.body) : page.body;
        if (!(bytes instanceof Uint8Array)) throw new Error("streaming responses are not supported on the peer port");
        return { status: page.status, headers: page.headers, body: bytes };
      },
    };
  }

  /** Closes the listeners and all peer connections. Resolves when the addresses are released. */
  async close(): Promise<void> {
    this.#connector.close();
    await Promise.all(this.#listeners.map((listener) => listener.close()));
  }
}

function refusing(status: number, text: string): PeerEndpoint {
  const refusal = textLine(status, text);
  const refuse = async (): Promise<LinkResponse> => refusal;
  return { onStream: () => ({ refusal }), onUpload: refuse, onRequest: refuse };
}

/** Returns the check of a peer's source address against its certificate's SANs; undefined if it is disabled. */
function addressCheck({ peerTls, nameServers }: ServerConfig): PeerListenerOptions["checkAddress"] {
  if (peerTls.skipClientSanVerification) return undefined;
  const dns = new NodeDns({ servers: nameServers });
  return (names, remoteAddress) => addressMismatch(dns, names, remoteAddress);
}
