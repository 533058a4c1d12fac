/** Records metrics for in-process calls from the JSON gateway in the same way as for gRPC calls from the network. */
import type { HandledCall } from "@etcd-ts/wire";
import type { Caller } from "./caller.ts";

/** Reports the end of a call: its gRPC status code and, for a unary call, further details. */
export type CallEnded = (code: number, call?: Partial<HandledCall>) => void;

/**
 * Reports the start of a call to the caller's observer, if any. Call the returned function once, when the call ends.
 */
export function observeCall(path: string, { observed, metadata, peer }: Caller): CallEnded {
  if (observed === undefined) return () => {};
  const { observer, clock } = observed;
  const startedMs = clock.nowMs();
  observer.onCallStarted(path, metadata);
  return (code, call = {}) =>
    observer.onCallHandled(path, code, { startedMs, peer, metadata, message: undefined, answerBytes: 0, ...call });
}
