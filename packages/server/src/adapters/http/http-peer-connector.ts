/**
 * Outgoing peer connections over `node:http` and `node:https`; streams use the fast path in `plain-stream.ts` when
 * possible. Requests reuse pooled connections, and each long-lived stream has its own. Connecting, reading a stream and
 * waiting for a response all have timeouts.
 */

import { type ClientRequest, Agent as HttpAgent, request as httpRequest, type IncomingMessage } from "node:http";
import { type AgentOptions, type Agent as HttpsAgent, request as httpsRequest, type RequestOptions } from "node:https";
import type { TcpNetConnectOpts } from "node:net";
import { SystemHosts, TlsDialer, withReason } from "@etcd-ts/wire/node";
import {
  type HostDirectory,
  type LinkHeaders,
  type LinkRequest,
  type LinkResponse,
  type OpenedStream,
  type PeerConnector,
  pooledIdleMs,
  type StreamEvents,
  silenceReason,
} from "../../ports/index.ts";
import { isSecure, isUnix, type MemberUrl, parseUrl } from "../../state/membership/index.ts";
import { NodeClock } from "../os/node-clock.ts";
import { system } from "../system/system.ts";
import { PeerTlsAgent, type PeerTlsMaterial } from "../tls/peer-tls-material.ts";
import { openPlainStream } from "./plain-stream.ts";
import { RequestWindow, windowSizeMax } from "./request-window.ts";

const responseBytesMax = 100 * 1024 * 1024;
/** Size of the read buffer (high-water mark) of a stream. */
const highWaterBytes = 256 * 1024;

/** Options for outgoing connections to peers. */
export interface HttpPeerConnectorOptions {
  readonly tls: PeerTlsMaterial | undefined;
  /** Timeout for establishing a connection, including the DNS lookup. */
  readonly connectTimeoutMs: number;
  /** Source address of outgoing connections. If omitted, the operating system chooses. */
  readonly localAddress?: string | undefined;
  /** A source of the peers' addresses that takes precedence over DNS. */
  readonly directory?: HostDirectory | undefined;
}

/** The request that opens a stream. */
type StreamRequest = Parameters<PeerConnector["openStream"]>[1];
/** Connect options for a TCP address or a Unix socket path. */
type Place = Partial<TcpNetConnectOpts> & { readonly path?: string };

const pooled: AgentOptions = { keepAlive: true, timeout: pooledIdleMs, maxFreeSockets: windowSizeMax, noDelay: true };

export class HttpPeerConnector implements PeerConnector {
  readonly #connecting: Omit<HttpPeerConnectorOptions, "tls" | "directory">;
  readonly #tls: PeerTlsMaterial | undefined;
  readonly #http = new HttpAgent(pooled);
  readonly #https: HttpsAgent;
  /** Agent without pooling, for streams: each has its own connection. */
  readonly #httpsAlone: HttpsAgent;
  /** Close functions of the connections in use. */
  readonly #open = new Set<() => void>();
  readonly #hosts: SystemHosts;
  readonly #clock = new NodeClock();
  readonly #descriptors = system.descriptorLimit();
  /** The window of each URL that was recently requested. */
  readonly #windows = new Map<string, RequestWindow>();

  constructor({ tls, directory, ...connecting }: HttpPeerConnectorOptions) {
    this.#connecting = connecting;
    this.#tls = tls;
    this.#hosts = new SystemHosts({ directory });

    // Without peer TLS settings, verify an https peer against the system's CAs, as etcd does.
    const dialer = tls ?? new TlsDialer({ caFile: "" });
    this.#https = new PeerTlsAgent(dialer, pooled);
    this.#httpsAlone = new PeerTlsAgent(dialer, {});
  }

