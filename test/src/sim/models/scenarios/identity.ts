/**
 * Tests cloned and reverted disks, duplicate clusters and replaced machines, with the operations model's real peer
 * transport.
 */

import assert from "node:assert/strict";
import { writeDecision } from "@etcd-ts/server/testing";
import { dataDir } from "../../host/config-of.ts";
import { Machine } from "../operations/machine.ts";
import { type Features, OperationsWorld } from "../operations/operations-world.ts";
import { checked, test } from "./scenario.ts";

const plain = { size: 3, joins: true, hasWitness: false, hasBackup: false, removesDeadMembers: false };

/** A simulated cluster whose members use `--join`, with helper methods for these tests. */
class Site extends OperationsWorld {
  readonly log: string[] = [];

  static async start(seed: number, features: Partial<Features> = {}): Promise<Site> {
    const site = checked(new Site(seed, { ...plain, ...features }));
    site.print = (line) => void site.log.push(line);
    await site.converge();
    await site.pass(6_000);
    return site;
  }

  get leader(): Machine {
    return this.leaders[0]!;
  }

  get followers(): [Machine, Machine] {
    return this.machines.filter((machine) => machine !== this.leader) as [Machine, Machine];
  }

  async expect(condition: () => boolean, limitMs = 60_000): Promise<void> {
    const holds = await this.until(condition, limitMs).catch(() => false);
    assert.ok(
      holds,
      [...this.log.filter((line) => !line.includes("acknowledges")).slice(-20), ...this.complaints].join("\n"),
    );
  }

  async converge(): Promise<void> {
    for (const machine of this.machines) machine.start();
    await this.expect(() => this.isWhole());
  }

  /**
   * Runs until the machine logs a new "waiting for an operator" line with `code`, and asserts that no member runs on
   * it.
   */
  async waits(machine: Machine, code: string): Promise<void> {
    const from = this.log.length;
    const report = `@${machine.host} waiting for an operator {"code":"${code}"`;
    await this.expect(() => this.log.slice(from).some((line) => line.includes(report)));
    assert.equal(machine.member, undefined);
  }

  rejoin({ volume }: Machine, { keepsData = false } = {}): Promise<unknown> {
    return writeDecision(volume.disk, dataDir, keepsData ? "keepData" : "rejoin");
  }

  /** Returns a stopped machine at a new address, with production's flags followed by `flags`. */
  stranger(name: string, flags: readonly string[] = []): Machine {
    return new Machine(this, { name, host: this.newHost(), flags: () => [...this.flagsFor(this.machines), ...flags] });
  }

  clone(original: Machine): Machine {
    const clone = this.stranger(original.name);
    clone.volume = original.volume.copy();
    clone.expectedExits.push({ name: "refused copy", errorClass: Error, message: /is a copy/ });
    return clone;
  }

  retire(machine: Machine): void {
    machine.stop();
    this.machines.splice(this.machines.indexOf(machine), 1);
  }

  ids(): (bigint | undefined)[] {
    return this.machines.map(({ member }) => member?.memberId);
  }
}

test("a new member with a different --initial-cluster-token waits for an operator, and one without the flag joins", async (seed) => {
  const site = await Site.start(seed);
  const staging = site.stranger("staging", ["--initial-cluster-token=staging"]);
  staging.start();
  await site.waits(staging, "cluster-name");
  assert.ok(site.isWhole());

  site.addMachine().flags = () => [`--join=${site.leader.peerUrl}`];
  await site.converge();
});

test("a refused clone is still refused when it restarts while its original is down", async (seed) => {
  const site = await Site.start(seed);
  const original = site.leader;
  const clone = site.clone(original);
  clone.start();
  await site.waits(clone, "copy");

  original.stop();
  clone.crash({ isPowerCut: true });
  await site.waits(clone, "copy");
  await site.converge();
});

test("peers refuse a clone that advertises its original's URL", async (seed) => {
  const site = await Site.start(seed);
  const [original] = site.followers;
  const { member } = original;
  const clone = site.clone(original);
  clone.flags = () => [...original.flags(), `--initial-advertise-peer-urls=${original.peerUrl}`];

  clone.start();
  await site.waits(clone, "copy");
  await site.converge();
  assert.equal(original.member, member);
});

test("after etcdutl recover --keep this, a refused clone takes over as the member, and its original is refused from then on", async (seed) => {
  const site = await Site.start(seed);
  const [original] = site.followers;
  const clone = site.clone(original);
  clone.start();
  await site.waits(clone, "copy");

  site.retire(original);
  site.machines.push(clone);
  await site.rejoin(clone, { keepsData: true });
  await site.converge();

  await site.pass(5_000);
  clone.stop();
  original.start();
  await site.waits(original, "reverted");
});

test("no member starts on a clone of a whole cluster's disks, not even a member whose original is down", async (seed) => {
  const site = await Site.start(seed);
  const clones = site.machines.map((machine) => site.clone(machine));
  site.machines[0]!.stop();

  for (const clone of clones) {
    clone.flags = () => site.flagsFor(clones);
    clone.start();
  }
  await site.waits(clones[0]!, "unlisted-cluster");
  await site.converge();
  assert.ok(clones.every(({ member }) => member === undefined));
});

