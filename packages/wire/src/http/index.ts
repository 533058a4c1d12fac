export type { HttpExchange, HttpService, MessageBoundary } from "./exchange.ts";
export { HttpCall } from "./http-call.ts";
export { type HttpHead, readHttpHead } from "./http-head.ts";
