/**
 * A gateway call over a WebSocket. As in etcd, the client's messages take the place of the POST body, and each line of
 * the response is one message. Errors are messages too, because the handshake has succeeded by then.
 */
import { encodeText } from "@etcd-ts/proto";
import { joined } from "../../lib/bytes.ts";
import type { HttpRequest, HttpResponse } from "../../ports/index.ts";
import { isForeign } from "../http/index.ts";
import type { WholeLines } from "./whole-lines.ts";

const newline = encodeText("\n");
const whitespace = encodeText(" \t\r\n");
const bearerProtocol = /^Bearer\b[\s,]*/;

/** Matches the paths on which the gateway accepts a WebSocket. */
export const webSocketPaths: RegExp = /^\/v3(beta)?\//;

/** The input of one gateway call. */
export interface CallInput {
  readonly headers: HttpRequest["headers"];
  readonly body: Uint8Array;
  /**
   * The messages that follow the first one. The caller must read them or call `return`; otherwise the disconnect of a
   * WebSocket goes unnoticed.
   */
  readonly laterBodies?: AsyncGenerator<Uint8Array, void> | undefined;
}

interface WebSocketCall {
  readonly messages: AsyncIterable<Uint8Array>;
  readonly wholeLines: WholeLines | undefined;
  /** Starts the call when the first message has arrived. */
  respond(input: CallInput): Promise<HttpResponse>;
}

/** Returns the response that accepts a WebSocket handshake and then streams the call's responses. */
export function acceptWebSocket(request: HttpRequest, call: WebSocketCall): HttpResponse {
  // A browser fails the connection unless one of its subprotocols is selected.
  const hasBearer = bearerProtocol.test(request.headers["sec-websocket-protocol"] ?? "");
  const headers = hasBearer ? { "Sec-WebSocket-Protocol": "Bearer" } : {};

  return { status: 101, headers, body: responseLines(request, call) };
}

async function* responseLines(request: HttpRequest, call: WebSocketCall): AsyncGenerator<Uint8Array> {
  const { messages, respond, wholeLines } = call;
  const bodies = withoutBlanks(messages);
  const first = await bodies.next();
  if (first.done === true) return;

  const headers = { ...request.headers, authorization: tokenOf(request) };
  const { body } = await respond({ headers, body: first.value, laterBodies: bodies });

  if (typeof body === "string") yield encodeText(`${body}\n`);
  else if (body instanceof Uint8Array) yield joined([body, newline]);
  else yield* wholeLines?.join(withFinalNewline(body)) ?? withFinalNewline(body);
}

async function* withoutBlanks(messages: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  for await (const message of messages) if (message.some((byte) => !whitespace.includes(byte))) yield message;
}

async function* withFinalNewline(pieces: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let isLineOpen = false;
  for await (const piece of pieces) {
    isLineOpen = piece.at(-1) !== newline[0];
    yield piece;
  }

  if (isLineOpen) yield newline;
}

/**
 * Returns the auth token of a WebSocket handshake. A browser cannot set `Authorization`, so etcd also reads the
 * subprotocols and a cookie.
 */
function tokenOf(request: HttpRequest): string | undefined {
  const { authorization, cookie = "", "sec-websocket-protocol": protocols = "" } = request.headers;
  if (bearerProtocol.test(protocols)) return protocols.replace(bearerProtocol, "") || undefined;

  // Ignore the cookie of a cross-site request. A browser adds cookies automatically, so with `--cors '*'` any website
  // could otherwise use the visitor's login.
  if (authorization !== undefined || isForeign(request)) return authorization;
  return /(?:^|;\s*)token="?([^";]+)/.exec(cookie)?.[1];
}
