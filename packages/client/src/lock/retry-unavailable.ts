/** Retries the requests of locks and elections, all of which are idempotent, during an outage. */
import { grpcCodes } from "@etcd-ts/proto";
import { Backoff, type Caller, EtcdError } from "../rpc/index.ts";

/** Repeats a request, with backoff, while it fails with the gRPC status Unavailable. Rejects when the signal aborts. */
export async function retryUnavailable<Result>(
  caller: Caller,
  { run, signal }: { readonly run: () => Promise<Result>; readonly signal: AbortSignal | undefined },
): Promise<Result> {
  const backoff = new Backoff(caller.ports.random, { minMs: 50, maxMs: 500 });
  for (;;) {
    try {
      return await run();
    } catch (error) {
      if (!(error instanceof EtcdError && error.grpc === grpcCodes.unavailable)) throw error;
    }
    await caller.pause(backoff.next(), signal);
  }
}
