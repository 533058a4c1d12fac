import assert from "node:assert/strict";
import { test } from "node:test";
import { PutRequest } from "@etcd-ts/proto";
import { waitMs } from "../../lib/wait.ts";
import type { MemberOptions } from "../../member/index.ts";
import { silentLogger } from "../../ports/index.ts";
import { defaultSettings } from "../autopilot/index.ts";
import { type ClusterHost, FakeCluster } from "../testing/index.ts";

/** A cluster on fakes, with the automatic actions that its members logged. */
class World {
  readonly cluster = new FakeCluster();
  readonly actions: string[] = [];

  /** Bootstraps one member for each set of options, and makes the first one the leader. */
  static async start(...options: readonly Partial<MemberOptions>[]): Promise<World> {
    const world = new World();
    const { cluster, actions } = world;
    const note = (message: string, fields?: Readonly<Record<string, unknown>>) => {
      if (message.startsWith("automatic action")) actions.push(`${fields?.["action"]}${message.slice(16)}`);
    };
    cluster.log = { ...silentLogger, info: note, warn: note };
    for (const [i, own] of options.entries()) cluster.add(`m${i + 1}`).options = own;
    await Promise.all(cluster.hosts.map((host) => cluster.run(host)));
    await world.wait(4_000);
    const { leadership } = world.leader!.member!.cluster;
    await cluster.finish(leadership.moveTo(world.host(1).member!.memberId, { isAutomatic: true }));
    await world.wait(1_000);
    return world;
  }

  get leader(): ClusterHost | undefined {
    return this.cluster.hosts.find(({ member }) => member?.isLeader === true && !member.stopping);
  }

  /** The leader's member list, with `?` after a learner. */
  get members(): string {
    const names = this.leader!.member!.membership.members.map(
      ({ name, isLearner }) => `${name}${isLearner ? "?" : ""}`,
    );
    return names.sort().join(" ");
  }

  host(number: number): ClusterHost {
    return this.cluster.hosts[number - 1]!;
  }

  /** Advances the clock, with a write every 200 ms. */
  async wait(durationMs: number, check: () => void = () => {}): Promise<void> {
    const put = PutRequest.encode(PutRequest.create({ key: Uint8Array.of(1) }));
    for (let passedMs = 0; passedMs < durationMs; passedMs += 20) {
      if (passedMs % 200 === 0) this.leader?.member?.propose("put", put, () => {});
      await this.cluster.pass(20);
      check();
    }
  }

  async addLearner(name: string, options: Partial<MemberOptions>): Promise<ClusterHost> {
    const { changes } = this.leader!.member!.cluster;
    const host = this.cluster.add(name);
    host.options = options;
    await this.cluster.finish(changes.add({ peerUrls: [host.url], isLearner: true }));
    await this.wait(500);
    await this.cluster.run(host, "existing");
    return host;
  }
}

const removing = { autopilot: { ...defaultSettings, deadMemberMs: 10_000 } };

test("without autopilot flags, a cluster neither removes a dead member nor promotes a manually added learner", async () => {
  const world = await World.start({}, {}, {}, {});
  await world.wait(5_000);
  await world.addLearner("m5", {});
  await world.cluster.kill(world.host(4));
  await world.wait(30_000);
  assert.deepEqual([world.members, world.actions], ["m1 m2 m3 m4 m5?", []]);
});

test("a leader without autopilot flags promotes a learner that wants promotion, but not while the learner keeps restarting", async () => {
  const world = await World.start({});
  const learner = await world.addLearner("m2", { wantsPromotion: true });
  for (let restart = 0; restart < 4; restart++) {
    await world.wait(4_000);
    await world.cluster.kill(learner);
    await world.cluster.run(learner, "existing");
  }
  assert.equal(world.members, "m1 m2?");
  await world.wait(8_000);
  assert.deepEqual([world.members, world.actions], ["m1 m2", ["promote"]]);
});

test("dead members are removed down to --min-voters, even by a new leader that was started without the autopilot flags", async () => {
  const world = await World.start(removing, removing, removing, removing, removing);
  await world.wait(6_000);
  assert.deepEqual(world.actions.splice(0), ["store-settings"]);
  await world.cluster.kill(world.host(2));
  world.host(2).options = { leaderPriority: 9 };
  await world.cluster.run(world.host(2));
  await world.wait(20_000);
  assert.equal(world.leader, world.host(2));
  for (const number of [1, 5]) await world.cluster.kill(world.host(number));
  await world.wait(8_000);
  assert.equal(world.members, "m1 m2 m3 m4 m5");
  await world.wait(6_000);
  assert.equal(world.members, "m2 m3 m4");
  await world.cluster.kill(world.host(4));
  await world.wait(20_000);
  assert.deepEqual([world.members, world.actions], ["m2 m3 m4", ["transfer-leadership", "remove", "remove"]]);
});

