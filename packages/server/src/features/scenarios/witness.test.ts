import assert from "node:assert/strict";
import { test } from "node:test";
import { PutRequest } from "@etcd-ts/proto";
import { ObjectStoreError } from "../../ports/index.ts";
import { MemoryWitnessStore } from "../../ports/testing/index.ts";
import type { FullMember } from "../index.ts";
import { type ClusterHost, FakeCluster, FakeJournalCluster } from "../testing/index.ts";

const url = "memory://witness";

/** A cluster on fakes whose members share an in-memory witness store. */
class Site {
  readonly cluster = new FakeCluster();
  readonly objects = new Map<string, Uint8Array>();
  mode: "up" | "down" | "hung" | "unsafe" = "up";
  recordWrites = 0;

  async found(count: number, flag: { url?: string } = { url }): Promise<this> {
    this.cluster.morePorts = () => ({ witness: { ...flag, open: async () => this.#open() } });
    await this.cluster.found(count);
    return this;
  }

  /** The first running member. */
  get member(): FullMember {
    return this.cluster.hosts.find(({ member }) => member !== undefined)!.member!;
  }

  get recordName(): string {
    return [...this.objects.keys()].findLast((name) => name.endsWith("/record"))!;
  }

  /** Polls the witness status for up to 30 s, and asserts that its state and problems match `pattern`. */
  async expect(pattern: RegExp): Promise<void> {
    let text = "";
    for (let second = 0; second < 30 && !pattern.test(text); second++) {
      await this.pass(1_000);
      const { state, problems } = await this.cluster.finish(this.member.witness.status());
      text = [state, ...problems].join("; ");
    }
    assert.match(text, pattern);
  }

  async pass(ms: number): Promise<void> {
    const { clock } = this.cluster;
    const endMs = clock.nowMs() + ms;
    await this.cluster.until(() => clock.nowMs() >= endMs);
  }

  put(): Promise<Error | undefined> {
    const request = PutRequest.encode(PutRequest.create({ key: Uint8Array.of(1) }));
    return this.cluster.finish(new Promise((resolve) => this.member.propose("put", request, resolve)));
  }

  #open(): MemoryWitnessStore {
    const store = new MemoryWitnessStore(this.objects);
    store.intercept = async ({ kind, name }, act) => {
      if (this.mode === "hung") await new Promise(() => {});
      if (this.mode === "down") throw new ObjectStoreError("unavailable", "connection refused");
      if (kind === "swap" && name.endsWith("/record")) this.recordWrites++;
      return act();
    };
    if (this.mode === "unsafe") store.swap = async (name, { bytes }) => Boolean(this.objects.set(name, bytes));
    return store;
  }
}

for (const victim of ["leader", "follower"]) {
  test(`after the loss of the ${victim}, the survivor writes the witness record once, and the witness is ready again when both members run`, async () => {
    const site = await new Site().found(2);
    await site.expect(/^ready$/);
    const host = site.cluster.hosts.find((one) => (one === site.cluster.leader) === (victim === "leader"))!;
    const before = site.recordWrites;
    await site.cluster.kill(host);
    await site.expect(/^degraded; member m\d does not respond; the cluster stops if/);
    for (let count = 0; count < 20; count++) assert.equal(await site.put(), undefined);
    assert.equal(site.recordWrites, before + 1);
    await assert.rejects(site.member.witness.remove(), /only 1 of 2 voters are connected/);
    await site.cluster.run(host);
    await site.expect(/^ready$/);
  });
}

test("an unreachable witness is reported by background checks before it is needed, and a write still succeeds", async () => {
  const site = await new Site().found(2);
  await site.expect(/^ready$/);
  site.mode = "down";
  await site.pass(11_000);
  for (const { member } of site.cluster.hosts) assert.equal(member!.witness.report().problem, "connection refused");
  assert.equal(await site.put(), undefined);
  site.mode = "up";
  await site.expect(/^ready$/);
  site.mode = "hung";
  await site.expect(/^not-ready; member m\d cannot use the witness: no response within 3.5 s/);
});

test("if the witness record is missing, a lone survivor cannot become leader, and setting a new witness fixes the record", async () => {
  const site = await new Site().found(2);
  await site.expect(/^ready$/);
  site.objects.delete(site.recordName);
  await site.expect(/^not-ready; .* is missing/);
  const leader = site.cluster.leader!;
  await site.cluster.kill(leader);
  await site.pass(10_000);
  assert.equal(site.member.isLeader, false);
  await site.cluster.run(leader);
  await site.cluster.until(() => site.cluster.leader !== undefined);
  await site.cluster.finish(site.member.witness.set(url));
  await site.expect(/^ready$/);
});

test("a leader that holds the witness reports a problem if the witness record is rolled back to an earlier version", async () => {
  const site = await new Site().found(2);
  await site.expect(/^ready$/);
  const free = site.objects.get(site.recordName)!;
  await site.cluster.kill(site.cluster.leader!);
  await site.expect(/^degraded/);
  site.objects.set(site.recordName, free);
  await site.expect(/^degraded; .*is not the one that this leader wrote/);
});

test("the witness of --witness-url is set up once its store responds, and is not set up again after it has been removed", async () => {
  const site = new Site();
  site.mode = "down";
  await site.found(2);
  await site.expect(/^none; .*connection refused/);
  site.mode = "up";
  await site.expect(/^ready$/);
  assert.equal([...site.objects.keys()].filter((name) => name.endsWith("/record")).length, 1);
  await site.cluster.finish(site.member.witness.remove());
  for (const host of site.cluster.hosts) await restart(site, host);
  await site.pass(15_000);
  await site.expect(/^none$/);
});

test("a store that does not enforce conditional writes is refused by witness.set(), and by a restarted member", async () => {
  const site = await new Site().found(2);
  await site.expect(/^ready$/);
  const { setting } = site.member.cluster.witness!;
  site.mode = "unsafe";
  await assert.rejects(site.cluster.finish(site.member.witness.set(url)), /does not enforce conditional writes/);
  assert.equal(site.member.cluster.witness!.setting, setting);
  await restart(site, site.cluster.hosts[1]!);
  await site.expect(/^not-ready; member m2 cannot use the witness: .*does not enforce conditional writes/);
});

test("the witness is idle with three voters, and becomes ready when one voter is removed", async () => {
  const site = await new Site().found(3, {});
  await site.expect(/^none$/);
  await site.cluster.finish(site.member.witness.set(url));
  await site.expect(/^idle$/);
  const third = site.cluster.hosts[2]!;
  const id = third.member!.memberId;
  await site.cluster.kill(third);
  await site.pass(6_000);
  assert.ok(!((await site.cluster.finish(site.member.cluster.changes.remove(id))) instanceof Error));
  await site.expect(/^ready$/);
});

test("witness.set() is refused while another call is in progress", async () => {
  const { cluster, member } = await new Site().found(2, {});
  const first = member.witness.set(url);
  await assert.rejects(member.witness.set(url), /in progress/);
  await cluster.finish(first);
});

test("witness.set() refuses a URL inside the folder of a current, old or forgotten witness", async () => {
  const { cluster, member } = await new Site().found(2, {});
  const { witness } = member;
  const set = (target: string) => cluster.finish(witness.set(target));
  await set(url);
  const forgotten = (await set(url))!.folder;
  const old = (await set(url))!.folder;
  await cluster.finish(witness.forget(forgotten));
  const current = (await cluster.finish(witness.status())).folder;

  for (const path of [current, `${old}/`, `${old}?region=eu`, `${forgotten}/below`])
    await assert.rejects(set(`${url}/${path}`), /the URL is inside etcd-witness-\w+, the folder of/);
  for (const path of ["etcd-witness-1", `${old}-next`]) await set(`${url}/${path}`);
});

test("a journal cluster refuses witness.set() with an error that names the PostgreSQL journal", async () => {
  const cluster = await new FakeJournalCluster().found(1);
  const { witness } = cluster.hosts[0]!.member!;
  await assert.rejects(witness.set(url), /PostgreSQL journal/);
  assert.equal((await witness.status()).state, "none");
});

async function restart({ cluster }: Site, host: ClusterHost): Promise<void> {
  await cluster.kill(host);
  await cluster.run(host);
}
