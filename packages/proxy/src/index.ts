/**
 * The gRPC proxy as a library: `createProxy` registers its services on a gRPC server. The process is `adapters/main.ts`.
 */
export type { Registration } from "./cluster-proxy.ts";
export { createProxy, type GrpcProxy, type ProxyParts } from "./create-proxy.ts";
