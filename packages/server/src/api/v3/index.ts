export type { AuditSearch } from "./audit.ts";
export { relaySearch } from "./audit-relay.ts";
export type { Caller, CallObserver } from "./caller.ts";
export { retryDelayOf } from "./fail-call.ts";
export { KvsBuffer, KvsMemory } from "./kvs-buffer.ts";
export { LocalCallError, LocalCalls } from "./local-calls.ts";
export { type LocalStream, ResponsePiece } from "./local-stream.ts";
export { createCallers, type LoginParts, registerV3 } from "./register-v3.ts";
export { RootLogin, type RootLoginParts } from "./root-login.ts";
