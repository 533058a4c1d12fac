export { withReason } from "./connect-failure.ts";
export { type ProxyChoice, parseProxy, proxyHeaders, proxyOfEnvironment } from "./proxy-choice.ts";
export { openTunnel } from "./proxy-tunnel.ts";
export { highWaterMark, Routes } from "./routes.ts";
export { lookUpServices, lookupFailure } from "./service-records.ts";
export { addressOf, withoutBrackets } from "./socket-address.ts";
export { patientHosts, SystemHosts } from "./system-hosts.ts";
