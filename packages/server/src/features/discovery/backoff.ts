/**
 * Retries a request while the discovery service is unavailable, with exponential backoff from 2 to 256 seconds and
 * practically without limit, as etcd does. The operator who bootstraps the cluster sees the warnings and can stop the
 * member.
 */
import { waitMs } from "../../lib/wait.ts";
import type { Clock, Logger } from "../../ports/index.ts";

const doublingsMax = 8;
const retriesMax = 2 ** 32 - 1;

/** Thrown when the discovery service is temporarily unavailable, so that a retry may succeed. */
export class ServiceUnavailableError extends Error {
  override readonly name = "ServiceUnavailableError";
}

export class Backoff {
  readonly #ports: { readonly clock: Clock; readonly log: Logger };
  #retries = 0;

  constructor(ports: { readonly clock: Clock; readonly log: Logger }) {
    this.#ports = ports;
  }

  /** Retries `attempt` while it rejects with `ServiceUnavailableError`; rethrows other errors. */
  async retry<T>(step: string, attempt: () => Promise<T>): Promise<T> {
    const { clock, log } = this.#ports;
    while (this.#retries < retriesMax) {
      try {
        const outcome = await attempt();
        this.#retries = 0;
        return outcome;
      } catch (error) {
        if (!(error instanceof ServiceUnavailableError)) throw error;
        this.#retries++;
        const seconds = 2 ** Math.min(this.#retries, doublingsMax);
        const fields = { reason: step, error: error.message, backoff: `${seconds}s` };
        log.warn("retry connecting to discovery service", fields);
        await waitMs(clock, seconds * 1_000);
      }
    }
    throw new Error("discovery: too many retries");
  }
}
