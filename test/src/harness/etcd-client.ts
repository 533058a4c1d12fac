/**
 * A plain etcd v3 client on @grpc/grpc-js and the .proto files of the npm package `etcd3`. It shares no code with this
 * project's transport and codecs, so that their bugs cannot cancel out. Messages are in proto-loader's format:
 * camelCase, 64-bit integers as decimal strings, bytes as Buffer.
 */
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import * as grpc from "@grpc/grpc-js";
import { loadSync, type MethodDefinition } from "@grpc/proto-loader";
import type { TlsClientOptions } from "./tls-files.ts";

/** A message as proto-loader decodes it; it is untyped because the schema is loaded at run time. */
// biome-ignore lint/suspicious/noExplicitAny: the messages are described at run time only.
export type Message = any;

/** A bidirectional stream. Errors end it, and the caller must handle its `error` events. */
export type Stream = grpc.ClientDuplexStream<Message, Message>;

const protoFolder = join(dirname(createRequire(import.meta.url).resolve("etcd3/package.json")), "proto");
const definitions = loadSync(join(protoFolder, "rpc.proto"), {
  longs: String,
  enums: String,
  defaults: true,
  arrays: true,
  includeDirs: [protoFolder],
});

/** A test client with one gRPC connection to one server. */
export class EtcdClient {
  readonly #client: grpc.Client;
  /** The auth token that is sent with every call and new stream while it is set. */
  token: string | undefined;

  /**
   * Creates a client that connects on its first call. With `tls`, the server's certificate must name `localhost`,
   * because SNI allows no IP address. An endpoint of the form `ipv4:HOST:PORT,HOST:PORT` balances the calls by round
   * robin.
   */
  constructor(endpoint: string, tls?: TlsClientOptions) {
    this.#client = new grpc.Client(endpoint, credentialsOf(tls), {
      ...(tls && { "grpc.ssl_target_name_override": "localhost" }),
      ...(endpoint.startsWith("ipv4:") && { "grpc.service_config": '{"loadBalancingConfig":[{"round_robin":{}}]}' }),
      "grpc.use_local_subchannel_pool": 1,
      "grpc.max_receive_message_length": -1,
      "grpc.max_send_message_length": -1,
      "grpc.initial_reconnect_backoff_ms": 20,
      "grpc.max_reconnect_backoff_ms": 200,
    });
  }

  /** Calls a method such as `KV.Put`. Rejects with grpc-js's error, whose `code` and `details` are the server's. */
  call(method: string, request: Message, timeoutMs = 10_000): Promise<Message> {
    const { path, requestSerialize, responseDeserialize } = methodOf(method);
    const deadline = Date.now() + timeoutMs;
    const metadata = this.#metadataOf({});
    return new Promise((resolve, reject) => {
      this.#client.makeUnaryRequest(
        path,
        (message: Message) => requestSerialize(message),
        responseDeserialize,
        request,
        metadata,
        { deadline },
        (error, response) => (error ? reject(error) : resolve(response)),
      );
    });
  }

  /** Opens a stream of `Watch.Watch` or `Lease.LeaseKeepAlive`. */
  stream(method: string, metadata: Readonly<Record<string, string>> = {}): Stream {
    const { path, requestSerialize, responseDeserialize } = methodOf(method);
    return this.#client.makeBidiStreamRequest(
      path,
      (message: Message) => requestSerialize(message),
      responseDeserialize,
      this.#metadataOf(metadata),
    );
  }

  #metadataOf(entries: Readonly<Record<string, string>>): grpc.Metadata {
    const metadata = new grpc.Metadata();
    for (const [name, value] of Object.entries(entries)) metadata.set(name, value);
    if (this.token !== undefined) metadata.set("token", this.token);
    return metadata;
  }

  /** Closes the connection, which fails in-flight calls. */
  close(): void {
    this.#client.close();
  }
}

function credentialsOf(tls: TlsClientOptions | undefined): grpc.ChannelCredentials {
  if (tls === undefined) return grpc.credentials.createInsecure();

  const { ca, key, cert, rejectUnauthorized = true } = tls;
  return grpc.credentials.createSsl(ca, key, cert, { rejectUnauthorized });
}

function methodOf(name: string): MethodDefinition<Message, Message> {
  const [service = "", method = ""] = name.split(".");
  const found = (definitions[`etcdserverpb.${service}`] as Record<string, MethodDefinition<Message, Message>>)[method];
  if (found === undefined) throw new Error(`no method ${name}`);
  return found;
}
