// Registers this instance of a service, and keeps a list of all instances. Closing the client removes the instance at
// once; after a crash, it disappears when its lease expires.
import { EtcdClient } from "etcd-ts";

const client = new EtcdClient({ endpoints: process.env.ETCD_ENDPOINTS ?? "http://127.0.0.1:2379" });
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => client.close());

const address = process.argv[2] ?? `127.0.0.1:${process.pid}`;
const services = client.namespace("services/api/").json();

await services.register(address, { address }, { ttlSeconds: 10, onError: (error) => console.error(error.message) });
const instances = await services.mirror({ prefix: "" });

function printInstances() {
  const addresses = instances.entries().map(({ value }) => value.address);
  console.log(`instances: ${addresses.join(", ")}`);
}

printInstances();
instances.onChange(printInstances);
