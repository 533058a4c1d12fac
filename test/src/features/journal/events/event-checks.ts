/** Runs each row of the table of database events under a service's load, and makes the checks that all rows share. */
import assert from "node:assert/strict";
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { EtcdServer } from "@etcd-ts/embedded";
import { type Check, eventually, expectNoComplaints, type Resources } from "../../../harness/index.ts";
import { type DatabaseEvent, databaseEvents } from "./event-table.ts";
import { LoadedService } from "./loaded-service.ts";
import { ShopDatabase } from "./shop-database.ts";

const shortTtlSeconds = 3;
/** The time in which a short TTL must end once the service works again. It allows for elections on a busy machine. */
const expiryMsMax = 15_000;

/** Returns a check for each event. `root` is the folder of a built release to test, or empty for the working tree. */
export function eventChecks(root: string): Check[] {
  return databaseEvents.map((event) => ({
    name: `events: ${event.name}`,
    needs: event.needs ?? [],
    isInSample: event.isInSample ?? false,
    run: (resources) => checkEvent(event, { resources, root }),
  }));
}

async function checkEvent(event: DatabaseEvent, { resources, root }: { resources: Resources; root: string }) {
  const library = root === "" ? { EtcdServer } : await import(pathToFileURL(resolve(root, "dist/index.js")).href);
  const database = await ShopDatabase.start(resources);
  await event.prepare?.(database);
  const orders = await database.dumpOrders();

  const service = new LoadedService(library.EtcdServer, database);
  resources.defer(() => expectNoComplaints([...service.complaints, ...service.failures]));
  resources.defer(() => service.stop());
  service.acceptDataLoss = event.acceptDataLoss ?? true;
  await service.start();
  await service.client.put("long", "1", { ttlSeconds: 600 });
  await service.expectProgress();

  await service.client.put("short/before", "1", { ttlSeconds: shortTtlSeconds });
  await event.happen({ database, service, resources });
  await service.expectProgress();

  await service.client.put("short/after", "1", { ttlSeconds: shortTtlSeconds });
  await service.replaceOldest();
  const haveExpired = async () => (await service.client.count({ prefix: "short/" })) === 0 || undefined;
  await eventually("the short TTLs end", haveExpired, expiryMsMax);
  await service.expectProgress();
  assert.equal(service.watchEnd, event.endsWatches ? "compacted" : undefined);

  // These instances know of the event only what the database has kept.
  await service.stop();
  await service.start();
  assert.ok(await service.client.get("long"), "a TTL has ended early");

  assert.deepEqual(await database.dumpOrders(), orders);
  return service.summary;
}
