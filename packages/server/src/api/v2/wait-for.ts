/** Lets an HTTP request wait for a rate limit or for memory. HTTP requests have no deadline. */
import { grpcCodes } from "@etcd-ts/proto";
import type { Delay, Refusal } from "../../member/index.ts";
import type { HttpRequest } from "../../ports/index.ts";

const canceled: Refusal = { code: grpcCodes.canceled, message: "context canceled" };

/**
 * Waits for `delay`. Resolves to undefined when the request may proceed, or to a `Refusal` if it is rejected or its
 * client disconnects.
 */
export function waitFor(delay: Delay, http: HttpRequest): Promise<Refusal | undefined> {
  const signal = http.connectionSignal ?? http.signal;
  return new Promise((resolve) => {
    const onAbort = () => abandon() && resolve(canceled);
    signal.addEventListener("abort", onAbort, { once: true });
    const abandon = delay.start(undefined, (refusal) => {
      signal.removeEventListener("abort", onAbort);
      resolve(refusal);
    });
    if (signal.aborted) onAbort();
  });
}
