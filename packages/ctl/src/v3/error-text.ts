/** Formats errors as etcd's tools do: etcd's own messages alone, and all others in gRPC's format. */
import { EtcdError } from "@etcd-ts/client";
import { grpcCodeNames } from "@etcd-ts/proto";

/** Formats an error for display and for scripts. */
export function errorText(error: unknown): string {
  if (!(error instanceof EtcdError)) return error instanceof Error ? error.message : String(error);
  if (error.code === "deadlineExceeded") return "context deadline exceeded";
  if (error.code === "canceled") return "context canceled";
  if (error.message.startsWith("etcdserver: ")) return error.message;
  return `rpc error: code = ${grpcCodeNames[error.grpc] ?? `Code(${error.grpc})`} desc = ${error.message}`;
}
