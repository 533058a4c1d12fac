/** The project's `.proto` files, loaded by protobufjs, so that the replayer shares no codec with the server. */
import { readFileSync } from "node:fs";
import protobuf from "protobufjs";

/**
 * A decoded protobuf message. Every field outside a `oneof` is present. 64-bit integers are strings, and absent nested
 * messages are `null`.
 */
export type Message = { [field: string]: Value | Value[] };

/** A single value of a field of a message. */
export type Value = null | boolean | number | string | Buffer | Message;

/** The path of a gRPC method, and its codec. */
export interface Codec<Payload> {
  readonly path: string;
  readonly encode: (request: Payload) => Buffer;
  readonly decode: (bytes: Buffer) => Payload;
}

/** A gRPC method that the schema defines. */
export interface Method extends Codec<Message> {
  readonly request: protobuf.Type;
  readonly response: protobuf.Type;
}

/** Parses `.proto` files into one schema. Imports are not followed, so `names` must list every file that is needed. */
export function parseSchema(folder: URL, names: readonly string[]): protobuf.Root {
  const root = new protobuf.Root();
  for (const name of names)
    protobuf.parse(readFileSync(new URL(`${name}.proto`, folder), "utf8"), root, { keepCase: true });

  root.resolveAll();
  return root;
}

const schemaFolder = new URL("../../../../../packages/proto/schema/api/", import.meta.url);

/** The services and messages of etcd's v3 API. */
export const schema = parseSchema(schemaFolder, ["kv", "auth", "rpc", "v3lock", "v3election", "health"]);

/** Returns the method with a name such as `KV.Put`. Throws if there is none. */
export function methodOf(rpc: string): Method {
  const [serviceName = "", name = ""] = rpc.split(".");
  const service = schema.lookupService(serviceName);
  const request = service.methods[name]?.resolvedRequestType;
  const response = service.methods[name]?.resolvedResponseType;
  if (!request || !response) throw new Error(`unknown method ${rpc}`);

  return {
    path: `/${service.fullName.slice(1)}/${name}`,
    request,
    response,
    encode: (message) => Buffer.from(request.encode(request.fromObject(message)).finish()),
    decode: (bytes) => response.toObject(response.decode(bytes), { longs: String, defaults: true }),
  };
}
