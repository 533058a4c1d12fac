import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "../../ports/index.ts";
import { FakeClock } from "../../ports/testing/index.ts";
import type { ReadonlyMember } from "../../state/membership/index.ts";
import { clusterVersionOf, VersionMonitor } from "./version-monitor.ts";

/**
 * Returns the `VersionMonitor` of member 1 of three, which runs 3.7.1. `releases` maps each peer's ID to the release it
 * reports.
 */
function fixture(releases: Record<string, string>, clusterVersion: string | undefined) {
  const clock = new FakeClock();
  const members = [1n, 2n, 3n].map(
    (id): ReadonlyMember => ({ id, name: "", peerUrls: [], clientUrls: [], isLearner: false }),
  );
  const membership = { members, clusterVersion, downgrade: { enabled: false, targetVersion: "" } };
  const state = { isLeader: true, proposed: [] as string[] };
  const monitor = new VersionMonitor({
    memberId: 1n,
    version: "3.7.1",
    membership,
    network: {
      request: async (id) => {
        const release = releases[String(id)];
        if (release === undefined) throw new Error("unreachable");
        const [shown = "", real] = release.split(" really ");
        const body = new TextEncoder().encode(
          shown.startsWith("0.") ? "2" : JSON.stringify({ etcdserver: shown, etcdcluster: "not_decided" }),
        );
        return { status: 200, headers: real === undefined ? {} : { "x-server-release": real }, body };
      },
    },
    clock,
    log: silentLogger,
    isLeader: () => state.isLeader,
    propose: async (version) => {
      state.proposed.push(version);
      membership.clusterVersion = version;
    },
    endDowngrade: async () => {
      membership.downgrade = { enabled: false, targetVersion: "" };
    },
  });
  const pass = async (ms: number) => {
    for (let at = 0; at < ms; at += 100) {
      clock.advance(100);
      for (let hop = 0; hop < 20; hop++) await undefined;
    }
  };
  return { releases, membership, state, monitor, pass };
}

test("the cluster's version is the lowest minor release of all members", async () => {
  const { state, monitor, pass } = fixture({ 2: "3.6.5", 3: "3.7.0" }, undefined);
  monitor.look();
  await pass(100);
  assert.deepEqual(state.proposed, ["3.6.0"]);
});

test("the cluster version is computed from the real release of members that emulate an older one", async () => {
  const { state, monitor, pass } = fixture({ 2: "2.3.8 really 3.7.1", 3: "0.4.9 really 3.7.1" }, undefined);
  monitor.look();
  await pass(100);
  assert.deepEqual(state.proposed, ["3.7.0"]);
});

test("while a member's version is unknown, a new cluster gets version 3.0.0 and an existing cluster keeps its version", async () => {
  const fresh = fixture({ 2: "3.7.0" }, undefined);
  fresh.monitor.look();
  await fresh.pass(100);
  assert.deepEqual(fresh.state.proposed, ["3.0.0"]);
  const old = fixture({ 2: "3.7.0" }, "3.6.0");
  old.monitor.look();
  await old.pass(20_000);
  assert.deepEqual(old.state.proposed, []);
});

test("the cluster version is raised when the last old member has been replaced, and is not lowered if an older one appears", async () => {
  const { releases, state, monitor, pass } = fixture({ 2: "3.6.5", 3: "3.7.0" }, "3.6.0");
  monitor.look();
  await pass(6_000);
  assert.deepEqual(state.proposed, []);
  releases["2"] = "3.7.3";
  await pass(6_000);
  assert.deepEqual(state.proposed, ["3.7.0"]);
  releases["3"] = "3.5.9";
  await pass(20_000);
  assert.deepEqual(state.proposed, ["3.7.0"]);
});

test("a downgrade lowers the cluster version by one minor release, and cancelling the downgrade raises the version again", async () => {
  const { releases, membership, state, monitor, pass } = fixture({ 2: "3.8.0", 3: "3.7.0" }, "3.7.0");
  membership.downgrade = { enabled: true, targetVersion: "3.6.0" };
  monitor.look();
  await pass(6_000);
  assert.deepEqual(state.proposed, ["3.6.0"]);
  releases["2"] = "3.6.5";
  await pass(20_000);
  assert.deepEqual([state.proposed, membership.downgrade.enabled], [["3.6.0"], true]);
  membership.downgrade = { enabled: false, targetVersion: "" };
  releases["2"] = "3.7.0";
  await pass(6_000);
  assert.deepEqual(state.proposed, ["3.6.0", "3.7.0"], "cancelled, it goes up again");
});

test("a downgrade ends automatically when no member runs the newer release", async () => {
  const { membership, state, monitor, pass } = fixture({ 2: "3.7.0", 3: "3.7.2" }, "3.7.0");
  membership.downgrade = { enabled: true, targetVersion: "3.7.0" };
  monitor.look();
  await pass(6_000);
  assert.deepEqual([state.proposed, membership.downgrade.enabled], [[], false]);
});

test("a downgrade waits while a member's release is unknown or too old", async () => {
  const { releases, membership, state, monitor, pass } = fixture({ 2: "3.7.0" }, "3.7.0");
  membership.downgrade = { enabled: true, targetVersion: "3.6.0" };
  monitor.look();
  await pass(6_000);
  releases["3"] = "3.6.0";
  await pass(6_000);
  assert.deepEqual(state.proposed, []);
});

test("a follower proposes no cluster version, and neither does a stopped leader", async () => {
  const { state, monitor, pass } = fixture({ 2: "3.7.0", 3: "3.7.0" }, undefined);
  state.isLeader = false;
  monitor.look();
  await pass(6_000);
  monitor.stop();
  state.isLeader = true;
  await pass(6_000);
  assert.deepEqual(state.proposed, []);
});

test("clusterVersionOf() keeps a two-digit minor version and sets the patch version to 0", () => {
  assert.equal(clusterVersionOf("3.10.2"), "3.10.0");
});