test("an automatic member removal fails if the leader changes, and is not forwarded to the new leader", async () => {
  const world = await World.start({}, {}, {}, {});
  const [leader, ...others] = world.cluster.hosts.map(({ member }) => member!);
  await world.wait(6_000);
  world.cluster.network.partition([[leader!.memberId], others.map(({ memberId }) => memberId)]);
  const removal = leader!.cluster.changes.remove(others[0]!.memberId, { isAutomatic: true });
  await world.wait(3_000);
  world.cluster.network.heal();
  assert.match(String(await world.cluster.finish(removal)), /the leader or the membership changed/);
  await world.wait(3_000);
  assert.equal(world.members, "m1 m2 m3 m4");
});

test("the member with the highest --leader-priority leads again within 30 s of a restart, and never while it crashes every 10 s", async () => {
  const world = await World.start({}, {}, { leaderPriority: 5 });
  const preferred = world.host(3);
  const restart = async () => {
    await world.cluster.kill(preferred);
    await world.wait(2_000);
    await world.cluster.run(preferred);
  };
  for (let round = 0; round < 3; round++) {
    await world.wait(22_000);
    assert.equal(world.leader, preferred);
    await restart();
  }
  for (let crash = 0; crash < 5; crash++) {
    await world.wait(10_000, () => assert.notEqual(world.leader, preferred));
    await world.cluster.kill(preferred);
    await world.cluster.run(preferred);
  }
});

test("move-leader overrides --leader-priority for 10 minutes, even if the former leader restarts", async () => {
  const world = await World.start({ leaderPriority: 5 }, {});
  const preferred = world.host(1);
  const chosen = world.host(2);
  await world.cluster.finish(preferred.member!.cluster.leadership.moveTo(chosen.member!.memberId));
  await world.wait(200);
  await world.cluster.kill(preferred);
  await world.cluster.run(preferred);
  for (let passedMs = 0; passedMs < 595_000; passedMs += 100) await world.cluster.pass(100);
  assert.deepEqual([world.leader?.name, world.actions], ["m2", []]);
  await world.wait(10_000);
  assert.equal(world.leader, preferred);
});

test("a member of priority 0 becomes leader only if no other voter can, and later transfers leadership away", async () => {
  const world = await World.start({}, { leaderPriority: 0 }, {});
  const last = world.host(2);
  const neverLeads = () => assert.notEqual(world.leader, last);
  for (let round = 0; round < 6; round++) {
    const leader = world.leader!;
    if (round % 2 === 0) await world.cluster.finish(leader.member!.stop());
    await world.cluster.kill(leader);
    await world.wait(3_000, neverLeads);
    await world.cluster.run(leader);
    await world.wait(3_000, neverLeads);
  }
  // Make the member with priority 0 the only running member that has the latest entries, so that no other member can
  // win.
  const leader = world.leader!;
  const behind = world.cluster.hosts.find((host) => host !== leader && host !== last)!;
  await world.cluster.kill(behind);
  await world.wait(1_000);
  await world.cluster.kill(leader);
  await world.cluster.run(behind);
  await world.wait(6_000);
  assert.equal(world.leader, last);
  await world.wait(14_000);
  assert.equal(world.leader, behind);
});

test("the member with the highest priority gives up leadership while its disk is slow, and regains it when the disk recovers", async () => {
  const watching = { autopilot: { ...defaultSettings, slowDiskMs: 20_000 } };
  const world = await World.start({ ...watching, leaderPriority: 5 }, watching, watching);
  const preferred = world.host(1);
  preferred.fsyncMs = 60;
  await world.wait(12_000);
  preferred.fsyncMs = 0;
  await world.wait(20_000, () => assert.equal(world.leader, preferred));
  preferred.fsyncMs = 60;
  await world.wait(35_000);
  await world.wait(40_000, () => assert.notEqual(world.leader, preferred));
  preferred.fsyncMs = 0;
  await world.wait(12_000);
  assert.equal(world.leader, preferred);
  assert.deepEqual(world.actions, ["store-settings", "transfer-leadership", "transfer-leadership"]);
});

test("a member whose autopilot reports are always late does not prevent a leadership transfer to another member", async () => {
  const world = await World.start({}, {}, {});
  const slow = world.host(2).member!.report;
  const servePeer = slow.servePeer.bind(slow);
  slow.servePeer = (request) =>
    servePeer(request)?.then((response) => waitMs(world.cluster.clock, 2_500).then(() => response));
  await world.cluster.kill(world.host(3));
  world.host(3).options = { leaderPriority: 5 };
  await world.cluster.run(world.host(3));
  await world.wait(30_000);
  assert.equal(world.leader?.name, "m3");
});
