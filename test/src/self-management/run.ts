/**
 * Clusters of real processes that manage themselves: nobody runs a membership command. `--only NAME` selects a scenario, and
 * `--sample` runs a short one for CI.
 */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { type ClusterMember, eventually, parseOptions, textOption } from "../harness/index.ts";
import { ManagedCluster, type ManagedOptions } from "./managed-cluster.ts";

interface Scenario extends Omit<ManagedOptions, "binary"> {
  /** The steps in order, by description. */
  readonly steps: Readonly<Record<string, (cluster: ManagedCluster) => Promise<void>>>;
}

const leadsAgainMsMax = 30_000;
const [usualStartMs, startMsMax] = [5_000, 60_000];
const [crashEveryMs, crashCount] = [10_000, 4];

const lifecycle: Scenario = {
  initialCount: 1,
  flagsOf: () => ["--dead-member-timeout", "45s"],
  steps: {
    "1 member grows to 3": (cluster) => cluster.grow("m2", "m3"),
    "3 grow to 5": (cluster) => cluster.grow("m4", "m5"),
    "5 shrink to 3, and the leader is among those that leave": async (cluster) => {
      await cluster.processes.lead(cluster.member("m5"));
      await shrink(cluster, ["m4", "m5"]);
    },
    "the leader's disk is wiped": async (cluster) => wipe(cluster, await cluster.processes.leader()),
    "a dead member is replaced": async (cluster) => {
      const dead = cluster.member("m2");
      cluster.forget(dead);
      await dead.process!.kill();
      await cluster.grow("m6");
      expectAudited(cluster, /^remove: it has been unreachable/);
    },
  },
};

const sample: Scenario = {
  initialCount: 1,
  flagsOf: () => [],
  steps: {
    "1 member grows to 3": (cluster) => cluster.grow("m2", "m3"),
    "the leader leaves": (cluster) => shrink(cluster, ["m1"]),
  },
};

const tls: Scenario = {
  initialCount: 3,
  startsPlain: true,
  flagsOf: () => [],
  steps: { "a rolling restart turns TLS on": turnTlsOn },
};

const priority: Scenario = {
  initialCount: 3,
  flagsOf: (name) => (name === "m3" ? ["--leader-priority", "5"] : []),
  steps: {
    "the preferred member leads": (cluster) => leads(cluster, cluster.member("m3")),
    "it leads again after a graceful restart": (cluster) => restartPreferred(cluster, "SIGTERM"),
    "it leads again after a crash": (cluster) => restartPreferred(cluster, "SIGKILL"),
    "it never leads while it crashes every 10 s": crashRepeatedly,
  },
};

/** Runs the scenarios and prints their steps; returns the exit code. */
export async function main(args: readonly string[], binary: string): Promise<number> {
  const options = parseOptions(args, ["only", "sample"]);
  const all = options["sample"] === true ? { sample } : { lifecycle, tls, priority };
  const chosen = Object.entries(all).filter(([name]) => textOption(options, "only", name) === name);
  if (chosen.length === 0) throw new Error(`--only takes one of: ${Object.keys(all).join(", ")}`);
  let code = 0;
  for (const [name, scenario] of chosen) {
    const cluster = new ManagedCluster({ ...scenario, binary });
    try {
      await cluster.bootstrap();
      for (const [description, step] of Object.entries(scenario.steps)) {
        const startedMs = performance.now();
        await step(cluster);
        console.log(`${name}: ${description} (${((performance.now() - startedMs) / 1000).toFixed(1)} s)`);
      }
      console.log(`ok ${name}: ${await cluster.check()}`);
    } catch (error) {
      console.error(`${cluster.logs}\nFAILED ${name}:`, error);
      code = 1;
    } finally {
      await cluster.stop();
    }
  }
  return code;
}

async function shrink(cluster: ManagedCluster, names: readonly string[]): Promise<void> {
  await Promise.all(names.map((name) => cluster.leave(cluster.member(name))));
  await cluster.expectVoters();
  expectAudited(cluster, /^promote: it joined/);
  expectAudited(cluster, /^remove: it was asked to leave/);
}

async function wipe(cluster: ManagedCluster, member: ClusterMember): Promise<void> {
  const before = await cluster.expectVoters();
  await cluster.wipe(member);
  const after = await cluster.expectVoters();
  for (const [name, id] of after) assert.equal(id !== before.get(name), name === member.name, `the ID of ${name}`);
}

async function turnTlsOn(cluster: ManagedCluster): Promise<void> {
  const before = await cluster.expectVoters();
  const { members } = cluster.processes;
  cluster.usesTls = true;
  for (const member of members.toReversed()) {
    assert.equal((await member.process!.stop()).code, 0);
    await cluster.start(member);
    await member.process!.waitUntilHealthy(startMsMax);
  }
  assert.deepEqual(await cluster.expectVoters(), before, "every member keeps its ID and its data");
  await eventually("all peer URLs are https", async () => {
    const list = await members[0]!.client.call("Cluster.MemberList", {});
    return (
      !JSON.stringify(list.members.map(({ peerURLs }: { peerURLs: string[] }) => peerURLs)).includes("http:") ||
      undefined
    );
  });
}

async function leads(cluster: ManagedCluster, member: ClusterMember): Promise<void> {
  const isLeading = async () => (await cluster.processes.leader()) === member || sleep(200, undefined);
  await eventually(`${member.name} leads`, isLeading, 2 * leadsAgainMsMax);
}

/** Stops the preferred member, and waits for another leader, so that it cannot simply win the election. */
async function depose(cluster: ManagedCluster, signal: NodeJS.Signals): Promise<ClusterMember> {
  const preferred = cluster.member("m3");
  await preferred.process!.kill(signal);
  await cluster.processes.leader();
  return preferred;
}

async function restartPreferred(cluster: ManagedCluster, signal: NodeJS.Signals): Promise<void> {
  const preferred = await depose(cluster, signal);
  const startedMs = performance.now();
  await cluster.start(preferred);
  await preferred.process!.waitUntilHealthy(startMsMax);
  const excusedMs = Math.round(Math.max(0, performance.now() - startedMs - usualStartMs));
  if (excusedMs > 0) console.log(`the machine is busy: ${excusedMs} ms of the process's start are not counted`);
  await leads(cluster, preferred);
  const tookMs = performance.now() - startedMs - excusedMs;
  assert.ok(tookMs <= leadsAgainMsMax, `it took ${Math.round(tookMs)} ms`);
  expectAudited(cluster, /^transfer-leadership: its priority is 5/);
}

async function crashRepeatedly(cluster: ManagedCluster): Promise<void> {
  const preferred = await depose(cluster, "SIGKILL");
  const id = await eventually("m3 is listed", async () => {
    const { members } = await cluster.member("m1").client.call("Cluster.MemberList", {});
    return BigInt(members.find(({ name }: ClusterMember) => name === preferred.name).ID).toString(16);
  });
  for (let crash = 0; crash < crashCount; crash++) {
    await cluster.start(preferred);
    await preferred.process!.waitUntilHealthy(startMsMax);
    await sleep(crashEveryMs);
    await preferred.process!.kill();
    const { output } = preferred.process!;
    assert.doesNotMatch(output, new RegExp(`(elected leader|changed leader from \\w+ to) ${id} `));
    assert.match(output, /elected leader/);
  }
  await cluster.start(preferred);
  await cluster.expectVoters();
}

function expectAudited(cluster: ManagedCluster, pattern: RegExp): void {
  const actions = cluster.auditedActions();
  assert.ok(
    actions.some((action) => pattern.test(action)),
    `${pattern} is not audited: ${actions.join("; ")}`,
  );
}
