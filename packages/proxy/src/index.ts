/**
 * The gRPC proxy as a library: `createProxy` registers the proxy's services on a gRPC server. The program's entry point
 * is `adapters/main.ts`.
 */
export type { Registration } from "./cluster-proxy.ts";
export { createProxy, type GrpcProxy, type ProxyParts } from "./create-proxy.ts";