  openStream(url: string, request: StreamRequest, events: StreamEvents): OpenedStream {
    const parsed = parseUrl(url);
    if (!parsed.ok || (isSecure(parsed.value) && this.#tls === undefined))
      return this.#requestStream(url, request, events);
    const { address } = parsed.value;
    const tls = isSecure(parsed.value) ? this.#tls : undefined;
    let stream: OpenedStream;
    const close = () => stream.close();
    try {
      stream = openPlainStream(
        { ...request, where: this.#placeOf(parsed.value), host: address, tls },
        {
          onOpen: (headers) => events.onOpen(headers),
          onData: (chunk) => events.onData(chunk),
          onEnd: (how) => {
            this.#open.delete(close);
            events.onEnd(how);
          },
          // Fall back to `node:http`, which parses any response. Retrying is safe: a rejected request had no effect,
          // and a new stream replaces the previous one.
          onUnusual: () => {
            this.#open.delete(close);
            stream = this.#requestStream(url, request, events);
          },
        },
      );
    } catch (error) {
      return endedLater(error as Error, events);
    }
    this.#open.add(close);
    return { close };
  }

  #requestStream(url: string, request: StreamRequest, events: StreamEvents): OpenedStream {
    let ended = false;
    let outgoing: ClientRequest | undefined;
    const end = (how: Parameters<StreamEvents["onEnd"]>[0]) => {
      if (ended) return;
      ended = true;
      outgoing?.destroy();
      events.onEnd(how);
    };
    try {
      outgoing = this.#request(url, { method: "GET", path: request.path, headers: request.headers, isAlone: true });
    } catch (error) {
      return endedLater(error as Error, events);
    }
    outgoing.setTimeout(request.silenceMs, () => end({ error: new Error(silenceReason) }));
    outgoing.on("error", (error: NodeJS.ErrnoException) =>
      end({ error, nobodyListens: error.code === "ECONNREFUSED" }),
    );
    let isAnswered = false;
    outgoing.on("close", () => {
      if (!isAnswered) end({ error: new Error("the connection was closed without a response") });
    });
    outgoing.on("response", (incoming) => {
      isAnswered = true;
      incoming.on("error", (error) => end({ error }));
      if (incoming.statusCode !== 200) {
        void collect(incoming).then(
          (response) => end({ refusal: response }),
          (error: Error) => end({ error }),
        );
        return;
      }
      events.onOpen(incoming.headers as LinkHeaders);
      incoming.on("data", (chunk: Uint8Array) => {
        if (!ended) events.onData(chunk);
      });
      incoming.on("close", () => end({}));
    });
    outgoing.end();
    return { close: () => end({}) };
  }

  request(url: string, request: LinkRequest): Promise<LinkResponse> {
    const window = this.#windows.get(url) ?? this.#addWindow(url);

    return window.run(request.timeoutMs, async (timeoutMs) => {
      if (this.#windows.get(url) !== window) throw new Error("the peer connections were closed");
      return this.#exchange(url, { ...request, timeoutMs });
    });
  }

  #addWindow(url: string): RequestWindow {
    for (const [other, { isIdle }] of this.#windows) if (isIdle) this.#windows.delete(other);

    const window = new RequestWindow(this.#clock, this.#descriptors);
    this.#windows.set(url, window);
    return window;
  }

  #exchange(url: string, { method, path, headers, body, timeoutMs, address }: LinkRequest): Promise<LinkResponse> {
    return new Promise((resolve, reject) => {
      const fixed = body instanceof Uint8Array ? { "Content-Length": String(body.length) } : {};
      const outgoing = this.#request(url, { method, path, address, headers: { ...headers, ...fixed } });
      let isAnswered = false;
      const fail = (error: Error) => {
        reject(error);
        outgoing.destroy();
      };
      const giveUp = () => fail(new Error(`no response within ${timeoutMs} ms`));
      // An upload has only an idle timeout. After its last byte, the whole response must arrive within the timeout,
      // even if it trickles in.
      outgoing.setTimeout(timeoutMs, giveUp);
      let timer: NodeJS.Timeout | undefined;
      const awaitResponse = () => {
        if (!outgoing.destroyed) timer = setTimeout(giveUp, timeoutMs);
      };
      outgoing.on("error", fail);
      outgoing.on("close", () => {
        clearTimeout(timer);
        if (!isAnswered) fail(new Error("the connection was closed without a response"));
      });
      outgoing.on("response", (incoming) => {
        isAnswered = true;
        void collect(incoming).then((response) => {
          resolve(response);
          // The peer responded before the upload finished, so abort the rest.
          if (!outgoing.writableEnded) outgoing.destroy();
        }, fail);
      });
      if (!(body instanceof Uint8Array)) return void send(outgoing, body).then(awaitResponse, fail);
      awaitResponse();
      outgoing.end(body);
    });
  }

  /** Returns the IP addresses of a URL's host; none if the lookup fails. */
  async resolve(url: string): Promise<string[]> {
    const parsed = parseUrl(url);
    if (!parsed.ok || isUnix(parsed.value)) return [];

    const found = await this.#hosts.addresses(parsed.value.host).catch(() => []);
    return found.map(({ address }) => address);
  }

  close(): void {
    this.#windows.clear();
    for (const end of this.#open) end();
    this.#http.destroy();
    this.#https.destroy();
  }

  /** Returns the socket connect options for a peer URL. */
  #placeOf(url: MemberUrl): Place {
    const { host, port, path } = url;
    if (isUnix(url)) return { path };
    const { connectTimeoutMs, localAddress } = this.#connecting;
    return {
      host,
      port: Number(port),
      localAddress,
      lookup: this.#hosts.lookup,
      // Delay before trying the next address of a host. Node aborts the previous attempt then, so the delay must allow
      // for a high-latency peer. Node accepts only an integer.
      autoSelectFamilyAttemptTimeout: Math.ceil(connectTimeoutMs / 2),
    };
  }

  #request(
    url: string,
    options: { method: string; path: string; headers: LinkHeaders; isAlone?: true; address?: string | undefined },
  ): ClientRequest {
    const parsed = parseUrl(url);
    if (!parsed.ok) throw new Error(parsed.error);
    const headers = Object.fromEntries(Object.entries(options.headers).filter(([, value]) => value !== undefined));
    const { path: socketPath, ...where } = this.#placeOf(parsed.value);
    const common: RequestOptions = {
      ...where,
      socketPath,
      method: options.method,
      path: options.path,
      headers,
      timeout: this.#connecting.connectTimeoutMs,
    };
    // Connection pools are keyed by host name, so a request to one specific IP address of the host needs its own
    // connection.
    const { address, isAlone = address !== undefined } = options;
    if (address !== undefined) common.lookup = (_host, ...rest) => this.#hosts.lookup(address, ...rest);
    const outgoing = isSecure(parsed.value)
      ? httpsRequest({ ...common, agent: isAlone ? this.#httpsAlone : this.#https })
      : httpRequest({ ...common, agent: !isAlone && this.#http, highWaterMark: highWaterBytes } as RequestOptions);
    outgoing.setNoDelay(true);
    outgoing.on("error", withReason);
    const end = () => void outgoing.destroy();
    this.#open.add(end);
    outgoing.on("close", () => this.#open.delete(end));
    return outgoing;
  }
}

/**
 * Asynchronously fails a stream whose request could not be created. Peer URLs come from the Raft log, so an unusable
 * URL is treated as an unreachable peer.
 */
function endedLater(error: Error, events: StreamEvents): OpenedStream {
  let hasEnded = false;
  const end = (how: Parameters<StreamEvents["onEnd"]>[0]) => {
    if (!hasEnded) events.onEnd(how);
    hasEnded = true;
  };
  setImmediate(() => end({ error }));
  return { close: () => end({}) };
}

async function send(outgoing: ClientRequest, body: AsyncIterable<Uint8Array>): Promise<void> {
  for await (const piece of body) {
    if (outgoing.destroyed) return;
    if (!outgoing.write(piece)) await drained(outgoing);
  }
  outgoing.end();
}

function drained(outgoing: ClientRequest): Promise<void> {
  return new Promise((resolve) => {
    const goOn = () => {
      outgoing.removeListener("drain", goOn);
      outgoing.removeListener("close", goOn);
      resolve();
    };
    outgoing.on("drain", goOn);
    outgoing.on("close", goOn);
  });
}

function collect(incoming: IncomingMessage): Promise<LinkResponse> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let size = 0;
    incoming.on("data", (chunk: Buffer) => {
      size += chunk.length;
      if (size > responseBytesMax) incoming.destroy(new Error("the response is too large"));
      else chunks.push(chunk);
    });
    incoming.on("end", () => {
      const headers = incoming.headers as LinkHeaders;
      resolve({ status: incoming.statusCode ?? 0, headers, body: Buffer.concat(chunks) });
    });
    incoming.on("error", reject);
    incoming.on("close", () => reject(new Error("the response is truncated")));
  });
}
