/**
 * The JSON gateway: each method of the v3 API as a POST of its request in JSON. Calls run through the handlers of this
 * process (`LocalCalls`), with the token of the `Authorization` header. Streams send a line for each message,
 * `{"result": …}`. Errors have the form of etcd 3.4 (`error`, `message`, `code`), which covers the fields of later
 * releases too. A client may use a WebSocket instead of a POST.
 */
import {
  allMethods,
  decodeText,
  EtcdError,
  encodeText,
  grpcCodes,
  type MethodInfo,
  methodRulesOf,
  requestMetadata,
} from "@etcd-ts/proto";
import { type GrpcStatus, Metadata } from "@etcd-ts/wire";
import { joined } from "../../lib/bytes.ts";
import type { HttpRequest, HttpResponse, HttpRoute, Logger } from "../../ports/index.ts";
import { plainError, retryAfterHeader } from "../http/index.ts";
import {
  type Caller,
  type CallObserver,
  LocalCallError,
  type LocalCalls,
  type LocalStream,
  ResponsePiece,
  retryDelayOf,
} from "../v3/index.ts";
import { type GatewayDialect, gatewayOf37 } from "./gateway-dialect.ts";
import { JsonFieldError } from "./json-reader.ts";
import { JsonTranscoder } from "./json-transcoder.ts";
import { JsonSyntaxError } from "./json-values.ts";
import { type BytesForm, jsonPieces } from "./json-writer.ts";
import { unaryBody } from "./unary-body.ts";
import { acceptWebSocket, type CallInput } from "./websocket-call.ts";
import type { WholeLines } from "./whole-lines.ts";

type Method = MethodInfo<unknown, unknown>;

const jsonHeaders = { "Content-Type": "application/json" } as const;
/** Maximum number of requests in the body of a streaming call. */
const requestsMax = 10_000;
const lineStart = encodeText('{"result":');
const lineEnd = encodeText("}\n");

/** The dependencies of the JSON gateway: the in-process call dispatcher, and a logger for unexpected failures. */
export interface GatewayParts {
  readonly calls: LocalCalls;
  readonly log: Logger;
  /** Records call metrics; if absent, calls are not counted. */
  readonly observed?: CallObserver;
  /** The release whose paths and request syntax to emulate; default: `gatewayOf37`. */
  readonly dialect?: GatewayDialect;
  /** Joins the pieces of large messages; if absent, a message may span several chunks or WebSocket frames. */
  readonly wholeLines?: WholeLines;
}

/**
 * Returns the route that serves each v3 method below `/v3` and `/v3beta`. The route returns undefined for any other
 * path.
 */
