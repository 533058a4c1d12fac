export { createGateway, type GatewayParts, gatewayCallerOf } from "./gateway.ts";
export { type GatewayDialect, gatewayOf34, gatewayOf37, guardedGateway } from "./gateway-dialect.ts";
export { readsOnly } from "./reads-only.ts";
export { webSocketPaths } from "./websocket-call.ts";
export { WholeLines } from "./whole-lines.ts";
