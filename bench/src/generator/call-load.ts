/**
 * Closed-loop clients, as in etcd's benchmark tool: each waits for its response before the next call. Client k uses
 * connection k modulo the number of connections.
 */
import type { LoadClient } from "./load-client.ts";
import type { Meter } from "./meter.ts";
import { type Call, keyOf, putRequest, valueOfSize } from "./requests.ts";

/**
 * The step between the keys that `fillKeys` puts. It is coprime to every power of ten, so each key is put once, in
 * scattered order.
 */
const keyStride = 611_953;

/**
 * Runs `clients` clients until the returned function is called. `perSecond` caps their total rate. A client stops if a
 * call fails.
 */
export function startCalls(
  connections: readonly LoadClient[],
  options: { clients: number; next: () => Call; meter: Meter; perSecond?: number | undefined },
): () => void {
  const { clients, next, meter, perSecond } = options;
  const pace = perSecond === undefined ? undefined : new Throttle(perSecond);
  let stopped = false;
  for (let index = 0; index < clients; index++) {
    const connection = connections[index % connections.length] as LoadClient;
    let startedMs = 0;
    const answered = (error: string | undefined): void => {
      if (stopped) return;
      if (error === undefined) meter.record(performance.now() - startedMs);
      else meter.fail(error);
      if (error === undefined) goOn();
    };
    const issue = (dueMs: number): void => {
      const { path, request } = next();
      startedMs = dueMs;
      connection.unary(path, request, answered);
    };
    const goOn = (): void => (pace === undefined ? issue(performance.now()) : pace.wait(issue));
    goOn();
  }
  return () => {
    stopped = true;
  };
}

/**
 * Schedules requests at a fixed rate. The latency of a late request counts from its scheduled time, as a user would
 * experience it.
 */
class Throttle {
  readonly #intervalMs: number;
  #dueMs = performance.now();

  constructor(perSecond: number) {
    this.#intervalMs = 1_000 / perSecond;
  }

  /** Calls `run` at the next scheduled time, and passes it the time from which the request's latency is measured. */
  wait(run: (dueMs: number) => void): void {
    const dueMs = this.#dueMs;
    this.#dueMs += this.#intervalMs;
    const leftMs = dueMs - performance.now();
    if (leftMs <= 0) run(dueMs);
    else setTimeout(() => run(performance.now()), leftMs);
  }
}

/** Puts keys 0 to `keyCount - 1` once each, and resolves when all have completed. The meter records every put. */
export function fillKeys(
  connections: readonly LoadClient[],
  options: { clients: number; keyCount: number; valueBytes: number; meter: Meter },
): Promise<void> {
  const { clients, keyCount, valueBytes, meter } = options;
  const value = valueOfSize(valueBytes);
  let begun = 0;
  let ended = 0;
  return new Promise((resolve, reject) => {
    const issue = (connection: LoadClient): void => {
      if (begun === keyCount) return;
      const key = keyOf((begun++ * keyStride) % keyCount);
      const startedMs = performance.now();
      connection.unary("/etcdserverpb.KV/Put", putRequest(key, value), (error) => {
        if (error !== undefined) return reject(new Error(error));
        meter.record(performance.now() - startedMs);
        if (++ended === keyCount) return resolve();
        issue(connection);
      });
    };
    for (let index = 0; index < clients; index++) issue(connections[index % connections.length] as LoadClient);
  });
}