export function createGateway({ calls, log, observed, wholeLines, dialect = gatewayOf37 }: GatewayParts): HttpRoute {
  const methods = new Map(allMethods.flatMap((method) => method.gatewayPaths.map((path) => [path, method] as const)));
  for (const path of dialect.missingPaths) methods.delete(path);
  return (request) => {
    const method = methods.get(request.path.replace(/^\/v3beta\//, "/v3/"));
    if (method === undefined) return undefined;

    const { webSocket } = request;
    const respond = (input: CallInput): Promise<HttpResponse> => {
      // If a client half-closes its connection, cancel only blocking calls and watches. Any other call still returns
      // its result.
      const { isBlocking, kind } = methodRulesOf(method.path);
      const signal = isBlocking || kind === "watch" ? request.signal : (request.connectionSignal ?? request.signal);
      const { path, query } = request;
      const caller = { ...gatewayCallerOf(request, input.headers), signal, observed };

      return answer(method, { calls, dialect, query, input, caller, wholeLines }).catch((error: unknown) => {
        const status = statusOf(error);
        if (status === unforeseen) log.error("request failed unexpectedly", { path, error: String(error) });
        return errorResponse(status, dialect);
      });
    };

    if (webSocket !== undefined) return acceptWebSocket(request, { messages: webSocket, respond, wholeLines });
    if (request.method !== "POST") return plainError(405, "Method Not Allowed");
    return respond(request);
  };
}

function errorResponse(status: GrpcStatus, dialect: GatewayDialect): HttpResponse {
  const { code, message } = status;
  const body = JSON.stringify({ error: message, message, code });
  const outcome = status.metadata?.get(requestMetadata.outcome);
  const outcomeHeader = outcome === undefined ? undefined : { "Grpc-Metadata-Etcd-Request-Outcome": outcome };
  const headers = { ...jsonHeaders, ...retryAfterHeader(retryDelayOf(status)), ...outcomeHeader };
  return { status: dialect.httpStatusOf(code), headers, body };
}

interface Asked {
  readonly calls: LocalCalls;
  readonly dialect: GatewayDialect;
  readonly query: string;
  readonly input: CallInput;
  readonly caller: Caller;
  readonly wholeLines: WholeLines | undefined;
}

async function answer(method: Method, asked: Asked): Promise<HttpResponse> {
  const { calls, dialect, query, input, caller, wholeLines } = asked;
  const form: BytesForm = new URLSearchParams(query).get("encoding") === "utf8" ? "utf8" : "base64";
  const parse = (body: Uint8Array) => requestsOf(method, dialect.readRequests(method, decodeText(body), form));
  const requests = parse(input.body);

  const { laterBodies } = input;
  if (method.kind !== "bidi") void laterBodies?.return();
  if (method.kind === "unary") {
    const body = await unaryBody(method, { calls, caller, request: requests[0], form });
    return { status: 200, headers: jsonHeaders, body };
  }

  const stream = calls.open(method, caller);
  const responses = stream.withPieces();
  for (const one of requests) stream.send(one);
  if (laterBodies === undefined) stream.halfClose();
  else void sendLater(stream, { laterBodies, parse });

  // The HTTP status depends on whether the first message arrives, so wait for it.
  const first = await responses.next();
  const body = lines(first, responses, { method, form, dialect });
  return { status: 200, headers: jsonHeaders, body: wholeLines?.join(body) ?? body };
}

/** Forwards the requests that arrive after the first to the call, with backpressure, and then half-closes the call. */
async function sendLater(
  stream: LocalStream<unknown, unknown>,
  { laterBodies, parse }: { laterBodies: AsyncIterable<Uint8Array>; parse(body: Uint8Array): unknown[] },
): Promise<void> {
  try {
    for await (const body of laterBodies) {
      await stream.writable();
      for (const request of parse(body)) stream.send(request);
    }
  } catch {
    // As in etcd, no further requests are read after a malformed message, but existing watches continue.
  }

  stream.halfClose();
}

/**
 * Returns the requests in a body. As in etcd, data after a single request is ignored, and a stream's requests end at
 * the first malformed one, unless that is the very first.
 */
function requestsOf(method: Method, values: Iterable<unknown>): unknown[] {
  const requests: unknown[] = [];
  const countMax = method.kind === "bidi" ? requestsMax : 1;
  try {
    for (const one of values) if (requests.push(one) === countMax) break;
  } catch (error) {
    if (requests.length === 0) throw error;
  }
  return requests.length > 0 || method.kind === "bidi" ? requests : [method.request.create()];
}

async function* lines(
  first: IteratorResult<unknown, void>,
  responses: AsyncGenerator<unknown, void, undefined>,
  { method, form, dialect }: { method: Method; form: BytesForm; dialect: GatewayDialect },
): AsyncGenerator<Uint8Array, void, undefined> {
  /** Converts a response that arrives in pieces to JSON. It is set only while that response's line is incomplete. */
  let transcoder: JsonTranscoder | undefined;
  try {
    for (let next = first; next.done !== true; next = await responses.next()) {
      if (next.value instanceof ResponsePiece) {
        const { bytes, sizeBytes, isLast } = next.value;
        if (transcoder === undefined) yield lineStart;
        transcoder ??= new JsonTranscoder(method.response, { sizeBytes, form });
        const json = transcoder.push(bytes);
        if (isLast) transcoder = undefined;
        if (json.length > 0) yield isLast ? joined([json, lineEnd]) : json;
      } else {
        yield joined([lineStart, ...jsonPieces(method.response, next.value, form), lineEnd]);
      }
    }
  } catch (error) {
    const { code, message } = statusOf(error);
    if (code === grpcCodes.canceled) return;
    // No error line can follow an incomplete line, so the response is aborted.
    if (transcoder !== undefined) throw error;
    // Include the field names of both old and new etcd releases.
    const last = { code, grpc_code: code, http_code: dialect.httpStatusOf(code), message };
    yield encodeText(`${JSON.stringify({ error: last })}\n`);
  } finally {
    await responses.return();
  }
}

/** Returns the caller of a request. Its metadata is the token, and the headers that start with `Grpc-Metadata-`. */
export function gatewayCallerOf(
  request: HttpRequest,
  headers: HttpRequest["headers"] = request.headers,
): Pick<Caller, "metadata" | "peer"> {
  const { remoteAddress, tls } = request;
  const metadata = new Metadata();
  for (const [name, value] of Object.entries(headers)) {
    if (value === undefined || !/^[\x20-\x7e]*$/.test(value)) continue;
    if (name === "authorization") metadata.add(name, value);
    else if (/^grpc-metadata-[0-9a-z_.-]+$/.test(name)) metadata.addWire(name.slice("grpc-metadata-".length), value);
  }
  // As in etcd, a certificate's common name does not authenticate a gateway client.
  const gateway = {
    commonName: tls?.clientCommonName ?? "",
    uris: tls?.clientUris,
    hasLeft: () => request.signal.aborted,
  };
  return { metadata: metadata.seal(), peer: { address: remoteAddress, tls: undefined, gateway } };
}

const unforeseen: GrpcStatus = { code: grpcCodes.internal, message: "internal error" };

function statusOf(error: unknown): GrpcStatus {
  if (error instanceof LocalCallError) return error.status;
  if (error instanceof EtcdError) return { code: error.grpc, message: error.text };
  if (error instanceof JsonSyntaxError || error instanceof JsonFieldError) {
    return { code: grpcCodes.invalidArgument, message: error.message };
  }
  return unforeseen;
}
