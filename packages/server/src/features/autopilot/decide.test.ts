import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import type { AutopilotSettings } from "../../member/index.ts";
import { type ClusterHealth, decide, type MemberHealth } from "./decide.ts";
import { defaultSettings } from "./settings.ts";

const removing: AutopilotSettings = { ...defaultSettings, deadMemberMs: 60_000 };
const watchingDisks: AutopilotSettings = { ...defaultSettings, slowDiskMs: 60_000 };
const down = { healthyMs: undefined, connectedMs: 0, unreachableMs: 1_000, flags: undefined };
const dead = { ...down, unreachableMs: 60_000 };
const joined = { isLearner: true, wantsPromotion: true };

/** Returns a cluster of members 1, 2, … led by 1. By default, members are healthy and have the cluster's settings. */
function clusterOf(members: readonly Partial<MemberHealth>[], more: Partial<ClusterHealth> = {}): ClusterHealth {
  const { settings = defaultSettings } = more;
  const healthy = { healthyMs: 3_600_000, connectedMs: 3_600_000, unreachableMs: 0, flags: settings };
  const plain = { isLearner: false, priority: 1, wantsPromotion: false, isLeaving: false };
  const disk = { fsyncMs: 1, fasterDiskMs: 0, failedTransfers: 0 };
  return {
    leaderId: 1n,
    members: members.map((member, i) => ({ id: BigInt(i + 1), ...healthy, ...plain, ...disk, ...member })),
    settings,
    canStoreSettings: true,
    isLeaderPinned: false,
    ...more,
  };
}

function decided(...args: Parameters<typeof clusterOf>): string {
  const action = decide(clusterOf(...args));
  return action === undefined ? "nothing" : `${action.type} ${"id" in action ? action.id : ""}`.trim();
}

test("with the default settings, the autopilot ignores slow disks, dead members and manually added learners", () => {
  const members = [
    { fsyncMs: 500 },
    { fasterDiskMs: 1e9 },
    {},
    dead,
    { isLearner: true },
    { ...dead, isLearner: true },
  ];
  assert.equal(decided(members), "nothing");
});

test("a learner that wants promotion is promoted once it has been healthy for 5 s, if a majority is healthy", () => {
  assert.equal(decided([{}, { ...joined, healthyMs: 4_999 }]), "nothing");
  assert.equal(decided([{}, { ...joined, healthyMs: 5_000 }]), "promote 2");
  assert.equal(decided([{}, {}, { healthyMs: undefined }, joined]), "promote 4");
  assert.equal(decided([{}, down, joined]), "nothing");
});

test("with the expected number of voters, one that is unreachable for 20 s is removed to make room for a learner, unless it runs Go etcd", () => {
  assert.equal(decided([{}, {}, { ...down, unreachableMs: 19_999 }, joined]), "nothing");
  assert.equal(decided([{}, {}, { ...down, unreachableMs: 20_000 }, joined]), "remove 3");
  assert.equal(decided([{}, {}, { ...dead, isGo: true }, joined]), "promote 4");
  assert.equal(decided([{}, {}, dead, joined], { expectedVoters: 5 }), "promote 4");
  assert.equal(decided([{}, {}, {}, joined]), "promote 4");
});

test("with --target-voters, learners are promoted only up to the target, and a dead voter is removed only if surplus or replaceable", () => {
  const settings = { ...defaultSettings, targetVoters: 3 };
  assert.equal(decided([{}, {}, joined], { settings }), "promote 3");
  assert.equal(decided([{}, {}, {}, joined], { settings }), "nothing");
  assert.equal(decided([{}, {}, dead, joined], { settings }), "remove 3");
  assert.equal(decided([{}, {}, dead], { settings }), "nothing");
  assert.equal(decided([{}, {}, {}, down], { settings }), "nothing");
  assert.equal(decided([{}, {}, {}, dead], { settings }), "remove 4");
});

test("a dead member is removed after --dead-member-timeout, but only if --min-voters remain and a majority is healthy", () => {
  const settings = removing;
  assert.equal(decided([{}, {}, {}, { ...dead, unreachableMs: 59_999 }], { settings }), "nothing");
  assert.equal(decided([{}, {}, {}, dead, { ...dead, unreachableMs: 70_000 }], { settings }), "remove 5");
  assert.equal(decided([{}, {}, dead], { settings }), "nothing");
  assert.equal(decided([{}, {}, dead, { ...dead, isLearner: true }], { settings }), "remove 4");
  assert.equal(decided([{}, {}, dead, down], { settings }), "nothing");
  assert.equal(decided([{}, dead], { settings: { ...removing, minVoters: 1 } }), "nothing");
  assert.equal(decided([{}, {}, {}, { healthyMs: undefined }], { settings }), "nothing");
});

test("autopilot flags are stored as settings only if all responding voters agree, and no member is removed under settings that await replacement", () => {
  const asking = { flags: removing };
  assert.equal(decided([asking, asking, {}, dead]), "nothing");
  assert.equal(decided([asking, asking, asking, dead, { isLearner: true }]), "store-settings");
  assert.equal(decided([asking, asking, asking, dead], { canStoreSettings: false }), "nothing");
  const off = { flags: defaultSettings };
  assert.equal(decided([off, {}, {}, dead], { settings: removing }), "remove 4");
  assert.equal(decided([off, off, off, dead], { settings: removing, canStoreSettings: false }), "nothing");
  assert.equal(decided([off, off, joined], { settings: removing, canStoreSettings: false }), "promote 3");
});

