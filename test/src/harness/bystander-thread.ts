/**
 * The worker thread of a `Bystander`. It posts one message when it is ready, and posts its report when it receives
 * "stop".
 */
import { setTimeout as sleep } from "node:timers/promises";
import { parentPort, workerData } from "node:worker_threads";
import type { BystanderCommand, BystanderOptions, BystanderReport } from "./bystander.ts";
import { BystanderLease } from "./bystander-lease.ts";
import { BystanderView, type Contact, tickMs } from "./bystander-view.ts";
import { BystanderWatch } from "./bystander-watch.ts";
import { eventually } from "./eventually.ts";

const writeEveryMs = 250;
const probeEveryMs = 1_000;
/** Timeout of a `/health` probe. It is longer than a member takes to detect that it is unhealthy. */
const healthTimeoutMs = 10_000;
const reachTimeoutMs = 2_000;
/**
 * Maximum time without a successful write, or without a healthy member. The limit applies even if faults are expected.
 */
const outageMs = 15_000;

const view = new BystanderView(workerData as BystanderOptions);
const lease = new BystanderLease(view);
const watches: BystanderWatch[] = [];
const probing = new Set<Contact>();
const lastMs = { "acknowledged write": 0, "healthy member": 0 };
let written = 0;

async function write(): Promise<void> {
  const response = await view.call("KV.Put", { key: view.key("counter") });
  if (response === undefined) return;
  written = Math.max(written, Number(response.header.revision));
  lastMs["acknowledged write"] = view.nowMs;
}

/** Fetches a URL and resolves to the HTTP status, or to undefined if the request fails or times out. */
async function statusOf(url: string, timeoutMs: number): Promise<number | undefined> {
  try {
    const response = await fetch(url, { signal: AbortSignal.timeout(timeoutMs) });
    await response.arrayBuffer();
    return response.status;
  } catch {
    return undefined;
  }
}

async function probe(contact: Contact): Promise<void> {
  if (probing.has(contact)) return;
  probing.add(contact);
  const base = `http://${contact.endpoint}`;
  const health = statusOf(`${base}/health`, healthTimeoutMs);
  // `/version` stands in for a client's keepalive ping, because a member responds to it whenever its process is
  // running.
  if ((await statusOf(`${base}/version`, reachTimeoutMs)) === undefined) contact.health = "unreachable";
  else if (contact.health === "unreachable") contact.health = "unhealthy";
  const status = await health;
  probing.delete(contact);
  if (status === 200) {
    contact.health = "healthy";
    lastMs["healthy member"] = view.nowMs;
    return;
  }
  if (contact.health === "healthy") contact.health = "unhealthy";
  const isOutage = status === undefined || status === 503;
  if (isOutage && view.options.expectsFaults === true) view.outageCount++;
  else view.complain(`refusal: /health at ${contact.endpoint}: ${status ?? "no response"}`);
}

function checkOutage(): void {
  for (const what of ["acknowledged write", "healthy member"] as const) {
    if (view.nowMs - lastMs[what] <= outageMs) continue;
    view.complain(`outage: no ${what} for ${outageMs} ms`);
    lastMs[what] = view.nowMs;
  }
}

async function finish(): Promise<BystanderReport> {
  clearInterval(writing);
  clearInterval(checking);
  try {
    await eventually("the lock is read", async () => (await lease.checkLock()) || undefined);
    await eventually(
      "the last event arrives",
      async () => watches.every((one) => one.revision >= written) || undefined,
    );
  } catch (error) {
    view.complain(`at the end: ${String(error)}`);
  }
  clearInterval(ticking);
  await lease.release();
  const { slowestRenewalMs, renewalCount } = lease;
  const eventCount = watches.reduce((sum, watch) => sum + watch.eventCount, 0);
  const { problems, excused, outageCount, pausedMs } = view;
  return { problems, excused, outageCount, pausedMs, slowestRenewalMs, renewalCount, eventCount };
}

// Probe before the lease is granted, because loading `fetch` and connecting take long enough to make the first renewal
// late.
await Promise.all(view.contacts.map(probe));
await eventually("the first write succeeds", () => write().then(() => written || undefined));
for (const index of view.contacts.keys()) watches.push(new BystanderWatch(view, { index, revision: written - 1 }));
const ticking = setInterval(() => {
  view.tick();
  lease.tick();
  for (const watch of watches) watch.tick(written);
}, tickMs);
const writing = setInterval(() => void write(), writeEveryMs);
const checking = setInterval(() => {
  checkOutage();
  void lease.checkLock();
  for (const contact of view.contacts) void probe(contact);
}, probeEveryMs);
await eventually("the bystander holds its lock and watches", async () => {
  await sleep(tickMs);
  return (lease.isHeld && lease.renewalCount > 0 && watches.every(({ eventCount }) => eventCount > 0)) || undefined;
});
parentPort!.on("message", (command: BystanderCommand) => {
  if (command === "stop") void finish().then((report) => parentPort!.postMessage(report));
  else view.follow(command);
});
parentPort!.postMessage("ready");
