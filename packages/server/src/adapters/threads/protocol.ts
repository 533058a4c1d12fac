/**
 * The records in the channel between the main thread and an I/O thread. A record's `scope` selects its receiver, its
 * `id` the connection or request, and its `kind` the operation. The main thread chooses the IDs of connections, and the
 * I/O thread those of requests. Sockets and certificates cannot pass through shared memory: see `thread-messages.ts`.
 */
import { type HttpHead, Metadata, type PeerInfo } from "@etcd-ts/wire";
import { Channel, type ChannelMemory, type ChannelParts } from "./channel/channel.ts";
import { bytes, integers, json, RecordCodec, type RecordOf, signal } from "./channel/record-codec.ts";

/** gRPC metadata as name-value pairs, with the values encoded as on the wire. */
export type MetadataEntries = readonly (readonly [name: string, wireValue: string])[];

/** A gRPC status in a form that JSON can express. */
export interface SentStatus {
  readonly code: number;
  readonly message: string;
  readonly metadata?: MetadataEntries | undefined;
  readonly isUnprocessed?: boolean | undefined;
}

/** Describes a connection whose handshake is complete. */
export interface Opening {
  readonly protocol: "http1" | "http2";
  /** Whether the client connected in plaintext to an address that also accepts TLS. */
  readonly isPlain: boolean;
  readonly peer: PeerInfo;
  /**
   * The earlier expiry of the server's and the client's certificate, as wall time; undefined without TLS, and for
   * HTTP/1.1.
   */
  readonly expiresMs?: number | undefined;
}

/** The `timeoutMs` of a call without a deadline. */
export const noTimeout = -1;
/** The `sizeBytes` with which a thread reports that it could not collect the key-values of a response. */
export const kvsFailed = -1;

const toMain = {
  connection: {
    open: json<Opening>(),
    /** The socket is closed. This is the last record of a connection. */
    closed: signal,
  },
  /** Records that relay the bytes of an HTTP/1.1 connection, which the main thread parses. */
  http1: {
    data: bytes(),
    /** The client has half-closed the connection, and sends no more bytes. */
    end: signal,
    /** Asks the main thread to send a `confirmed` record once its HTTP server can accept more data. */
    confirm: signal,
    /** Reports that the bytes of the main thread's last `data` record were written to the socket. */
    written: signal,
  },
  http2: {
    /** Sets the gRPC metadata for the subsequent calls on the connection. */
    metadata: json<{ entries: MetadataEntries }>(),
    /** The head of the next HTTP request on the connection. */
    head: json<{ head: HttpHead }>(),
    /** Requests a `confirmed` record, to be sent once the connection's earlier records have been handled. */
    confirm: signal,
  },
  /** Records that start a request. `route` is an index into `ThreadSettings.routes`. */
  arrival: {
    /** Starts a gRPC call. For a unary call, the payload is the request message. */
    call: bytes("connectionId", "route", "timeoutMs"),
    /**
     * A unary call that failed before its request was complete. It is reported to the observer, but reaches no handler.
     */
    rejected: integers("connectionId", "route", "code"),
    /**
     * An HTTP/2 request other than gRPC. The payload is its body, unless `isTooLarge` is 1. If `hasMore` is 1, further
     * messages can be read.
     */
    exchange: bytes("connectionId", "isTooLarge", "hasMore"),
  },
  /** Records that apply to any request, whether a gRPC call or a plain HTTP request. */
  request: {
    /** Reports that the client cancelled the request, or that its deadline has passed. */
    cancel: integers("code"),
    /** The response to a `confirm` record. It means that the handler may send more data for this request. */
    confirmed: signal,
  },
  /** The requests of a gRPC stream, or the responses to the `read` records of an HTTP request. */
  stream: {
    message: bytes(),
    halfClose: signal,
  },
  kvs: {
    /**
     * The response to the `end` record of a batch. `sizeBytes` is the encoded size of all key-values so far, or
     * `kvsFailed`.
     */
    size: integers("sizeBytes"),
  },
  /** Records that concern the thread as a whole. Their `id` is 0. */
  thread: {
    /** The thread has loaded its program. */
    started: signal,
    /** The bytes received, the bytes sent and the streams shed since the last report. */
    report: integers("receivedBytes", "sentBytes", "shedCount"),
    /** The response to a `drain`. */
    drained: signal,
  },
};

