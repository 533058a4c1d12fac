/** Checks that the bystander reports a lost lock and a missed event, and nothing on an undisturbed cluster. */
import assert from "node:assert/strict";
import { after, describe, it } from "node:test";
import { Bystander } from "./bystander.ts";
import { ProcessCluster } from "./process-cluster.ts";

const cluster = await ProcessCluster.start(1);
const { client } = cluster.members[0]!;
const start = (prefix: string) => Bystander.start({ endpoints: [cluster.endpoints], prefix, ttlSeconds: 10 });

describe("Bystander", { concurrency: true }, () => {
  after(() => cluster.stop());

  it("the bystander renews its lease, receives events and reports no problem on an undisturbed cluster", async () => {
    const { problems, renewalCount, eventCount } = await (await start("a/")).stop();
    assert.deepEqual(problems, []);
    assert.ok(renewalCount > 0 && eventCount > 0);
  });

  it("the bystander reports a lost lock and a missed event when another client deletes its keys", async () => {
    const bystander = await start("b/");
    await client.call("KV.DeleteRange", { key: Buffer.from("b/"), rangeEnd: Buffer.from("b0") });
    const { problems } = await bystander.stop();
    assert.match(problems.join("\n"), /lost lock/);
    assert.match(problems.join("\n"), /missed event/);
  });
});
