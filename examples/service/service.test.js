// Runs under Vitest and Jest. An in-memory server stands in for PostgreSQL, and each client for one instance.
import { EtcdServer } from "etcd-ts";
import { TickCoordinator } from "./coordinator.js";
import { openService } from "./service.js";

let server;
beforeEach(async () => {
  server = await EtcdServer.start();
});
afterEach(() => server.stop());

/** Starts an instance whose job takes a minute, and resolves once that job holds the lock. */
async function startLongJob() {
  const client = server.client();
  await client.json().put("config/service", { invoiceMs: 60_000 });

  let onBegin;
  const begun = new Promise((resolve) => {
    onBegin = resolve;
  });
  const service = await openService(client, onBegin);
  const outcome = service.runInvoices().catch((error) => error.name);
  await begun;
  return { client, outcome };
}

test("a tick runs in one instance, even if another gets to it much later", async () => {
  const instances = [1, 2, 3].map(() => new TickCoordinator(server.client()));
  const answers = await Promise.all(instances.map((instance) => instance.shouldRun("report:12:00")));
  expect(answers.filter(Boolean)).toHaveLength(1);

  await server.advance(600_000);
  expect(await new TickCoordinator(server.client()).shouldRun("report:12:00")).toBe(false);
});

test("a change of the settings reaches a running instance", async () => {
  const service = await openService(server.client(), () => {});
  await server.client().json().put("config/service", { invoiceMs: 5 });
  await service.settings.sync();
  expect(service.currentSettings()).toEqual({ invoiceMs: 5 });
});

test("closing an instance interrupts its job, and then frees the lock", async () => {
  const { client, outcome } = await startLongJob();
  await client.close();

  expect(await outcome).toBe("AbortError");
  expect(await server.client().tryLock("invoices")).toBeDefined();
});

test("the lock of a crashed instance is free after its TTL", async () => {
  const { client } = await startLongJob();
  await server.crash(client);
  expect(await server.client().tryLock("invoices")).toBeUndefined();

  await server.advance(11_000);
  expect(await server.client().tryLock("invoices")).toBeDefined();
});
