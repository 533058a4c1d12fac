/**
 * Reads a range, and leaves a member that is partitioned from its peers. The client itself leaves only a member that is
 * dead or frozen: a partitioned one passes health checks, and holds a linearizable read until that times out.
 */
import { type CallOptions, type EtcdClient, EtcdError } from "@etcd-ts/client";
import { grpcCodes, type RangeRequest, type RangeResponse, services } from "@etcd-ts/proto";
import type { WireClock } from "@etcd-ts/wire";

const { Range } = services.KV;
/** How long a read may take before a probe checks whether its member can serve any linearizable read. */
const probeDelayMs = 750;
const probeTimeoutMs = 750;
/** The abort reason after which the client prefers another member, as it does after `AbortSignal.timeout`. */
const stalled = Object.assign(new Error("the member serves no linearizable reads"), { name: "TimeoutError" });

/** The options of the upstream call, and the clock for its probe. */
export interface ReadParts {
  readonly options: CallOptions;
  readonly clock: WireClock;
}

/** Resolves to the response, or rejects with an EtcdError. A read that is merely expensive is never repeated. */
export async function readRange(
  client: EtcdClient,
  range: Partial<RangeRequest>,
  parts: ReadParts,
): Promise<RangeResponse> {
  // Each attempt gets the whole timeout, because the signal aborts when the proxy's client reaches its deadline.
  for (let spareCount = range.serializable ? 0 : client.endpoints.length - 1; spareCount > 0; spareCount--) {
    const response = await readUnlessStalled(client, range, parts);
    if (response !== undefined) return response;
  }
  return client.call(Range, range, parts.options);
}

/** Reads at the preferred member. Resolves to undefined if a read of a single key times out there meanwhile. */
async function readUnlessStalled(
  client: EtcdClient,
  range: Partial<RangeRequest>,
  { options, clock }: ReadParts,
): Promise<RangeResponse | undefined> {
  const [endpoint] = client.endpoints;
  const attempt = new AbortController();
  const cancel = (): void => attempt.abort();
  if (options.signal?.aborted === true) cancel();
  options.signal?.addEventListener("abort", cancel);

  const probe = (): void => {
    const request = { key: range.key ?? Uint8Array.of(0), countOnly: true };
    client.call(Range, request, { endpoint, timeoutMs: probeTimeoutMs }).catch((error: unknown) => {
      if (error instanceof EtcdError && error.grpc === grpcCodes.deadlineExceeded) attempt.abort(stalled);
    });
  };
  const timer = clock.setTimer(probeDelayMs, probe);

  try {
    return await client.call(Range, range, { ...options, signal: attempt.signal });
  } catch (error) {
    if (attempt.signal.reason === stalled) return undefined;
    throw error;
  } finally {
    timer.cancel();
    options.signal?.removeEventListener("abort", cancel);
  }
}
