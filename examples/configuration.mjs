// Example: settings that change without a restart. Reading them is a local lookup, and works during an outage of the
// cluster.
import { EtcdClient } from "etcd-ts";

const client = new EtcdClient({ endpoints: process.env.ETCD_ENDPOINTS ?? "http://127.0.0.1:2379" });
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => client.close());

// A Standard Schema, written by hand so that the example needs no library. With Zod: z.object({ workers:
// z.int().positive() }).
const schema = {
  "~standard": {
    version: 1,
    vendor: "example",
    validate: (value) =>
      Number.isInteger(value?.workers) && value.workers > 0
        ? { value }
        : { issues: [{ message: "must be a positive integer", path: ["workers"] }] },
  },
};
const defaults = { workers: 1 };

const config = await client.json(schema).mirror({ prefix: "config/" }, { onError: (e) => console.log(e.message) });

function printSettings() {
  const { workers } = config.get("config/web")?.value ?? defaults;
  console.log(`workers: ${workers}`);
}

printSettings();
config.onChange(printSettings);
