// Tests when the version monitor checks, and what it logs about a downgrade.
import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeClock, RecordedLog } from "../../ports/testing/index.ts";
import { drainMicrotasks } from "../testing/index.ts";
import { memberOf, responseOf } from "../testing/scripted-peers.ts";
import { VersionMonitor, type VersionMonitorParts } from "./version-monitor.ts";

/**
 * Returns the monitor of a leader that runs 3.7.1, and has one peer. An empty `target` means that there is no
 * downgrade.
 */
function fixture(clusterVersion: string | undefined, target = "", parts: Partial<VersionMonitorParts> = {}) {
  const clock = new FakeClock();
  const log = new RecordedLog();
  const peer = { version: "3.7.1" };
  const actions: string[] = [];
  const downgrade = { enabled: target !== "", targetVersion: target };

  const monitor = new VersionMonitor({
    memberId: 1n,
    version: "3.7.1",
    membership: { members: [memberOf(1n), memberOf(2n)], clusterVersion, downgrade },
    network: {
      request: async () =>
        peer.version === "" ? Promise.reject("down") : responseOf(200, `{"etcdserver":"${peer.version}"}`),
    },
    clock,
    log,
    isLeader: () => true,
    propose: async (version) => void actions.push(version),
    endDowngrade: async () => void actions.push("end"),
    ...parts,
  });
  const look = async () => {
    monitor.look();
    await drainMicrotasks();
    return log.take();
  };
  return { monitor, clock, peer, actions, downgrade, look };
}

test("the monitor checks often until there is a version, and at the configured interval during a downgrade", async () => {
  const pauseOf = async (...args: Parameters<typeof fixture>) => {
    const { look, clock } = fixture(...args);
    await look();
    return clock.nextTimerMs();
  };

  assert.equal(await pauseOf(undefined), 500);
  assert.equal(await pauseOf("3.7.0", "", { downgradeCheckMs: 700 }), 5000);
  assert.equal(await pauseOf("3.7.0", "3.6.0", { downgradeCheckMs: 700 }), 700);
  assert.equal(await pauseOf("3.7.0", "3.6.0", { downgradeCheckMs: 1 }), 500);
});

test("the monitor runs one check at a time, and none after it is stopped", async () => {
  const { monitor, clock, actions, look } = fixture(undefined);
  monitor.look();
  await look();
  await look();
  assert.deepEqual([actions.length, clock.pendingTimers], [2, 1]);

  monitor.stop();
  await look();
  assert.deepEqual([actions.length, clock.pendingTimers], [2, 0]);

  const interrupted = fixture(undefined);
  interrupted.monitor.look();
  interrupted.monitor.stop();
  await drainMicrotasks();
  assert.equal(interrupted.clock.pendingTimers, 0);
});

test("the first version and each later one are logged", async () => {
  assert.deepEqual(await fixture(undefined).look(), [
    ["info: setting up initial cluster version", { from: "not_decided", to: "3.7.0" }],
  ]);
  assert.deepEqual(await fixture("3.7.0", "3.6.0").look(), [
    ["info: updating cluster version", { from: "3.7.0", to: "3.6.0" }],
  ]);
  assert.deepEqual(await fixture("3.7.0").look(), []);
});

test("a downgrade waits for a silent peer, and is refused if the cluster or a member is not one version ahead", async () => {
  const silent = fixture("3.7.0", "3.6.0");
  silent.peer.version = "";
  assert.deepEqual(await silent.look(), [
    ["debug: failed to get a member's version", { "remote-member-id": "2", error: "down" }],
  ]);

  for (const [cluster, lowest] of [
    ["3.5.0", "3.7.0"],
    ["3.7.0", "3.5.0"],
  ] as const) {
    const { look, peer, actions } = fixture(cluster, "3.6.0");
    peer.version = lowest;
    const fields = { "downgrade-target": "3.6.0", "cluster-version": cluster, "minimal-server-version": lowest };
    assert.deepEqual(
      [await look(), actions],
      [[["error: Cannot downgrade from cluster-version to downgrade-target", fields]], []],
    );
  }
});

test("each member explains the next step once, when the cluster has reached the target of a downgrade", async () => {
  const { look, downgrade } = fixture("3.6.0", "3.6.0", { isLeader: () => false });
  downgrade.enabled = false;
  assert.deepEqual(await look(), []);

  downgrade.enabled = true;
  const [[text, fields] = []] = await look();
  assert.match(text ?? "", /ready to downgrade: stop this member, run etcdutl export/);
  assert.deepEqual([fields, await look()], [{ "target-version": "3.6.0", "server-version": "3.7.1" }, []]);
});

test("a downgrade ends when every member runs its target", async () => {
  const { look, peer, actions } = fixture("3.6.0", "3.6.0", { version: "3.6.4" });
  await look();
  assert.deepEqual(actions, []);

  peer.version = "3.6.1";
  assert.deepEqual(
    [await look(), actions],
    [[["info: the cluster has been downgraded", { "cluster-version": "3.6.0" }]], ["end"]],
  );
});

test("a member that starts in a cluster that is ready to downgrade explains the next step too", async () => {
  assert.equal((await fixture("3.6.0", "3.6.0").look()).length, 1);
});

test("the leader asks each peer for its version at etcd's route", async () => {
  const asked: string[] = [];
  const request: VersionMonitorParts["network"]["request"] = async (id, { method, path }) => {
    asked.push(`${id} ${method} ${path}`);
    return responseOf(404, "");
  };
  await fixture("3.7.0", "", { network: { request } }).look();

  assert.deepEqual(asked, ["2 GET /version"]);
});

test("a follower asks no peer, and a leader that is deposed while it asks proposes nothing", async () => {
  for (const wasLeader of [false, true]) {
    const state = { isLeader: wasLeader, requests: 0 };
    const request = async () => {
      Object.assign(state, { isLeader: false, requests: state.requests + 1 });
      return responseOf(200, '{"etcdserver":"3.7.1"}');
    };
    const { look, actions } = fixture(undefined, "", { isLeader: () => state.isLeader, network: { request } });
    await look();

    assert.deepEqual([state.requests, actions], [Number(wasLeader), []]);
  }
});

test("a response without a version leaves the peer's version unknown, and is no failure", async () => {
  const network = { request: async () => responseOf(404, "") };
  assert.deepEqual(await fixture("3.6.0", "", { network }).look(), []);
});

test("a cluster without a version gets its first one even during a downgrade", async () => {
  const { look, actions } = fixture(undefined, "3.6.0");
  await look();
  assert.deepEqual(actions, ["3.7.0"]);
});

test("a monitor that has never checked can be stopped", () => {
  assert.doesNotThrow(() => fixture(undefined).monitor.stop());
});