for (const evidence of ["the leader's heartbeat", "a run that it has missed"]) {
  test(`a member detects its reverted disk from ${evidence}, and catches up under its own ID`, async (seed) => {
    const site = await Site.start(seed);
    const ids = site.ids();
    const [machine] = site.followers;
    const snapshot = machine.volume.copy();
    assert.ok(await site.commits([machine], 5_000));

    if (evidence !== "the leader's heartbeat") {
      machine.stop();
      await site.converge();
      await site.pass(5_000);
      for (const each of site.machines) each.crash({ isPowerCut: true });
    }
    machine.replaceVolume(snapshot);
    await site.expect(() => site.log.some((line) => /going on with this data.*was reverted/.test(line)));

    await site.converge();
    assert.deepEqual(site.ids(), ids);
  });
}

/**
 * Returns a cluster that grew from a single member. That first member's `--join` still lists only itself, and it is
 * stopped.
 */
async function grownCluster(seed: number) {
  const site = await Site.start(seed, { size: 1 });
  const first = site.leader;
  first.flags = () => site.flagsFor([first]);
  const others = [site.addMachine(), site.addMachine()];
  await site.converge();

  site.retire(first);
  return { site, first, others };
}

test("a member with a wiped disk does not bootstrap a second cluster while its former peers dial it", async (seed) => {
  const { site, first } = await grownCluster(seed);
  first.replaceVolume();
  await site.waits(first, "second-cluster");
  assert.equal(await first.volume.disk.stat(`${dataDir}/member/wal`), undefined);
});

test("a member that bootstrapped while its former peers were down stops when one of them returns", async (seed) => {
  const { site, first, others } = await grownCluster(seed);
  for (const other of others) other.stop();
  first.replaceVolume();
  await site.expect(() => first.member?.isLeader === true);

  others[0]!.start();
  await site.waits(first, "second-cluster");

  await site.rejoin(first, { keepsData: true });
  await site.pass(10_000);
  assert.ok(first.member?.isLeader);
});

test("a single-member cluster that reuses the address of another cluster's dead member keeps serving", async (seed) => {
  const site = await Site.start(seed);
  const other = site.stranger("other");
  other.flags = () => [`--join=${other.peerUrl}`, "--bootstrap-expect=1"];
  other.start();
  await site.expect(() => other.member?.isLeader === true);

  const [dead] = site.followers;
  site.retire(dead);
  other.stop();
  other.host = dead.host;
  other.start();
  await site.pass(10_000);
  assert.ok(other.member?.isLeader);
});

test("a dead learner does not prevent a member that has lost its disk from rejoining", async (seed) => {
  const site = await Site.start(seed);
  const learner = site.stranger("learner");
  learner.start();
  await site.expect(() => learner.member !== undefined);
  learner.stop();

  site.followers[0].replaceVolume();
  await site.converge();
});

test("replacing all machines one by one leaves at most one dead voter", async (seed) => {
  const site = await Site.start(seed);
  for (const old of [...site.machines]) {
    const added = site.addMachine();
    added.start();
    await site.expect(() => added.member?.membership.voters.some(({ name }) => name === added.name) === true);
    site.retire(old);
  }

  assert.ok(await site.commits(site.machines, 10_000));
  assert.deepEqual(site.leader.member!.membership.voters.map(({ name }) => name).sort(), ["m2", "m3", "m4", "m5"]);
});

test("with --target-voters, a surplus member stays a learner until a voter fails", async (seed) => {
  const site = await Site.start(seed);
  const standby = site.addMachine();
  for (const machine of site.machines) {
    machine.flags = () => [...site.flagsFor(site.machines), "--target-voters=3"];
    machine.stop();
    machine.start();
  }
  await site.pass(20_000);
  assert.ok(standby.member?.isLearner);

  site.retire(site.leader);
  await site.converge();
});

test("a member that the leader removed as dead joins again when it reconnects, without its process exiting", async (seed) => {
  const site = await Site.start(seed, { size: 4, removesDeadMembers: true });
  const [absent] = site.followers;
  site.network.unplugged.add(absent.host);
  await site.expect(() => site.leader.member!.membership.members.length === 3);

  site.network.unplugged.clear();
  await site.converge();
  assert.ok(!site.log.some((line) => line.includes(" exits")));
});

for (const how of ["while it runs", "while it is down", "with etcd leave"]) {
  test(`a member that an operator removes ${how} stays out of the cluster until recover --keep cluster is run`, async (seed) => {
    const site = await Site.start(seed);
    const [removed] = site.followers;
    const { memberId } = removed.member!;
    const { cluster, autopilot } = site.leader.member!;

    if (how === "while it is down") removed.stop();
    if (how === "with etcd leave") autopilot!.askToLeave([memberId]);
    else await site.finish(cluster.changes.remove(memberId));
    removed.start();
    await site.waits(removed, "removed");

    assert.match(removed.process!.waiting!.command, /--keep cluster/);
    await site.rejoin(removed);
    await site.converge();
  });
}

for (const count of [2, 3]) {
  test(`${count} members that exchange their addresses keep their IDs and update their URLs`, async (seed) => {
    const site = await Site.start(seed);
    const ids = site.ids();
    const hosts = site.machines.map(({ host }) => host);

    for (const [at, machine] of site.machines.slice(0, count).entries()) {
      machine.stop();
      machine.host = hosts[(at + 1) % count]!;
    }
    await site.converge();
    assert.deepEqual(site.ids(), ids);
  });
}
