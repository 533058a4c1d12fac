/** Tests the witness state `ready`, `/readyz` and graceful shutdowns, when members can see different witness stores. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { PutRequest } from "@etcd-ts/proto";
import { waitMs } from "../../lib/wait.ts";
import { ObjectStoreError, type WitnessStore } from "../../ports/index.ts";
import { MemoryWitnessStore } from "../../ports/testing/index.ts";
import { type ClusterHost, FakeCluster } from "../testing/index.ts";

const url = "memory://witness";
const electionMs = 500;

/** A cluster whose hosts can mount different witness stores. */
class Site extends FakeCluster {
  readonly objects = new Map<string, Uint8Array>();
  /** Map from a host to the objects that it sees instead of the shared `objects`. */
  readonly mounts = new Map<ClusterHost, Map<string, Uint8Array>>();
  delayMs = 20;
  isStoreDown = false;

  override run(host: ClusterHost) {
    this.morePorts = () => ({ witness: { url, open: async () => this.#storeOf(host) } });
    return super.run(host);
  }

  wait(ms: number): Promise<void> {
    return this.finish(waitMs(this.clock, ms));
  }

  async statusAt(host: ClusterHost): Promise<string> {
    const { state, problems } = await this.finish(host.member!.witness.status());
    return [state, ...problems].join("; ");
  }

  whyNotReady(host: ClusterHost): Promise<string | undefined> {
    return this.finish(host.member!.witness.whyNotReady());
  }

  async untilReady(host: ClusterHost): Promise<void> {
    for (let tries = 0; (await this.whyNotReady(host)) !== undefined; tries++) assert.ok(tries < 1_000, "never ready");
  }

  /** Returns the latency of a write, which must succeed. */
  async putMs(host: ClusterHost): Promise<number> {
    const request = PutRequest.encode(PutRequest.create({ key: Uint8Array.of(1) }));
    const startedMs = this.clock.nowMs();
    assert.equal(await this.finish(new Promise((done) => host.member!.propose("put", request, done))), undefined);
    return this.clock.nowMs() - startedMs;
  }

  async shutDown(host: ClusterHost): Promise<void> {
    await this.finish(host.member!.stop());
    await this.kill(host);
  }

  #storeOf(host: ClusterHost): WitnessStore {
    const { clock } = host;
    const reach = async () => {
      await waitMs(clock, this.delayMs);
      if (this.isStoreDown) throw new ObjectStoreError("unavailable", "connection refused");
      return new MemoryWitnessStore(this.mounts.get(host) ?? this.objects);
    };
    return {
      url,
      read: async (name) => (await reach()).read(name),
      swap: async (name, swap) => (await reach()).swap(name, swap),
      close() {},
    };
  }
}

async function readySite(count = 2) {
  const site = await new Site({ heartbeatMs: 50, electionMs }).found(count);
  await site.wait(4_000);
  const leader = site.leader!;
  const followers = site.hosts.filter((host) => host !== leader);

  assert.equal(await site.statusAt(leader), "ready");
  return { site, leader, follower: followers[0]!, followers };
}

for (const victim of ["leader", "follower"] as const) {
  const other = victim === "leader" ? "follower" : "leader";

  for (const [delayMs, problem] of [
    [600, /^$/],
    [1_100, /too slow/],
  ] as const) {
    test(`with ${delayMs} ms of witness latency and a short election timeout, writes resume after the loss of the ${victim}`, async () => {
      const { site, [victim]: lost, [other]: survivor } = await readySite();
      site.delayMs = delayMs;
      await site.wait(16_000);
      assert.match(survivor.member!.witness.report().problem, problem);
      assert.match(await site.statusAt(survivor), delayMs === 600 ? /^ready$/ : /^not-ready/);

      const { term } = survivor.member!;
      await site.kill(lost);
      await site.wait(12_000);
      await site.putMs(survivor);
      assert.equal(survivor.member!.term, term + 1);
    });
  }

  test(`writes do not pause after a graceful shutdown of the ${victim}, even if it exits 5 s after its handover`, async () => {
    const { site, [victim]: stopping, [other]: survivor } = await readySite();
    await site.finish(stopping.member!.handOver());
    await site.wait(5_000);
    assert.equal(survivor.member!.cluster.witness!.role, "holding");

    await site.shutDown(stopping);
    assert.ok((await site.putMs(survivor)) < electionMs / 5);
    assert.equal(await site.whyNotReady(survivor), undefined);
  });

  test(`a restarted ${victim} is ready only once it could survive a crash of the other member`, async () => {
    const { site, [victim]: restarted, [other]: holder } = await readySite();
    await site.shutDown(restarted);
    await site.putMs(holder);
    await site.run(restarted);
    await site.untilReady(restarted);

    await site.kill(holder);
    await site.wait(3_000);
    await site.putMs(restarted);
  });

  test(`if the ${victim} mounts a copy of the witness store, neither member leads alone, even after a restart`, async () => {
    const { site, [victim]: moved } = await readySite();
    site.mounts.set(moved, new Map(site.objects));
    await site.wait(11_000);
    for (const { member } of site.hosts) assert.match(member!.witness.report().problem, /different copies/);
    assert.match(await site.statusAt(moved), /^not-ready/);

    for (const host of site.hosts) await site.kill(host);
    for (const host of site.hosts) {
      await site.run(host);
      await site.wait(5_000);
      assert.match(await site.statusAt(host), /^stopped;.*different copies/);
      await site.kill(host);
    }
  });
}

test("the first status request detects a copied witness store, and setting a new witness on the shared store fixes it", async () => {
  const { site, leader, follower } = await readySite();
  site.mounts.set(follower, new Map(site.objects));
  assert.match(await site.statusAt(leader), /^not-ready;.*different copies/);
  assert.match((await site.whyNotReady(follower))!, /cannot use the witness/);

  site.mounts.clear();
  await site.finish(leader.member!.witness.set(url));
  await site.wait(3_000);
  assert.equal(await site.statusAt(leader), "ready");
});

test("the follower takes over from a crashed leader on which the witness's file share was not mounted", async () => {
  const { site, leader, follower } = await readySite();
  site.mounts.set(leader, new Map());
  assert.match(await site.statusAt(follower), /^not-ready; [^;]* is missing$/);

  await site.kill(leader);
  await site.wait(3_000);
  await site.putMs(follower);
});

test("without a leader, the witness status is stopped rather than degraded, and names the member that holds the witness", async () => {
  const { site, leader, follower } = await readySite();
  await site.shutDown(follower);
  await site.kill(leader);
  await site.run(follower);
  await site.wait(3_000);

  assert.match(await site.statusAt(follower), new RegExp(`^stopped;.*member ${leader.name} holds the witness`));
  assert.equal(follower.member!.witness.report().isDegraded, false);
});

test("during an outage of the witness store, a follower shuts down promptly, and only a restarted follower is not ready", async () => {
  const { site, leader, follower } = await readySite();
  site.isStoreDown = true;
  await site.wait(11_000);
  for (const host of site.hosts) assert.equal(await site.whyNotReady(host), undefined);

  const startedMs = site.clock.nowMs();
  await site.shutDown(follower);
  assert.ok(site.clock.nowMs() - startedMs < electionMs);

  await site.run(follower);
  await site.wait(3_000);
  assert.equal(await site.whyNotReady(leader), undefined);
  assert.match((await site.whyNotReady(follower))!, /cannot use the witness/);
});

test("a witness store that hangs delays a shutdown by less than 5.5 s", async () => {
  const { site, follower } = await readySite();
  site.delayMs = 1e9;

  const startedMs = site.clock.nowMs();
  await site.finish(follower.member!.handOver());
  await site.shutDown(follower);
  assert.ok(site.clock.nowMs() - startedMs < 5_500);
});

test("writes do not pause when two of four members shut down gracefully, and the other two stay ready", async () => {
  const { site, leader, followers } = await readySite(4);
  await site.shutDown(followers[0]!);
  await site.shutDown(followers[1]!);

  assert.ok((await site.putMs(leader)) < electionMs / 5);
  for (const host of [leader, followers[2]!]) assert.equal(await site.whyNotReady(host), undefined);
});
