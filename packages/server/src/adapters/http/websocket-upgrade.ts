/**
 * Serves a WebSocket to an `HttpHandler`, through the library `ws`. The handshake reaches the handler as a request, and
 * so passes the same checks as any other. `HttpRequest.webSocket` describes the contract.
 */
import { IncomingMessage, STATUS_CODES } from "node:http";
import { createRequire } from "node:module";
import type { Socket } from "node:net";
import type { WebSocket } from "ws";
import { assert } from "../../lib/assert.ts";
import type { HttpHandler, HttpResponse } from "../../ports/index.ts";
import { type Http1Headers, Http1Request, splitTarget } from "./http1-request.ts";
import { type InboxOptions, WebSocketInbox } from "./websocket-inbox.ts";

const normalClosure = 1000;
const newline = 0x0a;

/** The handler, limits and events of one WebSocket. */
export interface UpgradeOptions extends InboxOptions {
  /** The bytes that were read after the handshake. */
  readonly head: Buffer;
  /** The socket that has the client's address and certificate. All I/O goes through `message.socket`. */
  readonly clientSocket: Socket;
  readonly handler: HttpHandler;
  readonly limits: InboxOptions["limits"] & { readonly writeTimeoutMs: number };
  /** Called when the first message arrives, from which point the connection no longer counts as idle. */
  onFirstMessage(): void;
}

/**
 * Returns an `IncomingMessage` subclass that makes `node:http` emit `upgrade` only for WebSocket handshakes on `paths`.
 * Other upgrade offers, such as the `h2c` offer of curl and Java, must stay ordinary requests with a body. A subclass
 * is needed because Node 20 has no `shouldUpgradeCallback`.
 */
export function requestClassFor(paths: RegExp): typeof IncomingMessage {
  // A WeakSet replaces a private field, because the base constructor assigns `upgrade` before private fields exist.
  const offers = new WeakSet<IncomingMessage>();

  return class extends IncomingMessage {
    get upgrade(): boolean {
      return offers.has(this) && (this.method === "CONNECT" || isHandshake(this, paths));
    }

    set upgrade(isOffered: boolean) {
      if (isOffered) offers.add(this);
      else offers.delete(this);
    }
  };
}

function isHandshake({ method, url = "/", headers, headersDistinct }: IncomingMessage, paths: RegExp): boolean {
  if (method !== "GET" || headers.upgrade?.toLowerCase() !== "websocket") return false;

  const hasBody = Number(headers["content-length"] ?? 0) > 0 || headers["transfer-encoding"] !== undefined;
  return !hasBody && headersDistinct["host"]?.length === 1 && paths.test(splitTarget(url).path);
}

/**
 * Responds to a handshake, and resolves when the response has ended. If it rejects, the caller must destroy the socket.
 */
export async function serveWebSocket(message: IncomingMessage, options: UpgradeOptions): Promise<void> {
  const { socket, url = "/" } = message;
  const inbox = new WebSocketInbox(options);
  const request = new Http1Request({
    socket: options.clientSocket,
    method: "GET",
    ...splitTarget(url),
    headers: message.headers as Http1Headers,
    body: new Uint8Array(0),
    webSocket: inbox,
  });
  socket.once("close", () => request.leave());

  const response = await options.handler(request);
  if (response.status !== 101) return void socket.end(encodeRefusal(response), () => socket.destroy());
  const { body, headers } = response;
  assert(typeof body !== "string" && !(body instanceof Uint8Array), "the body of status 101 is a stream");

  const webSocket = completeHandshake(message, { ...options, protocol: headers["Sec-WebSocket-Protocol"] });
  if (webSocket === undefined) return;

  // After a protocol error, the `ws` library sends the close frame itself.
  webSocket.on("error", () => request.leave());
  webSocket.once("message", options.onFirstMessage);
  respondToPings(webSocket);
  inbox.attach(webSocket, socket);

  await sendLines(webSocket, { ...options, body });
  inbox.end();
  webSocket.close(normalClosure);
}

function encodeRefusal({ status, headers, commonHeaders, body }: HttpResponse): string {
  assert(typeof body === "string", "a handshake is refused with a text");

  const fields = { ...headers, ...commonHeaders, "Content-Length": Buffer.byteLength(body), Connection: "close" };
  const lines = Object.entries(fields).map(([name, value]) => `${name}: ${value}`);
  return [`HTTP/1.1 ${status} ${STATUS_CODES[status]}`, ...lines, "", body].join("\r\n");
}

/**
 * Returns the accepted WebSocket, or undefined if the handshake is malformed or the client has left (`ws` then closes
 * the socket).
 */
function completeHandshake(
  message: IncomingMessage,
  { head, limits, protocol }: UpgradeOptions & { readonly protocol: string | undefined },
): WebSocket | undefined {
  const { WebSocketServer } = createRequire(import.meta.url)("ws") as typeof import("ws");
  const server = new WebSocketServer({
    noServer: true,
    clientTracking: false,
    autoPong: false,
    maxPayload: limits.bodyBytesMax,
  });

  // Pass only the chosen subprotocol to `ws`, because `ws` selects the first one offered, and rejects some that etcd
  // accepts, such as `Bearer TOKEN`.
  message.headers = { ...message.headers, "sec-websocket-protocol": protocol };

  let accepted: WebSocket | undefined;
  server.handleUpgrade(message, message.socket, head, (webSocket) => {
    accepted = webSocket;
  });
  return accepted;
}

/**
 * Responds to pings with at most one pong in flight. Of the pings that arrive meanwhile, only the last gets one (RFC
 * 6455, 5.5.3).
 */
function respondToPings(webSocket: WebSocket): void {
  let lastPing: Buffer | undefined;

  const respond = (ping: Buffer): void => {
    webSocket.pong(ping, false, () => {
      if (lastPing !== undefined && lastPing !== ping) respond(lastPing);
      else lastPing = undefined;
    });
  };

  webSocket.on("ping", (ping) => {
    if (lastPing === undefined) respond(ping);
    lastPing = ping;
  });
}

/**
 * Sends each line as a text message, with backpressure. Disconnects a client that does not read within the write
 * timeout.
 */
async function sendLines(
  webSocket: WebSocket,
  { body, clock, limits }: UpgradeOptions & { readonly body: AsyncIterable<Uint8Array> },
): Promise<void> {
  for await (const piece of body) {
    const fin = piece.at(-1) === newline;
    const fragment = fin ? piece.subarray(0, -1) : piece;

    const deadline = clock.setTimer(limits.writeTimeoutMs, () => webSocket.terminate());
    await new Promise((resolve) => webSocket.send(fragment, { binary: false, fin }, resolve));
    deadline.cancel();

    if (webSocket.readyState !== webSocket.OPEN) return;
  }
}
