import assert from "node:assert/strict";
import { test } from "node:test";
import { bin, SeededRandom, ServerProcess } from "../../harness/index.ts";
import { surviveCuts } from "./cuts.ts";
import { surviveOutages } from "./outages.ts";

const binary = bin("etcd");

test("no event is lost or duplicated, and no lock has two holders, while connections are cut", async () => {
  const server = await ServerProcess.start({ binary });
  try {
    const { eventCount, lockCount } = await surviveCuts({ endpoint: server.endpoint, seed: 1, cutCount: 40 });
    assert.ok(eventCount > 0 && lockCount > 0);
  } finally {
    await server.stop();
  }
});

test("no event is lost or duplicated, and no lock has two holders, while members are killed and paused", async () => {
  const { writeCount, lockCount } = await surviveOutages({ random: new SeededRandom(1), rounds: 4 });
  assert.ok(writeCount > 0 && lockCount > 0);
});
