/**
 * Builds the error for a watch that a member cancelled. The cancellation arrives in a WatchResponse, not as the gRPC
 * status of the stream.
 */
import { errorCodeOfText, grpcCodeNames, grpcCodes, type WatchResponse, wireErrors } from "@etcd-ts/proto";
import { EtcdError } from "./etcd-error.ts";

/**
 * Returns the EtcdError for a cancelled watch. The reason may be in Go's format:
 * `rpc error: code = PermissionDenied desc = …`.
 */
export function errorOfCancel({
  compactRevision,
  cancelReason,
}: Pick<WatchResponse, "compactRevision" | "cancelReason">): EtcdError {
  if (compactRevision > 0) return new EtcdError(wireErrors.compacted, { compactRevision });
  const [, name = "", described = ""] = /^rpc error: code = (\w+) desc = (.*)$/s.exec(cancelReason) ?? [];
  const text = described === "" ? cancelReason : described;
  if (text === "") return new EtcdError({ grpc: grpcCodes.canceled, text: wireErrors.watchCanceled.text });
  const known = errorCodeOfText(text);
  const grpc = (grpcCodeNames as readonly string[]).indexOf(name);
  const fallback = known === undefined ? grpcCodes.unknown : wireErrors[known].grpc;
  return new EtcdError({ grpc: grpc < 0 ? fallback : grpc, text });
}
