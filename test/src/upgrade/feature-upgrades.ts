/** Rolling upgrades of clusters that use `--join`, a witness or I/O threads. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { bin, type ClusterMember, eventually, loopbackPlace, type Resources, runProgram } from "../harness/index.ts";
import { lastCommit, type Release, upgraded } from "./releases.ts";
import {
  catchUpBySnapshot,
  checkRollingUpgrade,
  logIn,
  rollThrough,
  type Stage,
  serveUnder,
  upgradeStopped,
} from "./rolling-upgrade.ts";
import { rootPassword } from "./v2-requests.ts";

/**
 * Checks that members that bootstrapped with `--join` keep their IDs during an upgrade, and afterwards admit and
 * promote a further member, of the old release if that is the last one.
 */
export function checkJoinUpgrade(release: Release, { dir }: Resources): Promise<string> {
  const tokenFile = join(dir, "join-token");
  writeFileSync(tokenFile, "join-token-of-the-upgrade-suite\n");

  return checkRollingUpgrade(release, {
    flags: ["--join-token-file", tokenFile],
    cluster: { bootstrapExpect: 3 },

    async after({ cluster, supervisor, load }) {
      const added = await cluster.plan("m4");
      await supervisor.start(added, release.commit === lastCommit ? release : upgraded);

      // A learner refuses logins, so this waits for the promotion.
      await logIn(added);
      await load.expectAllOn(added);
    },
  });
}

/**
 * Upgrades two members with a witness. Checks that the old and the new build can each serve alone, using a witness
 * record that the other build wrote.
 */
export function checkWitnessUpgrade(release: Release, { dir }: Resources): Promise<string> {
  const upgrade = release.commit === lastCommit ? upgradePair : upgradeStoppedPair;
  return checkRollingUpgrade(release, { flags: ["--witness-url", `file://${dir}`], size: 2, upgrade });
}

async function upgradeStoppedPair(stage: Stage): Promise<void> {
  const [first] = stage.cluster.members as [ClusterMember];
  await expectWitnessReady(first);
  await upgradeStopped(stage);
  await loseLeader(stage, first, "SIGKILL");
  await stage.supervisor.start(first, upgraded);
  await serveUnder(stage, first);
}

/** Checks that an upgraded member refuses the members of an old release and says why, and that `last` leads there. */
export function checkUpgradeThrough(release: Release, last: Release): Promise<string> {
  return checkRollingUpgrade(release, {
    async upgrade(stage) {
      const { cluster, supervisor } = stage;
      const [first] = cluster.members as [ClusterMember];
      await supervisor.stop(first);
      const early = await cluster.spawn(first, "new", { binary: bin("etcd") });
      await eventually("it says why", async () => early.output.includes("older than 1.6") || undefined);
      await early.stop();
      await supervisor.start(first, release);

      await rollThrough(stage, [last, upgraded]);
    },
  });
}

async function upgradePair(stage: Stage): Promise<void> {
  const { cluster, supervisor, load, release } = stage;
  const [first, second] = cluster.members as [ClusterMember, ClusterMember];

  await loseLeader(stage, first, "SIGTERM");
  await catchUpBySnapshot(stage, first, upgraded);

  await loseLeader(stage, second, "SIGKILL");
  await catchUpBySnapshot(stage, second, release);

  // The last old member is upgraded while it depends on the witness's vote.
  await loseLeader(stage, first, "SIGKILL");
  await supervisor.stop(second);
  await supervisor.start(second, upgraded);
  await load.expectProgress();

  await supervisor.start(first, upgraded);
  await serveUnder(stage, first);
  await expectWitnessReady(first);
}

/** Makes `member` the leader, then stops it with `signal`. The other member must keep accepting writes alone. */
async function loseLeader(stage: Stage, member: ClusterMember, signal: "SIGTERM" | "SIGKILL"): Promise<void> {
  await serveUnder(stage, member);
  await expectWitnessReady(member);

  await stage.supervisor.stop(member, signal);
  await stage.load.expectProgress();
}

async function expectWitnessReady(member: ClusterMember): Promise<void> {
  await eventually("the witness is ready", () => runWitnessCommand(member, "status"));
}

/** Runs a subcommand of `etcdctl witness`, and returns its output. Rejects unless it exits with 0. */
async function runWitnessCommand(member: Pick<ClusterMember, "endpoint">, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await attemptWitnessCommand(member, ...args);
  assert.equal(code, 0, stdout + stderr);
  return stdout;
}

function attemptWitnessCommand(
  { endpoint }: Pick<ClusterMember, "endpoint">,
  ...args: string[]
): ReturnType<typeof runProgram> {
  return runProgram(bin("etcdctl"), ["--endpoints", endpoint, "--user", `root:${rootPassword}`, "witness", ...args]);
}

/**
 * Upgrades members with `--io-threads 2`, and checks that both builds run the threads. Uses the Node in
 * `ETCD_TS_NODE_LTS`, if set.
 */
export async function checkThreadsUpgrade(release: Release): Promise<string> {
  const node = process.env["ETCD_TS_NODE_LTS"] || process.execPath;
  const { stdout } = await runProgram(node, ["--print", "process.versions.node"]);
  assert.ok(
    Number.parseInt(stdout, 10) >= 26,
    `I/O threads need Node 26, which ${node} is not: set ETCD_TS_NODE_LTS to such a binary`,
  );

  return checkRollingUpgrade(release, {
    flags: ["--io-threads", "2"],
    cluster: { place: async () => ({ ...(await loopbackPlace()), via: [node] }) },
    before: expectThreads,
    after: expectThreads,
  });
}

async function expectThreads({ cluster }: Stage): Promise<void> {
  for (const { name, clientUrl } of cluster.members) {
    await eventually(`${name} runs two I/O threads`, async () => {
      const metrics = await (await fetch(`${clientUrl}/metrics`)).text();
      assert.equal(/^etcd_ts_io_threads (\d+)$/m.exec(metrics)?.[1], "2");
      return true;
    });
  }
}
