/**
 * Passes non-gRPC HTTP/2 requests to the `HttpHandler` that also serves HTTP/1.1. The HTTP/2 connection handles
 * timeouts, flow control and body buffering. Concurrent requests are limited to the HTTP/1.1 connection limit; a
 * request counts until its handler finishes, even if the client has disconnected.
 */
import { HeaderField, type HttpExchange, type HttpService, type OutgoingField } from "@etcd-ts/wire";
import type { ClientSignal, HttpRequest, HttpResponse, HttpTls } from "../../ports/index.ts";
import { httpTlsOf } from "../tls/tls-identity.ts";
import { escapeHighBytes, splitTarget } from "./http1-request.ts";
import { dateOf, hasBody, isSendable } from "./http1-response.ts";
import { type Http1ServerOptions, http1Limits } from "./http1-server.ts";
import { LeaveSignal } from "./leave-signal.ts";
import { boundaryFor } from "./streamed-requests.ts";

const plainText = { "Content-Type": "text/plain; charset=utf-8", "X-Content-Type-Options": "nosniff" };
const tooLarge: HttpResponse = { status: 413, headers: plainText, body: "http: request body too large\n" };
const twoHosts: HttpResponse = { status: 400, headers: plainText, body: "400 Bad Request: too many Host headers\n" };
const internalError: HttpResponse = { status: 500, headers: plainText, body: "Internal Server Error\n" };
/** Connection-specific HTTP/1.1 headers, which are omitted from HTTP/2 responses. */
const connectionHeaders: ReadonlySet<string> = new Set(["connection", "keep-alive", "transfer-encoding", "upgrade"]);
const noBytes = new Uint8Array(0);

/** Serves one `HttpHandler` on any number of HTTP/2 connections. */
export class Http2Pages implements HttpService {
  readonly bodySizeMax: number;
  readonly boundaryFor = boundaryFor;
  readonly #options: Http1ServerOptions;
  readonly #servedMax: number;
  #servedCount = 0;

  constructor(options: Http1ServerOptions) {
    const { bodyBytesMax, connectionsMax } = { ...http1Limits, ...options.limits };
    this.#options = options;
    this.bodySizeMax = bodyBytesMax;
    this.#servedMax = connectionsMax;
  }

  serve(exchange: HttpExchange): void {
    if (this.#servedCount >= this.#servedMax) exchange.refuse();
    else void this.#serve(exchange);
  }

  async #serve(exchange: HttpExchange): Promise<void> {
    const { handler, log } = this.#options;
    this.#servedCount++;
    try {
      const { body } = exchange;
      // A comma means that the request has several Host headers, because repeated headers arrive joined with ", ".
      if (exchange.head.headers["host"]?.includes(", ") === true) await this.#send(twoHosts, exchange);
      else await this.#send(body === "too large" ? tooLarge : await handler(requestOf(exchange, body)), exchange);
    } catch (error) {
      log.error("HTTP handler failed", { path: exchange.head.target, method: exchange.head.method, error });
      // After the headers are sent, the only way to signal an error is to reset the stream.
      if (exchange.hasHead) exchange.abort();
      else await this.#send(internalError, exchange);
    }
    this.#servedCount--;
  }

  async #send(response: HttpResponse, exchange: HttpExchange): Promise<void> {
    const { status, body } = response;
    const fields = [...fieldsOf(response.headers), ...fieldsOf(response.commonHeaders ?? {})];
    fields.push(fieldOf("date", dateOf(this.#options.clock.wallMs())));
    const isShown = hasBody(status) && exchange.head.method !== "HEAD";
    if (typeof body === "string" || body instanceof Uint8Array) {
      const bytes = typeof body === "string" ? Buffer.from(body) : body;
      if (hasBody(status)) fields.push(fieldOf("content-length", String(bytes.length)));
      exchange.begin(status, fields, !isShown || bytes.length === 0);
      if (isShown) exchange.end(bytes);
      return;
    }
    exchange.begin(status, fields, !isShown);
    if (isShown) await sendStream(body, exchange);
  }
}

/** Streams a body with backpressure. Stops consuming the body when the client cancels. */
async function sendStream(body: AsyncIterable<Uint8Array>, exchange: HttpExchange): Promise<void> {
  for await (const piece of body) {
    if (exchange.cancelled) return;
    if (!exchange.write(piece)) await new Promise<void>((resolve) => exchange.onWritable(resolve));
  }
  exchange.end(noBytes);
}

function fieldsOf(headers: Readonly<Record<string, string>>): OutgoingField[] {
  return Object.entries(headers).flatMap(([name, value]) => {
    if (!isSendable(name, value)) throw new TypeError(`header ${name} cannot be sent`);
    const lower = name.toLowerCase();
    return connectionHeaders.has(lower) ? [] : [fieldOf(lower, value)];
  });
}

function fieldOf(name: string, value: string): OutgoingField {
  return { field: new HeaderField(name, value), repeats: false };
}

async function* readAll(read: () => Promise<Uint8Array | undefined>): AsyncGenerator<Uint8Array, void> {
  for (let messages = await read(); messages !== undefined; messages = await read()) yield messages;
}

/** Adapts an HTTP/2 exchange to the protocol-independent `HttpRequest`. */
function requestOf(exchange: HttpExchange, body: Uint8Array): HttpRequest {
  const { method, target, headers } = exchange.head;
  const { peer, read } = exchange;
  let signal: LeaveSignal | undefined;
  return {
    method,
    ...splitTarget(escapeHighBytes(target)),
    headers,
    body,
    laterBodies: read && readAll(read),
    get tls(): HttpTls | undefined {
      return peer.tls && httpTlsOf(peer.tls);
    },
    remoteAddress: peer.address,
    get signal(): ClientSignal {
      if (signal !== undefined) return signal;
      const made = new LeaveSignal(exchange.cancelled);
      exchange.onCancel(() => made.abort());
      signal = made;
      return made;
    },
  };
}
