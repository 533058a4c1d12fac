/** Tests the search of audit logs through the journal. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { inspectpb } from "@etcd-ts/proto";
import { FakeJournalCluster } from "../../features/testing/index.ts";
import { waitMs } from "../../lib/wait.ts";
import type { AuditSearch } from "./audit.ts";
import { relaySearch } from "./audit-relay.ts";

const request = { key: Uint8Array.of(1), revisions: [2], isWanted: () => true };
const result = { searched: true, changes: [inspectpb.AuditedChange.create({ revision: 2, user: "ann" })] };

/** Starts two servers. The first searches, and has an empty log. Without `searchOther`, the second serves no search. */
async function start(cluster: FakeJournalCluster, searchOther?: AuditSearch) {
  const member = await cluster.run(cluster.add("a"));
  await cluster.finish(member.published());
  const other = await cluster.run(cluster.add("b"));
  await cluster.finish(other.published());
  await cluster.elapse(500);

  if (searchOther !== undefined) relaySearch({ member: other, relay: other.cluster.relay!, searchOwn: searchOther });
  const search = relaySearch({ member, relay: member.cluster.relay!, searchOwn: async () => ({ searched: true }) });
  return { search, other };
}

const newCluster = () => new FakeJournalCluster({ heartbeatMs: 100, electionMs: 1_000 });

test("a search of another server's audit log may take longer than the timeout of a message", async () => {
  const cluster = newCluster();
  const { search } = await start(cluster, () => waitMs(cluster.clock, 7_000).then(() => result));

  assert.deepEqual(await cluster.finish(search(request)), { ...result, coversCluster: true, warnings: [] });
});

test("a server that stops during a search is reported", async () => {
  const cluster = newCluster();
  const { search, other } = await start(cluster, () => new Promise(() => {}));

  const searching = search(request);
  await cluster.elapse(500);
  await cluster.finish(other.stop());
  assert.match(String((await cluster.finish(searching)).warnings), /member b \(\w+\): the server did not respond/);
});

test("a server whose search fails, or whose release has none, is reported", async () => {
  for (const [searchOther, reason] of [
    [() => Promise.reject(new Error("cannot read")), /member b \(\w+\): cannot read/],
    [undefined, /member b \(\w+\): it runs an older release/],
  ] as const) {
    const cluster = newCluster();
    const { search } = await start(cluster, searchOther);
    assert.match(String((await cluster.finish(search(request))).warnings), reason);
  }
});
