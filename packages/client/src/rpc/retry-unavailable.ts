/** Retries idempotent requests, such as those of locks and elections, during an outage. */
import { grpcCodes } from "@etcd-ts/proto";
import { Backoff } from "./backoff.ts";
import type { Caller } from "./caller.ts";
import { EtcdError } from "./etcd-error.ts";
import { isStaleToken } from "./retry-rules.ts";

/**
 * Repeats a request, with backoff, while the cluster is unavailable. Rejects when the signal aborts, which it must do
 * when the request's own timeout has passed.
 */
export async function retryUnavailable<Result>(
  caller: Caller,
  { run, signal }: { readonly run: () => Promise<Result>; readonly signal: AbortSignal | undefined },
): Promise<Result> {
  const backoff = new Backoff(caller.ports.random, { minMs: 50, maxMs: 500 });
  for (;;) {
    try {
      return await run();
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      // A stream whose token was rejected logs in when it is opened again.
      if (!isOutage(error) && !(isStaleToken(error) && caller.hasPassword)) throw error;
    }
    await caller.pause(backoff.next(), signal);
  }
}

/** A member without a leader ends a write after its own timeout, by default 7 s, and reports an exceeded deadline. */
function isOutage({ grpc, code, endpoint }: EtcdError): boolean {
  // A member that shuts down may cancel or reset its calls.
  if (code === "canceled" || grpc === grpcCodes.internal) return endpoint !== undefined;
  return grpc === grpcCodes.unavailable || code === "deadlineExceeded";
}
