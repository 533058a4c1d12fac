import { after, before, test } from "node:test";
import { EtcdClient } from "@etcd-ts/client";
import { bin, ServerProcess } from "../../harness/index.ts";
import { clientChecks } from "./checks.ts";

const binary = bin("etcd");
let server: ServerProcess;

before(async () => {
  server = await ServerProcess.start({ binary });
});
after(() => server.stop());

for (const { name, run } of clientChecks) {
  test(`EtcdClient against an etcd-ts server: ${name}`, async () => {
    using client = new EtcdClient({ endpoints: server.endpoint });
    await run(client, server.endpoint);
  });
}
