/** Creates the components that protect a member from overload, and declares the scheduler's metrics. */
import type { Member } from "../../member/index.ts";
import { FairScheduler } from "./fair-scheduler.ts";
import { MemoryGuard } from "./memory-guard.ts";

/** A member's read scheduler and memory guard, shared by all APIs. */
export interface Overload {
  readonly scheduler: FairScheduler;
  readonly memory: MemoryGuard;
}

/** Creates the read scheduler and the memory guard of a member. */
export function createOverload({ local, log, requests, space }: Member): Overload {
  const { ports } = local;
  const { store, v2 } = local.state;
  const { replicatedLog } = log;
  const { clock, metrics } = ports;
  const memory = new MemoryGuard(ports, {
    freedRevision: () => (store.isCompacting ? undefined : store.compactRevision),
    fit: (use) => space.fitHistory(use),
  });
  const scheduler = new FairScheduler({
    clock,
    writeCount: () => store.currentRevision + v2.index,
    isWriteInFlight: () => requests.pendingCount > 0 || replicatedLog.hasUnapplied === true,
    onWorked: (ms) => memory.worked(ms),
  });
  metrics.gaugeOf(
    { name: "etcd_server_reads_queued", help: "Reads that wait for their turn on the thread." },
    () => scheduler.queuedCount,
  );
  metrics.counterOf(
    { name: "etcd_server_reads_throttled_seconds_total", help: "Time for which long reads paused for writes." },
    () => scheduler.throttledMs / 1000,
  );
  metrics.gaugeOf(
    { name: "etcd_server_requests_waiting", help: "Requests that wait for memory or for a rate limit." },
    () => memory.queue.count,
  );
  metrics.counterOf(
    { name: "etcd_server_requests_delayed_total", help: "Requests that had to wait for memory or for a rate limit." },
    () => memory.queue.delayedCount,
  );
  return { scheduler, memory };
}
