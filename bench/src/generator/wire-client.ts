/**
 * Implements `LoadClient` with packages/wire. A call costs a few microseconds, which leaves most CPU time to the
 * server.
 */
import type { ConnectionOptions } from "node:tls";
import { AuthenticateRequest, AuthenticateResponse } from "@etcd-ts/proto";
import { GrpcClient, Metadata } from "@etcd-ts/wire";
import { connect, NodeClock } from "@etcd-ts/wire/node";
import { hastyClock, oneByOne, PingingStream } from "./go-like-client.ts";
import type { LoadClient } from "./load-client.ts";
import { benchUser, type Load } from "./loads.ts";

const gatheringClock = new NodeClock();
/**
 * The client's HTTP/2 flood limits. They are off, because Go etcd sends a ping and a window update for nearly every
 * call.
 */
const limits = { idleFrameBurst: Number.POSITIVE_INFINITY, idleFramesPerSecond: Number.POSITIVE_INFINITY };
const empty = new Uint8Array(0);

/** The options of a connection: TLS, authentication, and whether it behaves like grpc-go. */
export type WireOptions = Pick<Load, "isSecure" | "hasAuth" | "isGoLike"> & {
  readonly tls?: ConnectionOptions | undefined;
};

/** Opens a connection, and resolves after its first call, so that no load measures the connection setup. */
export async function connectWire(
  endpoint: string,
  { isSecure, hasAuth, isGoLike, tls = isSecure ? { rejectUnauthorized: false } : undefined }: WireOptions = {},
): Promise<LoadClient> {
  const [host = "", port = ""] = endpoint.split(":");
  const socket = await connect({ host, port: Number(port), isDirect: true, ...(tls && { tls }) });
  const stream = isGoLike ? new PingingStream(socket) : socket;
  const clock = isGoLike ? hastyClock : gatheringClock;
  const client = new GrpcClient(stream, { clock, authority: endpoint, limits });
  const call = (path: string, request: Uint8Array) =>
    new Promise<Uint8Array>((resolve, reject) => {
      client.unary(path, request, {}, (result) => {
        if (result.ok) resolve(result.message);
        else reject(new Error(`${result.code} ${result.message}`));
      });
    });
  const options = hasAuth ? { metadata: await logIn(call) } : {};
  if (!hasAuth) await call("/etcdserverpb.Maintenance/Status", empty);
  const calls: LoadClient = {
    unary: (path, request, done) => {
      client.unary(path, request, options, (result) => {
        if (result.ok) done(undefined, result.message);
        else done(`${result.code} ${result.message}`, empty);
      });
    },
    bidi: (path, { onMessage, onEnd }) => {
      const stream = client.stream(path, options, {
        onMessage,
        onEnd: ({ code, message }) => onEnd(`${code} ${message}`),
      });
      return { send: (message) => void stream.send(message), cancel: () => stream.cancel() };
    },
    close: () => client.close(),
  };
  return isGoLike ? oneByOne(calls) : calls;
}

/** Logs in, and returns the metadata that authenticates later calls. */
async function logIn(call: (path: string, request: Uint8Array) => Promise<Uint8Array>): Promise<Metadata> {
  const response = await call("/etcdserverpb.Auth/Authenticate", AuthenticateRequest.encode(benchUser));
  return Metadata.of([["token", AuthenticateResponse.decode(response).token]]);
}
