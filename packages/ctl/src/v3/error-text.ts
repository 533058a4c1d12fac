/**
 * Formats errors as etcd's tools do: an `etcdserver:` message is printed as it is, and other RPC errors as
 * `rpc error: code = …`.
 */
import { EtcdError } from "@etcd-ts/client";
import { grpcCodeNames } from "@etcd-ts/proto";

/** Formats an error in the wording of Go's etcdctl, which scripts rely on. */
export function errorText(error: unknown): string {
  if (!(error instanceof EtcdError)) return error instanceof Error ? error.message : String(error);
  if (error.code === "deadlineExceeded") return "context deadline exceeded";
  if (error.code === "canceled") return "context canceled";
  if (error.message.startsWith("etcdserver: ")) return error.message;
  return `rpc error: code = ${grpcCodeNames[error.grpc] ?? `Code(${error.grpc})`} desc = ${error.message}`;
}
