/**
 * Checks that writes succeed without retries while database connections are reset and a synchronous standby is
 * promoted.
 */
import assert from "node:assert/strict";
import { type CheckContext, CountedWriters, EtcdClient, startJournalServer } from "../../harness/index.ts";
import { DatabaseArena } from "../../resilience/chaos/index.ts";

/**
 * Server flags that raise the request timeout to 25 s, because this failover includes the base backup for a new
 * standby.
 */
const flags = ["--election-timeout=10000"];
const deadlineMs = 30_000;

/** Rejects unless every write succeeds and is applied exactly once. Returns a summary. */
export async function checkFailover({ defer }: CheckContext): Promise<string> {
  const arena = await DatabaseArena.start("synchronous");
  defer(() => arena.stop());

  const { env } = await arena.place("n1");
  const server = await startJournalServer({ url: env!["ETCD_JOURNAL_URL"]!, flags });
  defer(() => server.stop());
  const client = new EtcdClient(server.endpoint);
  defer(() => client.close());

  const put = (key: string) => client.call("KV.Put", { key: Buffer.from(key) }, deadlineMs);
  const writers = new CountedWriters([put, put, put, put]);
  defer(() => writers.stop());

  await writers.expectProgress();
  arena.resetConnections();
  await writers.expectProgress();
  await arena.stallReplication();
  await arena.failOver();
  await writers.expectProgress();

  const { acknowledged, slowestMs, ...faults } = await writers.count(client);
  assert.deepEqual(faults, { errors: [], appliedTwice: 0, lost: 0 });
  return `${acknowledged} writes, the slowest in ${Math.round(slowestMs)} ms`;
}
