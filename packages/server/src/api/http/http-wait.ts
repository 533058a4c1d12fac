/** Tells a proposal whether its HTTP client is still waiting. */
import type { IsAwaited } from "../../member/index.ts";
import type { HttpRequest } from "../../ports/index.ts";

/** Returns a function that reports whether the client still waits. A half-close counts only for a late proposal. */
export function httpWaitOf(request: Pick<HttpRequest, "signal" | "connectionSignal">): IsAwaited {
  return (isLate) => !(isLate ? request.signal : (request.connectionSignal ?? request.signal)).aborted;
}
