/** Calls and streams over grpc-js, without retries or size limits. A gRPC error is a result, not an exception. */
import {
  Client,
  type ClientDuplexStream,
  type ClientReadableStream,
  credentials,
  Metadata,
  type StatusObject,
} from "@grpc/grpc-js";
import type { Codec, Message, Method } from "./schema.ts";

/** The response of a unary call, or its error status. */
export type Outcome<Payload = Message> = { value: Payload } | { error: StatusObject };

/** The optional parts of a gRPC call. */
export interface CallOptions {
  readonly metadata?: Readonly<Record<string, string>>;
  readonly authority?: string | undefined;
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal;
}

const channelOptions = {
  "grpc.max_receive_message_length": -1,
  "grpc.max_send_message_length": -1,
  "grpc.enable_retries": 0,
  "grpc.enable_http_proxy": 0,
};

/** The unread messages of a stream, and its final status. */
export class Inbox {
  messages: Message[] = [];
  status: StatusObject | undefined;

  constructor(call: ClientReadableStream<Message>) {
    call.on("data", (message: Message) => this.messages.push(message));
    // Ignore `error` events, because the `status` event reports the same errors.
    call.on("error", () => {});
    call.on("status", (status: StatusObject) => {
      this.status = status;
    });
  }

  /** Removes and returns up to `countMax` messages that match. By default it takes all messages. */
  take(matches: (message: Message) => boolean = () => true, countMax = Infinity): Message[] {
    const taken = this.messages.filter(matches).slice(0, countMax);
    this.messages = this.messages.filter((message) => !taken.includes(message));
    return taken;
  }
}

/** An open streaming call, and what it has received. */
export interface Stream {
  readonly method: Method;
  readonly call: ClientDuplexStream<Message, Message>;
  readonly inbox: Inbox;
}

/** The gRPC channels to one server, one per `:authority`. */
export class Connection {
  readonly endpoint: string;
  readonly #clients = new Map<string, Client>();

  constructor(endpoint: string) {
    this.endpoint = endpoint;
  }

  /** Makes a unary call, by default with a deadline of 10 s. */
  call<Payload>(
    { path, encode, decode }: Codec<Payload>,
    request: Payload,
    options: CallOptions = {},
  ): Promise<Outcome<Payload>> {
    const client = this.#client(options.authority);
    const deadline = Date.now() + (options.timeoutMs ?? 10_000);

    return new Promise((resolve) => {
      const call = client.makeUnaryRequest(
        path,
        encode,
        decode,
        request,
        metadataOf(options),
        { deadline },
        (error, value) => resolve(error === null ? { value: value as Payload } : { error }),
      );
      options.signal?.addEventListener("abort", () => call.cancel());
    });
  }

  /** Opens a stream. For a server stream, pass the request to `call.end`. */
  open(method: Method, options: CallOptions): Stream {
    const call = this.#client().makeBidiStreamRequest(method.path, method.encode, method.decode, metadataOf(options));
    return { method, call, inbox: new Inbox(call) };
  }

  /** Closes every channel to the server. */
  [Symbol.dispose](): void {
    for (const client of this.#clients.values()) client.close();
  }

  #client(authority?: string): Client {
    const name = authority || this.endpoint;
    const options = { ...channelOptions, "grpc.default_authority": name };
    const client = this.#clients.get(name) ?? new Client(this.endpoint, credentials.createInsecure(), options);
    this.#clients.set(name, client);
    return client;
  }
}

function metadataOf(options: CallOptions): Metadata {
  const metadata = new Metadata();
  for (const [name, value] of Object.entries(options.metadata ?? {})) metadata.set(name, value);
  return metadata;
}
