/**
 * The gRPC proxy as a library: `createProxy` registers the proxy's services on a gRPC server. The program's entry point
 * is `adapters/main.ts`.
 */
export { createProxy } from "./create-proxy.ts";