test("leadership moves to the highest-priority voter that has been healthy for 15 s, unless an operator chose the leader", () => {
  assert.equal(decided([{}, { priority: 2 }, { priority: 3 }]), "transfer-leadership 3");
  assert.equal(decided([{}, { priority: 2 }, { priority: 3, healthyMs: 14_999 }]), "transfer-leadership 2");
  assert.equal(decided([{ priority: 3 }, { priority: 3 }, {}]), "nothing");
  assert.equal(decided([{}, {}, { priority: 3, isLearner: true }]), "nothing");
  assert.equal(decided([{ priority: 0 }, { priority: 2 }, {}], { isLeaderPinned: true }), "nothing");
});

test("the wait before the next leadership transfer to a member doubles with repeated failed transfers, up to 10 minutes", () => {
  const after = (failedTransfers: number, healthyMs: number) =>
    decided([{}, { priority: 2, failedTransfers, healthyMs }]);
  assert.equal(after(2, 15_000), "transfer-leadership 2");
  assert.equal(after(4, 59_999), "nothing");
  assert.equal(after(4, 60_000), "transfer-leadership 2");
  assert.equal(after(2_000, 600_000), "transfer-leadership 2");
});

test("a leader of priority 0 transfers leadership at once, but not to a voter that just connected, has priority 0 or failed to take over", () => {
  const last = { priority: 0 };
  const fresh = { healthyMs: 0 };
  assert.equal(decided([last, fresh, { priority: 5, healthyMs: 9_000, connectedMs: 9_000 }]), "transfer-leadership 2");
  assert.equal(decided([last, last, down]), "nothing");
  assert.equal(decided([last, { ...fresh, failedTransfers: 3 }]), "nothing");
});

test("a leader with a slow disk transfers leadership, and does not regain it by priority until its disk has recovered", () => {
  const settings = watchingDisks;
  const slow = { priority: 5, fsyncMs: 80 };
  assert.equal(decided([slow, { fasterDiskMs: 59_999 }, { priority: 0, fasterDiskMs: 1e6 }], { settings }), "nothing");
  assert.equal(decided([slow, { fasterDiskMs: 60_000 }, {}], { settings }), "transfer-leadership 2");
  assert.equal(decided([{}, { ...slow, fsyncMs: 15 }, {}], { settings }), "nothing");
  assert.equal(decided([{}, { ...slow, fsyncMs: 9 }, {}], { settings }), "transfer-leadership 2");
  assert.equal(decided([{}, slow, {}]), "transfer-leadership 2");
});

test("leaving members are removed only if a quorum remains, unreachable ones first, and a leaving leader first transfers leadership", () => {
  const leaving = { isLeaving: true };
  assert.equal(decided([{}, {}, {}, leaving, { ...leaving, ...down }]), "remove 5");
  assert.equal(decided([{}, leaving, down]), "nothing");
  assert.equal(decided([{}, { ...leaving, ...down }]), "remove 2");
  assert.equal(decided([leaving, { priority: 0 }], { isLeaderPinned: true }), "transfer-leadership 2");
  assert.equal(decided([leaving, {}, down]), "nothing");
  assert.equal(decided([leaving]), "nothing");
});

test("no autopilot action leaves the healthy voters without a majority, or promotes or transfers leadership to an unhealthy member", () => {
  const member = fc
    .record({
      state: fc.constantFrom<Partial<MemberHealth>>({}, {}, { healthyMs: 0 }, { healthyMs: undefined }, down, dead),
      role: fc.constantFrom<Partial<MemberHealth>>({}, {}, {}, joined, { isLeaving: true }),
      priority: fc.nat(3),
    })
    .map(({ state, role, priority }) => ({ ...state, ...role, priority }));
  const leader = fc.record({ priority: fc.nat(3), isLeaving: fc.boolean() });
  const property = fc.property(leader, fc.array(member, { maxLength: 7 }), fc.nat(5), (first, others, minVoters) => {
    const cluster = clusterOf([first, ...others], { settings: { ...removing, minVoters } });
    const action = decide(cluster);
    if (action === undefined) return;
    assert.ok(action.type !== "store-settings" && action.id !== cluster.leaderId);
    const target = cluster.members.find(({ id }) => id === action.id)!;
    if (action.type !== "remove") assert.notEqual(target.healthyMs, undefined);
    if (action.type === "remove" && target.isLearner) return;
    const voters = cluster.members.filter((one) => (one === target ? action.type !== "remove" : !one.isLearner));
    assert.ok(2 * voters.filter(({ healthyMs }) => healthyMs !== undefined).length > voters.length);
    const hasSuccessor = cluster.members.some(({ wantsPromotion, healthyMs = 0 }) => wantsPromotion && healthyMs > 0);
    if (action.type === "remove" && !target.isLeaving) assert.ok(voters.length + Number(hasSuccessor) >= minVoters);
  });
  fc.assert(property, { numRuns: 2_000 });
});
