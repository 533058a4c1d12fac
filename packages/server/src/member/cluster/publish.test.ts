import assert from "node:assert/strict";
import { test } from "node:test";
import { membershippb } from "@etcd-ts/proto";
import { FakeClock } from "../../ports/testing/index.ts";
import { Lifetime } from "../lifetime.ts";
import type { MemberCore } from "../member-core.ts";
import { drainMicrotasks } from "../testing/index.ts";
import { proposeVersion, publishSelf } from "./publish.ts";

const clientUrls = ["http://127.0.0.1:2379"];

/** Returns a member of a cluster with the given version. `log` lists its proposals. */
function fixture(clusterVersion: string | undefined) {
  const log: string[] = [];
  const clock = new FakeClock();
  const state = { decided: clusterVersion !== undefined, hasLeader: true, isLost: false };
  const local = {
    memberId: 0x8en,
    options: { name: "m1", heartbeatMs: 100, electionMs: 1_000 },
    lifetime: new Lifetime(),
  };
  const requests = {
    propose: (field: string, _raw: Uint8Array, done: (error: Error | undefined, response: undefined) => void) => {
      log.push(field);
      if (state.isLost) return;
      done(state.hasLeader ? undefined : new Error("no leader"), undefined);
    },
  };
  const member = { local, requests } as unknown as MemberCore;
  const cluster = { versionDecided: () => (state.decided ? Promise.resolve() : new Promise<void>(() => {})) };
  return { member, log, clock, state, cluster };
}

test("a member publishes its attributes once the cluster has any version", async () => {
  for (const version of ["3.0.0", "3.4.0", "3.7.0"]) {
    const { member, log, clock, cluster } = fixture(version);
    await publishSelf(member, { clock, clientUrls, cluster });
    assert.deepEqual(log, ["clusterMemberAttrSet"]);
  }
});

test("a member does not publish its attributes while the cluster has no version", async () => {
  const { member, log, clock, cluster } = fixture(undefined);
  void publishSelf(member, { clock, clientUrls, cluster });
  for (let hop = 0; hop < 10; hop++) await undefined;
  assert.deepEqual(log, []);
});

test("publishSelf() retries a proposal that fails synchronously after a heartbeat interval, not in a busy loop", async () => {
  const { member, log, clock, state } = fixture("3.5.0");
  state.hasLeader = false;
  const published = publishSelf(member, { clock, clientUrls });
  for (let hop = 0; hop < 100; hop++) await undefined;
  assert.deepEqual(log, ["clusterMemberAttrSet"]);
  state.hasLeader = true;
  clock.advance(99);
  for (let hop = 0; hop < 100; hop++) await undefined;
  assert.equal(log.length, 1);
  clock.advance(1);
  await published;
  assert.equal(log.length, 2);
});

test("publishSelf() repeats a proposal that has had no result for two heartbeat intervals", async () => {
  const { member, log, clock, state } = fixture("3.5.0");
  state.isLost = true;
  const published = publishSelf(member, { clock, clientUrls });
  for (let hop = 0; hop < 100; hop++) await undefined;
  state.isLost = false;
  clock.advance(200);
  for (let hop = 0; hop < 100; hop++) await undefined;
  clock.advance(100);
  await published;
  assert.equal(log.length, 2);
});

test("each attempt to publish has the name and the URLs, and waits twice as long, up to an election timeout", async (t) => {
  const { member, clock } = fixture("3.5.0");
  const attemptsMs: number[] = [];
  const propose = t.mock.method(member.requests, "propose", () => {
    attemptsMs.push(clock.nowMs());
  });

  void publishSelf(member, { clock, clientUrls });
  for (let ms = 0; ms < 4_000; ms += 100) await drainMicrotasks().then(() => clock.advance(100));

  assert.deepEqual(attemptsMs, [0, 300, 800, 1_700, 2_800, 3_900]);
  const { memberAttributes } = membershippb.ClusterMemberAttrSetRequest.decode(propose.mock.calls[0]!.arguments[1]!);
  assert.deepEqual([memberAttributes?.name, memberAttributes?.clientUrls], ["m1", clientUrls]);
});

test("the proposal of a cluster version resolves even if it fails", async () => {
  const { member, log, state } = fixture(undefined);
  state.hasLeader = false;

  await proposeVersion(member.requests, "3.7.0");

  assert.deepEqual(log, ["clusterVersionSet"]);
});
