/**
 * A long answer over HTTP/1.1, with or without TLS, read without `node:http`: what members tell each other arrives in small pieces, thousands a second, and each
 * would go through a parser, a stream and a buffer of its own. Only the usual answers are read here: status 200 with a body in chunks, and a
 * refusal that tells its length.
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
import { joined } from "../../lib/bytes.ts";
import {
  type LinkAnswer,
  type LinkHeaders,
  type OpenedStream,
  type StreamEvents,
  silenceReason,
} from "../../ports/index.ts";
import type { PeerTlsMaterial } from "../tls/peer-tls-material.ts";
import { ChunkedReader } from "./chunked-reader.ts";
import { readHeaderLines } from "./http1-header-lines.ts";

const headBytesMax = 64 * 1024;
/** Memory that arrived bytes share; whoever keeps some of them keeps all. */
const slabBytes = 64 * 1024;
/** A slab with less room than this is left to those who hold parts of it. */
const roomBytesMin = 16 * 1024;

/** The question that a stream answers. */
export interface PlainStreamRequest {
  readonly where: Partial<TcpNetConnectOpts & IpcNetConnectOpts>;
  /** Connects over TLS, and ends a connection to a wrong server before anything is written; absent: no TLS. */
  readonly tls?: Pick<PeerTlsMaterial, "connect"> | undefined;
  /** The host as the request names it. */
  readonly host: string;
  readonly path: string;
  readonly headers: LinkHeaders;
  readonly silenceMs: number;
}

/** Events of a stream, and `onUnusual` instead of them all when the answer is another than the usual one: it is lost then. */
export interface PlainStreamEvents extends StreamEvents {
  onUnusual(): void;
}

/** Asks for a stream by GET. Throws when a header cannot be sent. */
export function openPlainStream(request: PlainStreamRequest, events: PlainStreamEvents): OpenedStream {
  return new PlainStream(request, events);
}

/** An answer that is no stream, with the length that its body will have. */
type Refusal = LinkAnswer & { readonly length: number };

class PlainStream implements OpenedStream {
  readonly #events: PlainStreamEvents;
  readonly #socket: Socket;
  readonly #body = new ChunkedReader();
  /** Set until the body is whole. */
  #refusal: Refusal | undefined;
  /** The answer's head as far as it has arrived; undefined behind it. */
  #head: Buffer | undefined = Buffer.alloc(0);
  /** Where the next bytes go. */
  #room = new Uint8Array(slabBytes);
  #hasEnded = false;

  constructor(request: PlainStreamRequest, events: PlainStreamEvents) {
    const question = questionOf(request);
    this.#events = events;
    const onread = { buffer: () => this.#room, callback: (count: number) => this.#take(count) };
    const where = { ...request.where, onread };
    const { host = "localhost" } = where;
    // An address is no name of a server (RFC 6066, section 3).
    const servername = isIP(host) === 0 ? host : "";
    this.#socket = request.tls?.connect({ ...where, servername }) ?? connect(where as NetConnectOpts);
    this.#socket.setNoDelay(true);
    this.#socket.setTimeout(request.silenceMs, () => this.#end({ error: new Error(silenceReason) }));
    this.#socket.on("error", (error: NodeJS.ErrnoException) =>
      this.#end({ error, nobodyListens: error.code === "ECONNREFUSED" }),
    );
    this.#socket.on("close", () => {
      const reason =
        this.#head === undefined ? "the stream ended unexpectedly" : "the connection was closed without a response";
      this.#end({ error: new Error(reason) });
    });
    this.#socket.write(question);
  }

  close(): void {
    this.#end({});
  }

  /** Takes what has arrived out of the slab; the socket goes on reading behind it. */
  #take(count: number): true {
    const { buffer, byteOffset, length } = this.#room;
    this.#room =
      length - count < roomBytesMin
        ? new Uint8Array(slabBytes)
        : new Uint8Array(buffer, byteOffset + count, length - count);
    this.#read(new Uint8Array(buffer, byteOffset, count));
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
      const answer = end < 0 ? undefined : answerOf(head.toString("latin1", 0, end + 2));
      if (answer === undefined) return this.#giveUp();
      this.#head = undefined;
      content = head.subarray(end + 4);
      const { status, headers, length } = answer;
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
    const whole = joined([body, content]);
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

/** The head of an answer. */
interface AnswerHead {
  readonly status: number;
  readonly headers: LinkHeaders;
  /** Bytes of a refusal; undefined when a stream follows. */
  readonly length: number | undefined;
}

/** Reads the head of an answer, every line with its end; returns undefined for an unusual one. */
function answerOf(head: string): AnswerHead | undefined {
  const lineEnd = head.indexOf("\r\n");
  const status = Number(/^HTTP\/1\.1 ([2-5]\d\d)(?: |$)/.exec(head.slice(0, lineEnd))?.[1]);
  const headers = readHeaderLines(head.slice(lineEnd + 2));
  if (headers === undefined) return undefined;
  const { "transfer-encoding": encoding, "content-length": length = "" } = headers;
  if (status === 200 && encoding?.toLowerCase() === "chunked") return { status, headers, length: undefined };
  const isWholeRefusal = status >= 300 && encoding === undefined && /^\d{1,5}$/.test(length);
  return isWholeRefusal ? { status, headers, length: Number(length) } : undefined;
}
