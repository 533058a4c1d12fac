/** Rolling upgrades of clusters that use `--join`, a witness or I/O threads. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { bin, type ClusterMember, eventually, loopbackPlace, type Resources, runProgram } from "../harness/index.ts";
import { type Release, upgraded } from "./releases.ts";
import { catchUpBySnapshot, checkRollingUpgrade, logIn, type Stage, serveUnder } from "./rolling-upgrade.ts";
import { rootPassword } from "./v2-requests.ts";

/** The leader compares the members' old witnesses every 30 s. */
const repairMsMax = 90_000;

/**
 * Checks that members that bootstrapped with `--join` keep their IDs during an upgrade, and afterwards admit and
 * promote a member of the old release.
 */
export function checkJoinUpgrade(release: Release, { dir }: Resources): Promise<string> {
  const tokenFile = join(dir, "join-token");
  writeFileSync(tokenFile, "join-token-of-the-upgrade-suite\n");

  return checkRollingUpgrade(release, {
    flags: ["--join-token-file", tokenFile],
    cluster: { bootstrapExpect: 3 },

    async after({ cluster, supervisor, load }) {
      const added = await cluster.plan("m4");
      await supervisor.start(added, release);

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
  return checkRollingUpgrade(release, { flags: ["--witness-url", `file://${dir}`], size: 2, upgrade: upgradePair });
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

/**
 * Moves the witness through each release in a mixed cluster, and checks that both members watch the former ones after
 * the upgrade.
 */
export function checkWitnessMove(release: Release, { dir }: Resources): Promise<string> {
  const url = `file://${dir}`;

  return checkRollingUpgrade(release, {
    flags: ["--witness-url", url],
    size: 2,

    async upgrade(stage) {
      const { cluster, supervisor } = stage;
      const [first, second] = cluster.members as [ClusterMember, ClusterMember];
      await loseLeader(stage, first, "SIGTERM");
      await supervisor.start(first, upgraded);
      await expectWitnessReady(first);
      for (const member of [first, second]) await runWitnessCommand(member, "set", url);
      await expectOldWitnesses(first, 2);

      await loseLeader(stage, second, "SIGTERM");
      await supervisor.start(second, upgraded);
      for (const member of cluster.members) await expectOldWitnesses(member, 2);
    },
  });
}

/**
 * Removes the witness through the old release while the only upgraded member is down. That member must still record the
 * former one.
 */
export function checkMissedWitnessChange(release: Release, { dir }: Resources): Promise<string> {
  const url = `file://${dir}`;

  return checkRollingUpgrade(release, {
    size: 3,

    async upgrade(stage) {
      const { cluster, supervisor } = stage;
      const [first, second, third] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
      const missChange = async () => {
        await serveUnder(stage, second);
        await runWitnessCommand(second, "set", url);
        await supervisor.stop(first);
        await runWitnessCommand(second, "remove");
      };

      await missChange();
      await supervisor.start(first, upgraded);
      await expectOldWitnesses(first, 1);

      await missChange();
      await catchUpBySnapshot(stage, first, upgraded);
      await expectOldWitnesses(first, 2);

      const [, folder] = /^old witness: (\S+)/m.exec((await attemptWitnessCommand(first, "status")).stdout)!;
      assert.match((await attemptWitnessCommand(second, "forget", folder!)).stderr, /etcd-ts 1.2 or later/);
      const everyMember = { endpoint: [second, third, first].map(({ endpoint }) => endpoint).join() };
      await runWitnessCommand(everyMember, "forget", folder!);

      for (const member of [third, second]) {
        await supervisor.stop(member);
        await supervisor.start(member, upgraded);
        await serveUnder(stage, member);
        await expectOldWitnesses(member, 1);
      }
    },
  });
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

async function expectOldWitnesses(member: ClusterMember, count: number): Promise<void> {
  const check = async () => {
    const { stdout } = await attemptWitnessCommand(member, "status");
    assert.equal(stdout.match(/^old witness: /gm)?.length, count, stdout);
    return true;
  };
  await eventually(`${member.name} watches the old witnesses`, check, repairMsMax);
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
