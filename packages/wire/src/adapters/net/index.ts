export { isUnreachable, withReason } from "./connect-failure.ts";
export { type ProxyChoice, parseProxy, proxyHeaders, proxyOfEnvironment } from "./proxy-choice.ts";
export { ProxyFallback } from "./proxy-fallback.ts";
export { openTunnel } from "./proxy-tunnel.ts";
export { lookUpServices, lookupFailure } from "./service-records.ts";
export { addressOf, withoutBrackets } from "./socket-address.ts";
export { SystemHosts } from "./system-hosts.ts";
