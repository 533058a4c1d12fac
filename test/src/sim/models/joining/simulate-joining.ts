/**
 * The operator model of joining: hosts with `--join` and `--bootstrap-expect` undergo a seeded sequence of faults, on
 * real members with the real autopilot. `JoiningWorld` checks the invariants throughout. At the end the faults stop,
 * and the cluster must converge with every acknowledged write. The operator intervenes only if at least half of the
 * voters have lost their disks.
 */

import type { Member } from "@etcd-ts/server";
import { formatId } from "@etcd-ts/server/testing";
import { describeError } from "../../checks/bugs.ts";
import type { ExcuseCounts } from "../../checks/excuses.ts";
import type { JoiningHost } from "./joining-host.ts";
import { JoiningWorld } from "./joining-world.ts";

/** The violations of one seed, and the counts of what happened in it. */
export interface JoiningVerdict {
  readonly complaints: readonly string[];
  readonly actions: Readonly<Record<string, number>>;
  readonly excused: ExcuseCounts;
  readonly writes: number;
}

const faultCount = 7;
const hostsMax = 5;
const convergenceMs = 180_000;

const faults: Readonly<Record<string, (world: JoiningWorld, host: JoiningHost) => void>> = {
  kill: (world, host) => host.kill({ isPowerCut: world.random.below(2) === 0 }),
  killAll({ hosts }) {
    for (const host of hosts) host.kill({ isPowerCut: true });
  },
  wipe: (_world, host) => host.wipe(),
  wipeDuringOutage({ hosts }, host) {
    for (const each of hosts) each.kill();
    host.wipe();
  },
  wipeAndCutPower({ random }, host) {
    host.wipe();
    host.disk.cutPowerAt(1 + random.below(60));
  },
  cutPowerSoon({ random }, host) {
    host.kill();
    host.disk.cutPowerAt(1 + random.below(25));
  },
  strikeDuringRequest(world) {
    const { network, random } = world;
    let stepsLeft = random.below(24);
    network.onStep = (path, ends) => {
      if (!path.startsWith("/cluster/") || stepsLeft-- !== 0) return;
      const end = world.pick(ends);
      const host = world.hosts.find((one) => one.host === end);
      if (random.below(3) === 0) host?.wipe();
      else host?.kill();
    };
  },
  move(world, host) {
    if (world.random.below(3) === 0) host.wipe();
    else host.kill();
    host.url = world.newUrl();
  },
  grow(world) {
    for (let count = 1 + world.random.below(2); count > 0 && world.hosts.length < hostsMax; count--) world.addHost();
  },
  leave({ members, leaving }, { member }) {
    if (member === undefined) return;
    leaving.add(member.memberId);
    members.find(({ isLeader }) => isLeader)?.autopilot?.askToLeave([member.memberId]);
  },
  duplicateName(world, host) {
    if (world.strays.length === 0) world.addStray(host.name);
  },
  partition({ network, hosts, strays, random }, host) {
    const others = [...hosts, ...strays].filter(() => random.below(4) === 0);
    network.isolated = new Set([host, ...others].map((one) => one.host));
  },
  heal({ network }) {
    network.isolated = new Set();
  },
  loseMessages(world) {
    world.lossPerMille = world.lossPerMille === 0 ? 30 : 0;
  },
};

/**
 * Runs the joining model with one seed, and returns the result of its checks. `prepare` can change the world first, for
 * example to print its log.
 */
export async function simulateJoining(seed: number, prepare?: (world: JoiningWorld) => void): Promise<JoiningVerdict> {
  const world = createWorld(seed);
  prepare?.(world);

  const { complaints, actions, excuses } = world;
  await runSchedule(world, seed).catch((error) => complaints.push(describeError(error)));
  return { complaints, actions, excused: excuses.counts, writes: world.acknowledged.length };
}

async function runSchedule(world: JoiningWorld, seed: number): Promise<void> {
  const { random } = world;
  const startChance = world.pick([1, 5, 40]);
  world.onStep = () => {
    supervise(world, startChance);
    if (random.below(16) === 0) world.write();
  };
  // Half of the seeds begin with an undisturbed bootstrap.
  if (seed % 2 === 0) await world.until(() => world.isConverged(), 20_000);
  for (let count = 0; count < faultCount; count++) {
    const name = world.pick(Object.keys(faults));
    const host = world.pick(world.hosts);
    world.note(`FAULT ${name} ${host.name}`);
    faults[name]!(world, host);
    await world.pass(random.below(world.pick([500, 500, 3_000, 3_000, 12_000, 12_000, 45_000])));
  }
  await converge(world);
}

