// Runs one instance. With DATABASE_URL, it needs only PostgreSQL; otherwise it connects to the cluster at
// ETCD_ENDPOINTS.
import { setTimeout as sleep } from "node:timers/promises";
import { EtcdClient, EtcdServer } from "etcd-ts";
import cron from "node-cron";
import { TickCoordinator } from "./coordinator.js";
import { openService } from "./service.js";

const log = (event, fields) => console.log(JSON.stringify({ time: Date.now(), event, ...fields }));

const stopping = new AbortController();
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => stopping.abort());

function onFailure(error) {
  log("fatal", { error: error.message });
  process.exit(1);
}

const { DATABASE_URL, ETCD_ENDPOINTS = "http://127.0.0.1:2379" } = process.env;
const server = DATABASE_URL ? await EtcdServer.start({ postgres: DATABASE_URL, schema: "etcd", onFailure }) : undefined;
const client = server?.client() ?? new EtcdClient({ endpoints: ETCD_ENDPOINTS });
const service = await openService(client, log);

const coordinator = new TickCoordinator(client);
const report = (context) => log("report", { tick: context.date, token: coordinator.tokenOf(context) });
const task = cron.schedule("* * * * * *", report, { name: "report", distributed: true, runCoordinator: coordinator });
log("ready");

while (!stopping.signal.aborted) {
  try {
    await service.runInvoices(stopping.signal);
  } catch (error) {
    if (stopping.signal.aborted) break;
    log("invoices failed", { error: error.message });
    await sleep(1000);
  }
}

// Shut down in this order: start no new work, finish the running work, and only then close.
await task.stop();
await coordinator.drain();
await client.close();
await server?.stop();
log("stopped");
