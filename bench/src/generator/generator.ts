/**
 * The load generator's process. It runs one job from its parent, and reports the start of the measurement and the
 * results, so that the parent can read the server's CPU time at the same moments. It shares the machine with the
 * server, so it also reports its own CPU use.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { fillKeys, startCalls } from "./call-load.ts";
import { connectLoadClient } from "./connect.ts";
import { startKeepAlives } from "./keepalive-load.ts";
import type { LoadClient } from "./load-client.ts";
import { isV2, type Load } from "./loads.ts";
import { type Measured, Meter } from "./meter.ts";
import { startOpeningWatches } from "./open-watch-load.ts";
import { callsOf } from "./requests.ts";
import { startV2Load } from "./v2-load.ts";
import { startWatchLoad } from "./watch-load.ts";

/** One job for the load generator process. */
export interface Job {
  /** The members' endpoints, over which connections are spread evenly. */
  readonly endpoints: readonly string[];
  readonly load: Load;
  /** Whether to write every key that the load uses before the load starts. */
  readonly fill: boolean;
  /** Duration of the measurement. If it is 0, the initial puts of all keys are measured instead. */
  readonly seconds: number;
  readonly warmUpSeconds: number;
  /** The gRPC client to use: `wire` for our own, or `node` for the one built on node:http2. */
  readonly client: string;
}

/** Messages from the load generator process to its parent. */
export type Report =
  | { readonly kind: "opened" }
  | { readonly kind: "measured"; readonly measured: Measured }
  | { readonly kind: "failed"; readonly reason: string };

const fillClients = 256;

/** Sends a report to the parent process, and resolves once it has been sent, because exiting earlier could lose it. */
function tell(report: Report): Promise<void> {
  return new Promise((resolve) => process.send?.(report, undefined, {}, () => resolve()));
}

async function carryOut(job: Job): Promise<Measured> {
  const { load } = job;
  const meter = new Meter();
  const endpointOf = (index: number): string => job.endpoints[index % job.endpoints.length] as string;
  const count = isV2(load.kind) ? 0 : load.connections;
  const connecting = Array.from({ length: count }, (_, i) => connectLoadClient(endpointOf(i), job));
  const connections = await Promise.all(connecting);
  const fill = {
    clients: Math.max(load.clients, fillClients),
    keyCount: load.keyCount,
    valueBytes: load.valueBytes,
    meter,
  };
  if (job.seconds === 0) {
    meter.open();
    await tell({ kind: "opened" });
    await fillKeys(connections, fill);
    return meter.close();
  }
  if (job.fill && !isV2(load.kind)) await fillKeys(connections, fill);
  return measureWindow(await start(connections, { job, meter }), { job, meter });
}

async function measureWindow(stop: () => void, { job, meter }: { job: Job; meter: Meter }): Promise<Measured> {
  await sleep(job.warmUpSeconds * 1_000);
  meter.open();
  await tell({ kind: "opened" });
  await sleep(job.seconds * 1_000);
  const measured = meter.close();
  stop();
  return measured;
}

async function start(
  connections: readonly LoadClient[],
  { job, meter }: { job: Job; meter: Meter },
): Promise<() => void> {
  const { load, endpoints, fill } = job;
  const { clients, kind, perSecond } = load;
  if (isV2(kind)) return startV2Load(endpoints, { load, meter, fill });
  if (kind === "watch") return startWatchLoad(connections, { load, meter });
  if (kind === "open-watches") return startOpeningWatches(connections, { load, meter });
  if (kind === "keepalive") return startKeepAlives(connections, { clients, meter });
  return startCalls(connections, { clients, meter, perSecond, next: callsOf(kind, load) });
}

process.once("message", (job: Job) => {
  carryOut(job)
    .then((measured) => tell({ kind: "measured", measured }))
    .catch((error) => tell({ kind: "failed", reason: String(error) }))
    .finally(() => process.exit());
});