function createWorld(seed: number): JoiningWorld {
  const world = new JoiningWorld(seed);
  for (let count = world.pick([1, 2, 3, 3, 3, 3, 5]); count > 0; count--) world.addHost();
  const autopilot = { deadMemberMs: world.pick([0, 0, 10_000]), minVoters: world.pick([2, 3]), slowDiskMs: 0 };
  world.options = { ...world.options, autopilot };
  for (const host of world.hosts) host.options = { leaderPriority: world.pick([0, 1, 1, 1, 2]) };
  return world;
}

/**
 * Restarts stopped hosts, as an orchestrator does: each with a chance of one in `startChance`, or one in 100 after a
 * refusal.
 */
function supervise({ hosts, strays, random }: JoiningWorld, startChance: number): void {
  for (const host of [...hosts, ...strays]) {
    if (host.disk.isOff) host.kill({ isPowerCut: true });
    const chance = host.refusal === undefined ? startChance : 100;
    if (host.process === undefined && random.below(chance) === 0) host.start();
  }
}

async function converge(world: JoiningWorld): Promise<void> {
  const { network, hosts, complaints } = world;
  world.note("FAULTS END");
  Object.assign(network, { isolated: new Set(), onStep() {} });
  world.lossPerMille = 0;
  for (const stray of world.strays.splice(0)) stray.kill();
  const urls = String(hosts.map(({ url }) => url));
  for (const host of hosts) {
    host.disk.cutPowerAt(Number.POSITIVE_INFINITY);
    if (String(host.process?.config.join?.urls) !== urls) host.kill();
  }
  world.onStep = () => supervise(world, 5);
  // Wait until any request to leave has expired, which takes a few seconds.
  if (world.leaving.size > 0) await world.pass(7_000);
  await world.until(() => world.isConverged(), 10_000);
  if (!world.isConverged() && hasLostQuorum(world)) await recover(world);
  if (!(await world.until(() => world.isConverged(), convergenceMs)))
    return void complaints.push("the cluster does not converge");
  await world.until(() => new Set(world.members.map(({ appliedIndex }) => appliedIndex)).size === 1, 5_000);
  const count = world.acknowledged.length;
  await world.pass(1_000);
  world.write();
  if (!(await world.until(() => world.acknowledged.length > count, 5_000))) complaints.push("a write fails at the end");
  await world.pass(500);
  for (const member of world.members) {
    const key = world.missingKey(member);
    if (key !== undefined) complaints.push(`${member.options.name} has lost the acknowledged write ${key}`);
  }
}

/**
 * Returns the member with the highest applied index. A removed member does not count, because it refuses a recovery.
 */
function newest({ members }: JoiningWorld): Member | undefined {
  const current = members.filter(({ membership, memberId }) => !membership.isRemoved(memberId));
  return current.sort((left, right) => right.appliedIndex - left.appliedIndex)[0];
}

/**
 * Returns whether the quorum is permanently lost: some data survives, but at most half of the voters still have their
 * disks.
 */
function hasLostQuorum(world: JoiningWorld): boolean {
  const survivor = newest(world);
  if (survivor === undefined) return world.hosts.some(({ volume }) => volume.hasStore);
  const { voters } = survivor.membership;
  const isIntact = (id: bigint) =>
    world.hosts.some(({ intent }) => intent.startsWith(`{"self":{"id":"${formatId(id)}"`));
  return voters.filter(({ id }) => isIntact(id)).length <= voters.length / 2;
}

/**
 * Follows the manual's procedure for quorum loss: recovers on the newest survivor, or bootstraps again if no member has
 * a log.
 */
async function recover(world: JoiningWorld): Promise<void> {
  const survivor = newest(world);
  const host = world.hosts.find(({ member }) => member === survivor)!;
  world.excuses.count("manual recovery after the loss of half the disks");
  world.note(`RECOVER ${host.name}`);
  if (survivor === undefined || survivor.appliedIndex === 0) {
    for (const each of world.hosts) each.wipe();
    return;
  }
  // Give the survivor time to persist the commit index of the entries that it has applied.
  await world.pass(1_000);
  world.acknowledged = world.acknowledged.filter(({ index }) => index <= survivor.appliedIndex);
  // Forget the recorded leaders, because the recovered cluster may reuse terms that the survivor has missed.
  world.leaders.clear();
  host.kill();
  await host.recover({ acceptsLoss: true });
  host.disk.cutPowerAt(host.disk.operationCount + 1 + world.random.below(30));
}
