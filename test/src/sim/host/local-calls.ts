/**
 * A gRPC server without a network: the v3 API registers its handlers here, and the simulation calls them with encoded
 * messages. Simulated requests thus take the same path through checks, quota, log and encoding as real ones.
 */
import { type MethodInfo, requestMetadata } from "@etcd-ts/proto";
import { Metadata, type ReplyPieces, type StreamCall, type UnaryCall } from "@etcd-ts/wire";

/**
 * Result of a call: a response, or the error's text. `isFinal` is set if the error is the result of a request with an
 * ID.
 */
export type Answer<Response> =
  | { readonly ok: true; readonly response: Response }
  | { readonly ok: false; readonly code: number; readonly text: string; readonly isFinal?: boolean };

const internal = 13;
/**
 * Returns the peer info of a client with a user's certificate. The name is irrelevant while authentication is disabled.
 */
const peerNamed = (commonName: string): UnaryCall["peer"] => ({
  address: "simulation",
  tls: { isVerified: true, certificate: { commonName, dnsNames: [], ipAddresses: [], uris: [] } },
});
const root = peerNamed("root");

/** Modifies requests and responses to imitate a faulty server. */
export interface Tampering {
  /** Changes a request before the server sees it. */
  request?(path: string, request: unknown): unknown;
  /** Changes a response before the client sees it. */
  response?(path: string, response: unknown, request: unknown): unknown;
  /** Returns the messages that the client receives in place of one message of a response stream. */
  message?(path: string, message: unknown): unknown[];
}

/** The user who makes a call, by default root, and the call's metadata. */
export interface CallSettings {
  readonly user?: string;
  readonly metadata?: Metadata;
}

/** Registers gRPC handlers by path, and calls them in process. */
export class LocalCalls {
  readonly #tampering: Tampering;
  readonly #unary = new Map<string, (call: UnaryCall) => void>();
  readonly #streams = new Map<string, (call: StreamCall) => void>();

  constructor(tampering: Tampering = {}) {
    this.#tampering = tampering;
  }

  unary(path: string, handler: (call: UnaryCall) => void): void {
    this.#unary.set(path, handler);
  }

  stream(path: string, handler: (call: StreamCall) => void): void {
    this.#streams.set(path, handler);
  }

  /** Calls a unary method as the user that `as` names, or with its settings. `done` is called at most once. */
  call<Request, Response>(
    method: MethodInfo<Request, Response>,
    request: Request,
    done: (response: Answer<Response>) => void,
    as: string | CallSettings = {},
  ): void {
    const { user, metadata = Metadata.empty }: CallSettings = typeof as === "string" ? { user: as } : as;
    const { path } = method;
    const sent = (this.#tampering.request?.(path, request) ?? request) as Request;
    const succeed = (message: Uint8Array) => {
      const response = method.response.decode(message);
      done({ ok: true, response: (this.#tampering.response?.(path, response, request) ?? response) as Response });
    };
    this.#unary.get(method.path)!({
      ...callParts(method.path),
      ...(user === undefined ? {} : { peer: peerNamed(user) }),
      metadata,
      message: method.request.encode(sent),
      reply: succeed,
      replyWith: (sizeBytes, encode) => {
        const buffer = new Uint8Array(sizeBytes);
        encode(buffer, 0);
        succeed(buffer);
      },
      replyInPieces: (sizeBytes) =>
        collectPieces(sizeBytes, succeed, () => done({ ok: false, code: internal, text: "an answer was given up" })),
      fail: ({ code, message: text, metadata: trailers }) => {
        const isFinal = trailers?.get(requestMetadata.outcome) === "final";
        done(isFinal ? { ok: false, code, text, isFinal } : { ok: false, code, text });
      },
    });
  }

  /** Opens a streaming call. Responses go to `receive`, which returns whether it accepts more. */
  open<Request, Response>(
    method: MethodInfo<Request, Response>,
    receive: { message(response: Response): boolean; end?(text: string): void },
    user?: string,
  ): LocalStream<Request> {
    const stream = new LocalStream<Request>(method, {
      message: (bytes) => {
        const message = method.response.decode(bytes);
        const told = this.#tampering.message?.(method.path, message) ?? [message];
        return told.map((each) => receive.message(each as Response)).every(Boolean);
      },
      end: (text) => receive.end?.(text),
    });
    this.#streams.get(method.path)!(
      user === undefined ? stream.serverSide : { ...stream.serverSide, peer: peerNamed(user) },
    );
    return stream;
  }
}

/** The caller's end of a streaming call. */
export class LocalStream<Request> {
  readonly #method: MethodInfo<Request, unknown>;
  #onMessage: (message: Uint8Array) => void = () => {};
  #onCancel: () => void = () => {};
  #onWritable: () => void = () => {};
  readonly serverSide: StreamCall;

  constructor(
    method: MethodInfo<Request, unknown>,
    receive: { message(bytes: Uint8Array): boolean; end(text: string): void },
  ) {
    this.#method = method;
    let large = { bytes: new Uint8Array(0), filled: 0 };
    this.serverSide = {
      ...callParts(method.path),
      onCancel: (run) => {
        this.#onCancel = run;
      },
      onMessage: (run) => {
        this.#onMessage = run;
      },
      onHalfClose: () => {},
      sendHeaders: () => {},
      send: (message) => receive.message(message),
      sendWith: (sizeBytes, encode) => {
        const message = new Uint8Array(sizeBytes);
        encode(message, 0);
        return receive.message(message);
      },
      sendFramed: (frames) => messagesOf(frames).map(receive.message).every(Boolean),
      beginMessage: (sizeBytes) => {
        large = { bytes: new Uint8Array(sizeBytes), filled: 0 };
      },
      sendPiece: (bytes) => {
        large.bytes.set(bytes, large.filled);
        large.filled += bytes.length;
        return large.filled < large.bytes.length || receive.message(large.bytes);
      },
      limitUnread: () => {},
      limitStalls: () => {},
      onWritable: (run) => {
        this.#onWritable = run;
      },
      end: (status) => receive.end(status?.message ?? ""),
      pauseReading: () => {},
      resumeReading: () => {},
    };
  }

  send(request: Request): void {
    this.#onMessage(this.#method.request.encode(request));
  }

  /** Signals that the caller accepts messages again after backpressure. */
  writable(): void {
    this.#onWritable();
  }

  cancel(): void {
    this.#onCancel();
  }
}

function callParts(path: string) {
  return { path, metadata: Metadata.empty, peer: root, deadlineMs: undefined, cancelled: false, onCancel: () => {} };
}

/** Assembles a response that arrives in pieces. */
function collectPieces(sizeBytes: number, succeed: (message: Uint8Array) => void, giveUp: () => void): ReplyPieces {
  const message = new Uint8Array(sizeBytes);
  let at = 0;
  return {
    write: (bytes) => {
      message.set(bytes, at);
      at += bytes.length;
      if (at === sizeBytes) succeed(message);
      return true;
    },
    onWritable: () => {},
    abort: () => {
      if (at < sizeBytes) giveUp();
    },
  };
}

/** Splits a buffer of consecutive gRPC messages, and returns each without its 5-byte prefix. */
function messagesOf(frames: Uint8Array): Uint8Array[] {
  const messages: Uint8Array[] = [];
  const view = new DataView(frames.buffer, frames.byteOffset, frames.byteLength);
  for (let at = 0; at < frames.length; ) {
    const end = at + 5 + view.getUint32(at + 1);
    messages.push(frames.subarray(at + 5, end));
    at = end;
  }
  return messages;
}
