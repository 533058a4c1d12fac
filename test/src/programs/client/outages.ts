/**
 * Runs the client against three members that are killed, restarted and paused one at a time, while old revisions are
 * compacted. Writes may get no response, but the watchers must still see one history that contains every acknowledged
 * write, and a counter must be exact.
 */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { EtcdClient, EtcdError } from "@etcd-ts/client";
import { ProcessCluster, type SeededRandom } from "../../harness/index.ts";
import { countAndHold } from "./count-and-hold.ts";
import { checkLocks } from "./cuts.ts";

const watcherCount = 4;
const roundMs = 1_500;

/** Runs the client through some outages, and rejects at the first violated guarantee. */
export async function surviveOutages({
  random,
  rounds,
}: {
  random: SeededRandom;
  rounds: number;
}): Promise<{ writeCount: number; lockCount: number }> {
  const cluster = await ProcessCluster.start(3);
  const options = {
    endpoints: cluster.endpoints,
    keepaliveIntervalMs: 500,
    keepaliveTimeoutMs: 500,
    connectTimeoutMs: 2_000,
  };
  using client = new EtcdClient(options);
  using withoutIds = new EtcdClient({ ...options, requestIds: false });
  let isOver = false;
  try {
    const faults = (async () => {
      for (let round = 0; round < rounds; round++) await disturb(cluster, { random, round });
      isOver = true;
    })();
    const [writeCount, lockCount] = await Promise.all([
      write(client, () => isOver),
      checkLocks({ isOver: () => isOver, cut: client, ttlSeconds: 15 }),
      countAndHold([client, withoutIds], faults),
    ]);
    return { writeCount, lockCount };
  } finally {
    isOver = true;
    client.close();
    await cluster.stop();
  }
}

/** Kills or pauses a member, and brings it back after a delay. */
async function disturb(
  cluster: ProcessCluster,
  { random, round }: { random: SeededRandom; round: number },
): Promise<void> {
  const member = round % 2 === 0 ? await cluster.leader() : random.pick(cluster.members);
  const process = member.process!;
  if (random.below(2) === 0) {
    await process.kill("SIGKILL");
    await sleep(roundMs);
    await cluster.run(member);
  } else {
    globalThis.process.kill(process.pid, "SIGSTOP");
    await sleep(roundMs);
    globalThis.process.kill(process.pid, "SIGCONT");
  }
  await cluster.leader();
}

async function write(client: EtcdClient, isOver: () => boolean): Promise<number> {
  const heard: { revision: number; value: string }[][] = [];
  const watchers = Array.from({ length: watcherCount }, () => client.watch({ prefix: "o/" }));
  await Promise.all(watchers.map((watcher) => watcher.started()));
  const hearing = watchers.map(async (watcher, index) => {
    const list: { revision: number; value: string }[] = [];
    heard[index] = list;
    for await (const { revision, value } of watcher) {
      list.push({ revision, value });
      if (value === "end") return;
    }
  });
  const answered: { revision: number; value: string }[] = [];
  const put = async (value: string): Promise<void> => {
    try {
      const { revision } = await client.put("o/key", value, { timeoutMs: 10_000 });
      answered.push({ revision, value });
    } catch (error) {
      assert.ok(error instanceof EtcdError, String(error));
    }
  };
  for (let count = 0; !isOver(); count++) {
    await put(String(count));
    // Revisions that every watcher has received can be compacted.
    const told = Math.min(...heard.map((list) => list.at(-1)?.revision ?? 0));
    if (count % 100 === 99 && told > 1)
      await client.compact(told).catch((error: unknown) => assert.ok(error instanceof EtcdError));
  }
  while (answered.at(-1)?.value !== "end") await put("end");
  await Promise.all(hearing);
  const [first = []] = heard;
  for (const list of heard) assert.deepEqual(list, first, "two watchers heard different histories");
  const revisions = first.map(({ revision }) => revision);
  assert.deepEqual(
    revisions,
    [...new Set(revisions)].sort((a, b) => a - b),
    "changes came twice or out of order",
  );
  const known = new Map(first.map(({ revision, value }) => [revision, value]));
  for (const { revision, value } of answered)
    assert.equal(known.get(revision), value, "an answered write was not told");
  return answered.length;
}
