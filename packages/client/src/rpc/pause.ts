/** A delay that an AbortSignal can cancel. */
import { grpcCodes } from "@etcd-ts/proto";
import type { WireClock } from "@etcd-ts/wire";
import { EtcdError } from "./etcd-error.ts";

/** Resolves after `delayMs`, or rejects with `canceled` if the signal aborts first. */
export function pause(
  clock: WireClock,
  { delayMs, signal }: { delayMs: number; signal?: AbortSignal | undefined },
): Promise<void> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => {
      timer.cancel();
      reject(new EtcdError({ grpc: grpcCodes.canceled, text: "context canceled" }, { cause: signal?.reason }));
    };
    const timer = clock.setTimer(delayMs, () => {
      signal?.removeEventListener("abort", onAbort);
      resolve();
    });
    if (signal?.aborted === true) onAbort();
    else signal?.addEventListener("abort", onAbort);
  });
}
