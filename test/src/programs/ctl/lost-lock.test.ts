import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { EtcdClient, services } from "@etcd-ts/client";
import { bin, eventually, ServerProcess } from "../../harness/index.ts";
import { CtlProcess } from "./ctl-process.ts";

const binary = bin("etcd");
const options = { timeout: 90_000 };
let server: ServerProcess;
let client: EtcdClient;

before(async () => {
  server = await ServerProcess.start({ binary });
  client = new EtcdClient({ endpoints: server.endpoint });
});
after(async () => {
  client.close();
  await server.stop();
});

const start = (...args: string[]): CtlProcess => new CtlProcess(["--endpoints", server.endpoint, ...args]);
/**
 * A job whose shell starts a child process. The child keeps stdout open, so the test ends only if the child is
 * signalled too.
 */
const job = ["--", "sh", "-c", "trap 'echo terminated; exit 0' TERM; sleep 600 & echo started; wait"];

/** Waits until a lock's or election's queue has `count` keys, and returns the lease of its last key. */
async function lastLease(name: string, count: number): Promise<bigint> {
  return eventually(`${count} keys below ${name}/`, async () => {
    const { entries } = await client.getAll({ prefix: `${name}/` }, { sortBy: "createRevision" });
    return entries.length === count ? BigInt(`0x${entries.at(-1)!.key.slice(name.length + 1)}`) : undefined;
  });
}

describe("a lock or an election that is lost", { concurrency: true }, () => {
  test(
    "if a lock's lease is revoked, etcdctl lock stops the job and its children, and exits with 1 although the job exits with 0",
    options,
    async () => {
      using holder = start("lock", "--ttl=600", "revoked", ...job);
      await holder.printed(/started/);
      await client.call(services.Lease.LeaseRevoke, { id: await lastLease("revoked", 1) });
      assert.equal(await holder.closed, 1);
      assert.equal(holder.stdout, "started\nterminated\n");
      assert.match(holder.stderr, /^Error: session expired/);
    },
  );

  test("if the lock's key is deleted, etcdctl lock kills a job that ignores SIGTERM", options, async () => {
    using holder = start(
      "lock",
      "--ttl=600",
      "deleted",
      "--",
      "sh",
      "-c",
      "trap '' TERM; sleep 600 & echo started; wait",
    );
    await holder.printed(/started/);
    await client.delete({ prefix: "deleted/" });
    assert.equal(await holder.closed, 1);
    assert.match(holder.stderr, /^Error: session expired: key "deleted\/[0-9a-f]+" was deleted\n$/);
  });

  test("etcdctl lock stops its job when the lease cannot be renewed within its TTL", options, async (t) => {
    const own = await ServerProcess.start({ binary });
    t.after(() => own.stop());
    using holder = new CtlProcess(["--endpoints", own.endpoint, "lock", "--ttl=4", "alone", ...job]);
    await holder.printed(/started/);
    await own.kill();
    assert.equal(await holder.closed, 1);
    assert.deepEqual([holder.stdout, holder.stderr], ["started\nterminated\n", "Error: session expired\n"]);
  });

  test("a candidate with a revoked lease never wins, and a leader exits if its key is deleted", options, async () => {
    using leader = start("elect", "office", "first");
    await leader.printed(/first/);
    using candidate = start("elect", "office", "second");
    const id = await lastLease("office", 2);
    // Pause the candidate, so that it receives the deletions of the leader's key and of its own key together.
    candidate.child.kill("SIGSTOP");
    await client.delete({ prefix: "office/" });
    await client.call(services.Lease.LeaseRevoke, { id });
    candidate.child.kill("SIGCONT");
    assert.deepEqual([await candidate.closed, candidate.stdout, await leader.closed], [1, "", 1]);
    assert.match(candidate.stderr, /^Error: elect: session expired/);
  });

  test(
    "an etcdctl lock that is interrupted while waiting leaves the queue, and the next waiter's job starts once the holder exits",
    options,
    async () => {
      using holder = start("lock", "--ttl=600", "queue");
      await holder.printed(/queue\//);
      using impatient = start("lock", "--ttl=600", "queue", "--", "echo", "never");
      await lastLease("queue", 2);
      using next = start("lock", "--ttl=600", "queue", "--", "sh", "-c", "echo next; exit 7");
      await lastLease("queue", 3);
      impatient.child.kill("SIGINT");
      assert.deepEqual([await impatient.closed, impatient.stdout, next.stdout], [1, "", ""]);
      holder.child.kill("SIGTERM");
      assert.deepEqual([await holder.closed, await next.closed, next.stdout], [0, 7, "next\n"]);
      assert.deepEqual((await client.getAll({ prefix: "queue/" })).entries, []);
    },
  );
});
