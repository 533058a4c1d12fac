/**
 * Reads a streaming HTTP/1.1 response, with or without TLS, bypassing `node:http`. Raft messages arrive in thousands of
 * small chunks per second, and `node:http` would pass each through a parser, a stream and its own buffer. Only two
 * kinds of response are handled: status 200 with a chunked body, and an error status with a Content-Length.
 */
import { validateHeaderName, validateHeaderValue } from "node:http";
import {
  connect,
  type IpcNetConnectOpts,
  isIP,
  type NetConnectOpts,
  type Socket,
  type TcpNetConnectOpts,
} from "node:net";
import { withReason } from "@etcd-ts/wire/node";
import {
  type LinkHeaders,
  type LinkResponse,
  type OpenedStream,
  type StreamEvents,
  silenceReason,
} from "../../ports/index.ts";
import type { PeerTlsMaterial } from "../tls/peer-tls-material.ts";
import { ChunkedReader } from "./chunked-reader.ts";
import { readHeaderLines } from "./http1-header-lines.ts";

const headBytesMax = 64 * 1024;
/** The read buffer of all streams. Its content is valid until the next read. */
const readBuffer = new Uint8Array(64 * 1024);

/** The request that opens a stream. */
export interface PlainStreamRequest {
  readonly where: Partial<TcpNetConnectOpts & IpcNetConnectOpts>;
  /**
   * TLS settings, with which the server is verified before anything is written. If omitted, the connection is
   * plaintext.
   */
  readonly tls?: PeerTlsMaterial | undefined;
  /** Value of the `Host` header. */
  readonly host: string;
  readonly path: string;
  readonly headers: LinkHeaders;
  readonly silenceMs: number;
}

/**
 * The callbacks of a plain stream. For an unsupported response, only `onUnusual` is called, and the response is
 * discarded.
 */
export interface PlainStreamEvents extends StreamEvents {
  onUnusual(): void;
}

/** Opens a stream with a GET request. Throws on an invalid header. */
export function openPlainStream(request: PlainStreamRequest, events: PlainStreamEvents): OpenedStream {
  return new PlainStream(request, events);
}

/** An error response, with the expected length of its body. */
type Refusal = LinkResponse & { readonly length: number };

class PlainStream implements OpenedStream {
  readonly #events: PlainStreamEvents;
  readonly #socket: Socket;
  readonly #body = new ChunkedReader();
  /** The error response whose body is still being received. */
  #refusal: Refusal | undefined;
  /** The part of the response head received so far; undefined once it is parsed. */
  #head: Buffer | undefined = Buffer.alloc(0);
  #hasEnded = false;

  constructor(request: PlainStreamRequest, events: PlainStreamEvents) {
    const query = questionOf(request);
    this.#events = events;
    const onread = { buffer: readBuffer, callback: (count: number) => this.#take(count) };
    const where = { ...request.where, onread };
    const { host = "localhost" } = where;
    // SNI does not allow IP addresses (RFC 6066, section 3).
    const servername = isIP(host) === 0 ? host : "";
    this.#socket = request.tls?.connect({ ...where, servername }) ?? connect(where as NetConnectOpts);
    this.#socket.setNoDelay(true);
    this.#socket.setTimeout(request.silenceMs, () => this.#end({ error: new Error(silenceReason) }));
    this.#socket.on("error", (error: NodeJS.ErrnoException) =>
      this.#end({ error: withReason(error), nobodyListens: error.code === "ECONNREFUSED" }),
    );
    this.#socket.on("close", () => {
      const reason =
        this.#head === undefined ? "the stream ended unexpectedly" : "the connection was closed without a response";
      this.#end({ error: new Error(reason) });
    });
    this.#socket.write(query);
  }

  close(): void {
    this.#end({});
  }

  /** Consumes the `count` bytes that were just read into the read buffer. */
  #take(count: number): true {
    this.#read(readBuffer.subarray(0, count));
    return true;
  }

  #read(arrived: Uint8Array): void {
    if (this.#hasEnded) return;
    let content = arrived;
    if (this.#head !== undefined) {
      const head = Buffer.concat([this.#head, arrived]);
      const end = head.indexOf("\r\n\r\n");
      this.#head = head;
      if (end < 0 && head.length <= headBytesMax) return;
      const response = end < 0 ? undefined : parseResponseHead(head.toString("latin1", 0, end + 2));
      if (response === undefined) return this.#giveUp();
      this.#head = undefined;
      content = head.subarray(end + 4);
      const { status, headers, length } = response;
      if (length === undefined) this.#events.onOpen(headers);
      else this.#refusal = { status, headers, length, body: new Uint8Array(0) };
    }
    if (this.#refusal !== undefined) return this.#refuse(this.#refusal, content);
    try {
      this.#body.read(content, (piece) => {
        if (!this.#hasEnded) this.#events.onData(piece);
      });
    } catch (error) {
      return this.#end({ error: error as Error });
    }
    if (this.#body.hasEnded) this.#end({});
  }

  #refuse({ status, headers, length, body }: Refusal, content: Uint8Array): void {
    const whole = new Uint8Array(Buffer.concat([body, content]));
    if (whole.length >= length) this.#end({ refusal: { status, headers, body: whole.subarray(0, length) } });
    else this.#refusal = { status, headers, length, body: whole };
  }

  #giveUp(): void {
    this.#hasEnded = true;
    this.#socket.destroy();
    this.#events.onUnusual();
  }

  #end(how: Parameters<StreamEvents["onEnd"]>[0]): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#socket.destroy();
    this.#events.onEnd(how);
  }
}

function questionOf({ host, path, headers }: PlainStreamRequest): string {
  const lines = [`GET ${path} HTTP/1.1`, `Host: ${host}`];
  for (const [name, value] of Object.entries(headers)) {
    if (value === undefined) continue;
    validateHeaderName(name);
    validateHeaderValue(name, value);
    lines.push(`${name}: ${value}`);
  }
  return `${lines.join("\r\n")}\r\n\r\n`;
}

/** The parsed head of a response. */
interface ResponseHead {
  readonly status: number;
  readonly headers: LinkHeaders;
  /** Content-Length of an error response; undefined when a stream follows. */
  readonly length: number | undefined;
}

/** Parses a response head of CRLF-terminated lines. Returns undefined for an unsupported response. */
function parseResponseHead(head: string): ResponseHead | undefined {
  const lineEnd = head.indexOf("\r\n");
  const status = Number(/^HTTP\/1\.1 ([2-5]\d\d)(?: |$)/.exec(head.slice(0, lineEnd))?.[1]);
  const headers = readHeaderLines(head.slice(lineEnd + 2));
  if (headers === undefined) return undefined;
  const { "transfer-encoding": encoding, "content-length": length = "" } = headers;
  if (status === 200 && encoding?.toLowerCase() === "chunked") return { status, headers, length: undefined };
  const isWholeRefusal = status >= 300 && encoding === undefined && /^\d{1,5}$/.test(length);
  return isWholeRefusal ? { status, headers, length: Number(length) } : undefined;
}
