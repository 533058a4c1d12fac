/** Recognizes etcd's Go client (clientv3), whose retries and resumptions members and the proxy rely on. */

/** The metadata of a gRPC request. */
export interface CallMetadata {
  get(name: string): string | undefined;
}

/** Returns whether a call was made with grpc-go, by any library. */
export function usesGrpcGo(metadata: CallMetadata): boolean {
  return /\bgrpc-go\//.test(metadata.get("user-agent") ?? "");
}

/** Returns whether a call has passed the retry interceptor of etcd's Go client, which adds this metadata. */
export function isGoClient(metadata: CallMetadata): boolean {
  return metadata.get("client-api-version") !== undefined && usesGrpcGo(metadata);
}
