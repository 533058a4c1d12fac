/**
 * Tests clusters of real processes that manage their own membership, without any membership command from an operator.
 * `--only NAME` selects a scenario, and `--sample` runs a short scenario for CI.
 */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import {
  type CheckContext,
  type ClusterMember,
  defineSuite,
  eventually,
  type ProcessCluster,
  tlsFilesIn,
} from "../../harness/index.ts";
import {
  auditedActions,
  bootstrap,
  expectVoters,
  type Fixture,
  forget,
  grow,
  leave,
  type ManagedOptions,
  restartEmpty,
} from "./membership.ts";

interface Scenario extends ManagedOptions {
  /** The steps to run in order, keyed by their descriptions. */
  readonly steps: Readonly<Record<string, (fixture: Fixture) => Promise<void>>>;
}

const leadsAgainMsMax = 30_000;
const usualStartMs = 5_000;
const startMsMax = 60_000;
const crashEveryMs = 10_000;
const crashCount = 4;

const lifecycle: Scenario = {
  initialCount: 1,
  flagsOf: () => ["--dead-member-timeout", "45s"],
  steps: {
    "1 member grows to 3": (fixture) => grow(fixture, ["m2", "m3"]),
    "3 grow to 5": (fixture) => grow(fixture, ["m4", "m5"]),
    "5 shrink to 3, and the leader is among those that leave": async (fixture) => {
      await fixture.cluster.lead(fixture.cluster.member("m5"));
      await shrink(fixture, ["m4", "m5"]);
    },
    "the leader's disk is wiped": async (fixture) => wipe(fixture, await fixture.cluster.leader()),
    "a dead member is replaced": async (fixture) => {
      const dead = fixture.cluster.member("m2");
      forget(fixture, dead);
      await dead.process!.kill();
      await grow(fixture, ["m6"]);
      expectAudited(fixture, /^remove: it has been unreachable/);
    },
  },
};

const sample: Scenario = {
  initialCount: 1,
  flagsOf: () => [],
  steps: {
    "1 member grows to 3": (fixture) => grow(fixture, ["m2", "m3"]),
    "the leader leaves": (fixture) => shrink(fixture, ["m1"]),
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
    "the preferred member leads": ({ cluster }) => leads(cluster, cluster.member("m3")),
    "it leads again after a graceful restart": (fixture) => restartPreferred(fixture, "SIGTERM"),
    "it leads again after a crash": (fixture) => restartPreferred(fixture, "SIGKILL"),
    "it never leads while it crashes every 10 s": crashRepeatedly,
  },
};

/** Runs the scenarios and prints their steps; returns the exit code. */
export const main = defineSuite({
  name: "self-management",
  checks: ({ isSample }) =>
    Object.entries(isSample ? { sample } : { lifecycle, tls, priority }).map(([name, scenario]) => ({
      name,
      run: (context) => runScenario(scenario, context),
    })),
});

async function runScenario(scenario: Scenario, context: CheckContext): Promise<string> {
  const fixture = await bootstrap(scenario, context);

  for (const [description, step] of Object.entries(scenario.steps)) {
    const startedMs = performance.now();
    await step(fixture);
    context.print(`${description} (${((performance.now() - startedMs) / 1000).toFixed(1)} s)`);
  }

  return await fixture.workload.check();
}

async function shrink(fixture: Fixture, names: readonly string[]): Promise<void> {
  const { cluster } = fixture;
  await Promise.all(names.map((name) => leave(fixture, cluster.member(name))));
  await expectVoters(cluster);
  expectAudited(fixture, /^promote: it joined/);
  expectAudited(fixture, /^remove: it was asked to leave/);
}

async function wipe(fixture: Fixture, member: ClusterMember): Promise<void> {
  const { cluster } = fixture;
  const before = await expectVoters(cluster);
  await restartEmpty(fixture, member);
  const after = await expectVoters(cluster);
  for (const [name, id] of after) assert.equal(id !== before.get(name), name === member.name, `the ID of ${name}`);
}

async function turnTlsOn({ cluster, dir }: Fixture): Promise<void> {
  const before = await expectVoters(cluster);
  const { members } = cluster;
  cluster.usePeerTls(tlsFilesIn(dir, "peer"));
  for (const member of members.toReversed()) {
    assert.equal((await member.process!.stop()).code, 0);
    await cluster.spawn(member);
    await member.process!.waitUntilHealthy(startMsMax);
  }
  assert.deepEqual(await expectVoters(cluster), before, "every member keeps its ID and its data");
  await eventually("all peer URLs are https", async () => {
    const list = await members[0]!.client.call("Cluster.MemberList", {});
    return (
      !JSON.stringify(list.members.map(({ peerURLs }: { peerURLs: string[] }) => peerURLs)).includes("http:") ||
      undefined
    );
  });
}

async function leads(cluster: ProcessCluster, member: ClusterMember): Promise<void> {
  const isLeading = async () => (await cluster.leader()) === member || sleep(200, undefined);
  await eventually(`${member.name} leads`, isLeading, 2 * leadsAgainMsMax);
}

/**
 * Stops the preferred leader, and waits until another member leads, so that the preferred member cannot simply win the
 * election when it returns.
 */
async function depose(cluster: ProcessCluster, signal: NodeJS.Signals): Promise<ClusterMember> {
  const preferred = cluster.member("m3");
  await preferred.process!.kill(signal);
  await cluster.leader();
  return preferred;
}

async function restartPreferred(fixture: Fixture, signal: NodeJS.Signals): Promise<void> {
  const { cluster } = fixture;
  const preferred = await depose(cluster, signal);
  const startedMs = performance.now();
  await cluster.spawn(preferred);
  await preferred.process!.waitUntilHealthy(startMsMax);
  const excusedMs = Math.round(Math.max(0, performance.now() - startedMs - usualStartMs));
  if (excusedMs > 0) console.log(`the machine is busy: ${excusedMs} ms of the process's start are not counted`);
  await leads(cluster, preferred);
  const tookMs = performance.now() - startedMs - excusedMs;
  assert.ok(tookMs <= leadsAgainMsMax, `it took ${Math.round(tookMs)} ms`);
  expectAudited(fixture, /^transfer-leadership: its priority is 5/);
}

async function crashRepeatedly({ cluster }: Fixture): Promise<void> {
  const preferred = await depose(cluster, "SIGKILL");
  const id = await eventually("m3 is listed", async () => {
    const { members } = await cluster.member("m1").client.call("Cluster.MemberList", {});
    return BigInt(members.find(({ name }: ClusterMember) => name === preferred.name).ID).toString(16);
  });
  for (let crash = 0; crash < crashCount; crash++) {
    await cluster.spawn(preferred);
    await preferred.process!.waitUntilHealthy(startMsMax);
    await sleep(crashEveryMs);
    await preferred.process!.kill();
    const { output } = preferred.process!;
    assert.doesNotMatch(output, new RegExp(`(elected leader|changed leader from \\w+ to) ${id} `));
    assert.match(output, /elected leader/);
  }
  await cluster.spawn(preferred);
  await expectVoters(cluster);
}

function expectAudited(fixture: Fixture, pattern: RegExp): void {
  const actions = auditedActions(fixture);
  assert.ok(
    actions.some((action) => pattern.test(action)),
    `${pattern} is not audited: ${actions.join("; ")}`,
  );
}