const toThread = {
  http1: {
    /** Bytes to write to the socket. The I/O thread responds with `written`. */
    data: bytes(),
    end: signal,
    close: signal,
    confirmed: signal,
  },
  http2: {
    close: signal,
    confirmed: signal,
    /** Asks the client to make its next calls on a new connection. Calls in flight continue. */
    goAway: signal,
  },
  /** Records that apply to any request, whether a gRPC call or a plain HTTP request. */
  request: {
    /** Requests a `confirmed` record, to be sent once the I/O thread can accept more data for this request. */
    confirm: signal,
  },
  /**
   * Records that each invoke a method of `UnaryCall` or `ReplyPieces`. Their `sizeBytes` is an unsigned 32-bit integer.
   */
  unary: {
    /** Sets the trailers for the `reply` record that follows. */
    trailers: json<{ entries: MetadataEntries }>(),
    reply: bytes(),
    fail: json<{ status: SentStatus }>(),
    beginPieces: integers("sizeBytes"),
    piece: bytes(),
    /** Tells the I/O thread to send the key-values that it has collected as the next piece of the response. */
    sendKvs: signal,
    abort: signal,
  },
  /** Records that send the I/O thread a batch of key-values for the response of a unary call. See `RemoteKvs`. */
  kvs: {
    begin: json<{ storeFile: string }>(),
    record: bytes(),
    /**
     * Adds a key-value by reference: the payload is its key in the store's file, from which the I/O thread reads it.
     */
    key: bytes(),
    /** Ends the batch of key-values. The I/O thread responds with a `size` record. */
    end: signal,
  },
  /** Each record calls the `StreamCall` method of the same name. */
  stream: {
    sendHeaders: json<{ entries?: MetadataEntries | undefined }>(),
    send: bytes(),
    sendFramed: bytes("count"),
    beginMessage: integers("sizeBytes"),
    sendPiece: bytes(),
    limitUnread: signal,
    limitStalls: signal,
    pauseReading: signal,
    resumeReading: signal,
    end: json<{ status: SentStatus }>(),
  },
  /** Each record calls the `HttpExchange` method of the same name. */
  exchange: {
    begin: json<{ status: number; fields: MetadataEntries; isWhole: boolean }>(),
    read: signal,
    write: bytes(),
    end: bytes(),
    abort: signal,
    refuse: signal,
  },
  /** Records that concern the thread as a whole. Their `id` is 0. */
  thread: {
    /** Begins a graceful shutdown of the HTTP/2 connections. */
    drain: integers("timeoutMs"),
    collectGarbage: signal,
  },
};

/**
 * A record from an I/O thread to the main thread. `Scopes` optionally restricts the type to records of certain scopes.
 */
export type ToMain<Scopes extends keyof typeof toMain = keyof typeof toMain> = RecordOf<typeof toMain, Scopes>;
/**
 * A record from the main thread to an I/O thread. `Scopes` optionally restricts the type to records of certain scopes.
 */
export type ToThread<Scopes extends keyof typeof toThread = keyof typeof toThread> = RecordOf<typeof toThread, Scopes>;

/** The main thread's end of a channel. */
export type MainChannel = Channel<ToMain, ToThread>;
/** An I/O thread's end of a channel. */
export type ThreadChannel = Channel<ToThread, ToMain>;

type Callbacks<Incoming> = Pick<ChannelParts<Incoming, never>, "onRecord" | "notify">;

/** Creates the main thread's end of a channel over the given shared memory. */
export function openMainChannel(memory: ChannelMemory, callbacks: Callbacks<ToMain>): MainChannel {
  return new Channel(memory, { ...callbacks, decoder: new RecordCodec(toMain), encoder: new RecordCodec(toThread) });
}

/** Creates an I/O thread's end of a channel over the given shared memory. */
export function openThreadChannel(memory: ChannelMemory, callbacks: Callbacks<ToThread>): ThreadChannel {
  return new Channel(memory, { ...callbacks, decoder: new RecordCodec(toThread), encoder: new RecordCodec(toMain) });
}

/** Returns sealed metadata with these entries. */
export function metadataOf(entries: MetadataEntries): Metadata {
  const metadata = new Metadata();
  for (const [name, value] of entries) metadata.addWire(name, value);
  return metadata.seal();
}

/** Returns the next ID after `lastId` that is not in use. IDs wrap around at 2³⁰, so that V8 never boxes them. */
export function nextFreeId(lastId: number, used: ReadonlyMap<number, unknown>): number {
  let id = lastId;
  do id = (id + 1) & 0x3fff_ffff;
  while (used.has(id));
  return id;
}
