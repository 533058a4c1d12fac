/**
 * Restarts a two-member cluster as an orchestrator does: it sends SIGTERM to one member as soon as the other passes
 * `/readyz`.
 */
import assert from "node:assert/strict";
import { type ClusterMember, eventually } from "../../harness/index.ts";
import { withCluster } from "./with-cluster.ts";

/**
 * The election timeout. Without a leadership transfer, writes would pause for this long. Normal latency is well below
 * half of it.
 */
const electionMs = 5_000;

/**
 * Checks that no write fails or takes half an election timeout while a member shuts down, and that the last member to
 * restart survives a crash of the other.
 */
export async function runRollingRestart(dir: string): Promise<string> {
  const flags = ["--witness-url", `file://${dir}`, "--election-timeout", String(electionMs)];
  const results: string[] = [];

  await withCluster({ flags }, async (cluster) => {
    await Promise.all(cluster.members.map(untilReady));
    const leader = await cluster.leader();
    const follower = cluster.members.find((member) => member !== leader)!;

    for (const [role, stopping, remaining] of [
      ["follower", follower, leader],
      ["leader", leader, follower],
    ] as const) {
      const slowestMs = await slowestPutDuring(remaining, stopping.process!.kill("SIGTERM"));
      assert.ok(slowestMs < electionMs / 2, `a write took ${slowestMs} ms during the shutdown of the ${role}`);
      results.push(`${slowestMs} ms (${role})`);

      await cluster.run(stopping);
      await untilReady(stopping);
    }

    await follower.process!.kill();
    await eventually("the restarted member accepts writes alone", () => put(leader), 60_000);
  });
  return `slowest write during a shutdown: ${results.join(", ")}`;
}

/**
 * Sends puts to `member` until ten puts after `shutdown` has settled, and returns the highest latency in milliseconds.
 */
async function slowestPutDuring(member: ClusterMember, shutdown: Promise<unknown>): Promise<number> {
  let putsLeft = Number.POSITIVE_INFINITY;
  const stopped = shutdown.finally(() => {
    putsLeft = 10;
  });

  let slowestMs = 0;
  for (; putsLeft > 0; putsLeft--) {
    const startedMs = performance.now();
    await put(member);
    slowestMs = Math.max(slowestMs, performance.now() - startedMs);
  }

  await stopped;
  return Math.round(slowestMs);
}

function put({ client }: ClusterMember) {
  return client.call("KV.Put", { key: Buffer.from("key") });
}

async function untilReady({ endpoint }: ClusterMember): Promise<void> {
  const isReady = async () => {
    const response = await fetch(`http://${endpoint}/readyz?verbose`);
    assert.match(await response.text(), /\[\+\]witness ok\nok/);
    return true;
  };
  await eventually("the member passes /readyz", isReady, 60_000);
}
