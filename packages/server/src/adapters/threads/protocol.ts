/** The protocol between the main thread and an I/O thread: the kinds of records in their channel, and the messages beside it. */
import type { Socket } from "node:net";
import { Metadata, type PeerInfo, type WireLimits } from "@etcd-ts/wire";
import type { LogFields, Logger } from "../../ports/index.ts";
import type { TlsSnapshot } from "../tls/tls-context.ts";

/** Records about a connection, whose ID the main thread chose. Those of HTTP/1.1 relay its bytes, in both directions. */
export const connectionKinds = {
  /** The handshake is complete. The payload is an `Opening`. */
  open: 1,
  data: 2,
  /** The sender has no more bytes. */
  end: 3,
  /** To the I/O thread: close the socket. From it: the socket is closed. */
  close: 4,
  /** Asks the main thread for a `confirmed` once it has passed on the connection's earlier records. The I/O thread confirms each `data`. */
  confirm: 5,
  confirmed: 6,
  /** The entries of the metadata of the connection's following calls. */
  metadata: 7,
  /** The `HttpHead` of the connection's next exchange. */
  httpHead: 8,
} as const;

/** Records to the main thread about a gRPC call or an HTTP/2 exchange, whose ID the I/O thread chose. */
export const requestKinds = {
  /** Arguments: connection, route, and timeout in milliseconds or -1. The payload is the request of a unary call. */
  call: 16,
  /** Arguments: connection, and 1 if the body is too large. */
  exchange: 17,
  message: 18,
  halfClose: 19,
  /** The client or a deadline has ended it. Argument: the status code. */
  cancel: 20,
  /** A unary call failed before its request was complete. Arguments: connection, route, status code. */
  rejected: 21,
  /** Says that the call has room, in response to a `confirm`. */
  confirmed: 22,
  /** The response to the `end` of a batch of key-values. Argument: the size of all so far, or -1. */
  kvsSize: 23,
} as const;

/** Records to the I/O thread about a call or exchange. Most are a method of `UnaryCall`, `StreamCall` or `HttpExchange`. */
export const responseKinds = {
  reply: 32,
  /** The entries of the trailers of the following `reply`. */
  trailers: 33,
  /** Fails a unary call, or ends a stream. The payload is a `SentStatus`. */
  finish: 34,
  /** Begins a message that is sent in pieces. Argument: its size. */
  beginPieces: 35,
  piece: 36,
  abort: 37,
  headers: 38,
  send: 39,
  /** Argument: the number of messages. */
  sendFramed: 40,
  limitUnread: 41,
  limitStalls: 42,
  pauseReading: 43,
  resumeReading: 44,
  /** Asks for a `confirmed` once the call has room for more. */
  confirm: 45,
  /** The payload is the response's fields. Arguments: the status, and 1 if there is no body. */
  beginHttp: 46,
  refuse: 47,
} as const;

/** Records to the I/O thread about the key-values of a unary call's response: see `RemoteKvs`. */
export const kvsKinds = {
  /** Begins a batch. The payload is the path of the store's file. */
  begin: 48,
  record: 49,
  /** The payload is the key of a record in that file. */
  key: 50,
  end: 51,
  send: 52,
} as const;

/** Records about the thread as a whole. */
export const threadKinds = {
  /** From the I/O thread. Arguments: bytes received, bytes sent and streams shed since the last report. */
  report: 64,
  /** Begins a graceful shutdown of the HTTP/2 connections. Argument: its timeout in milliseconds. */
  drain: 65,
  drained: 66,
  /** Memory is short: collect garbage. */
  collect: 67,
  /** From the I/O thread, once it has loaded its program. */
  started: 68,
} as const;

/** Words of the memory that all threads share. From `held` on, each I/O thread has one: the KiB that its streams buffer. */
export const sharedWords = { refusesUploads: 0, isUnderPressure: 1, held: 2 } as const;

/** The payload of an `open` record. */
export interface Opening {
  readonly protocol: "http1" | "http2";
  /** Whether the client uses no TLS on an address that also has it. */
  readonly isPlain: boolean;
  readonly peer: PeerInfo;
}

/** The entries of metadata, with values as they are on the wire. */
export type MetadataEntries = readonly (readonly [name: string, wireValue: string])[];

/** The payload of a `finish` record. */
export interface SentStatus {
  readonly code: number;
  readonly message: string;
  readonly metadata?: MetadataEntries | undefined;
}

/** The settings of an I/O thread's gRPC server. */
export interface ThreadSettings {
  /** The position of a route is its number in records. */
  readonly routes: readonly { readonly path: string; readonly kind: "unary" | "stream" }[];
  readonly limits: Partial<WireLimits>;
  /** The budgets of all threads together; infinite without a memory limit. */
  readonly budgets: { readonly uploadBytes: number; readonly connectionBytes: number; readonly responseBytes: number };
  readonly shared: Int32Array;
  /** This thread's position among them. */
  readonly index: number;
}

/** The settings of a listener, as an I/O thread applies them. */
export interface ListenerSettings {
  readonly tls: TlsSnapshot | undefined;
  readonly allowsPlain: boolean;
  /** The limit of HTTP request bodies; undefined if the listener serves only gRPC. */
  readonly bodySizeMax: number | undefined;
}

/** The messages to an I/O thread. 0 is the notification of its channel. */
export type ThreadCommand =
  | 0
  /** Sent before the first connection of a listener, and whenever its certificates have changed. */
  | { readonly listener: number; readonly settings: ListenerSettings }
  | { readonly listener: number; readonly id: number; readonly socket: Socket }
  | { readonly listener: number; readonly closes: true };

/** The messages from an I/O thread: the notification of its channel, or a line for the log. */
export type ThreadMessage =
  | 0
  | { readonly level: keyof Logger; readonly message: string; readonly fields: LogFields | undefined };

/** Returns the payload that carries a value. Only rare records have one. */
export function encodeJson(value: unknown): Uint8Array {
  return Buffer.from(JSON.stringify(value));
}

/** Returns the value in a payload from `encodeJson`. */
export function decodeJson<T>({ buffer, byteOffset, length }: Uint8Array): T {
  return JSON.parse(Buffer.from(buffer, byteOffset, length).toString()) as T;
}

/** Returns sealed metadata with these entries. */
export function metadataOf(entries: MetadataEntries): Metadata {
  const metadata = new Metadata();
  for (const [name, value] of entries) metadata.addWire(name, value);
  return metadata.seal();
}
