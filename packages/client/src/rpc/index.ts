export { Backoff } from "./backoff.ts";
export { type CallOptions, checkCallOptions } from "./call-options.ts";
export { Caller, type CallerOptions, closedError } from "./caller.ts";
export type { Identity } from "./credentials.ts";
export { type ErrorCode, EtcdError, throwAtCaller } from "./etcd-error.ts";
export { MessageStream } from "./message-stream.ts";
export { isStaleToken, isTransient } from "./retry-rules.ts";
export { StreamCall, type StreamListener } from "./stream-call.ts";
export { errorOfCancel } from "./watch-cancel.ts";
