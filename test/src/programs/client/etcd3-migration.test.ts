/**
 * Checks that this client and the npm package `etcd3` respect each other's locks and elections, as a migration
 * requires.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { after, describe, it } from "node:test";
import { EtcdClient } from "@etcd-ts/client";
import { Etcd3, EtcdLockFailedError } from "etcd3";
import { eventually, ProcessCluster } from "../../harness/index.ts";

const cluster = await ProcessCluster.start(1);
const ours = new EtcdClient({ endpoints: cluster.endpoints });
const theirs = new Etcd3({ hosts: cluster.endpoints });
const options = { excludesEtcd3: true, ttlSeconds: 60 };
const queued = (prefix: string, count: number) =>
  eventually(`${count} keys in ${prefix}`, async () => (await ours.count({ prefix })) === count || undefined);

describe("a migration from etcd3", () => {
  after(async () => {
    theirs.close();
    await ours.close();
    await cluster.stop();
  });

  it("with excludesEtcd3, this client and etcd3 never hold the same lock at once", async () => {
    const old = await theirs.lock("a").acquire();
    assert.equal(await ours.tryLock("a", options), undefined);
    await assert.rejects(ours.lock("a", { ...options, timeoutMs: 200 }), { code: "deadlineExceeded" });
    await queued("a/", 0);
    const waiting = ours.lock("a", options);
    await queued("a/", 1);
    await old.release();
    const lock = await waiting;
    await assert.rejects(theirs.lock("a").acquire(), EtcdLockFailedError);
    assert.equal(await ours.tryLock("a"), undefined);
    await lock.release();
    await (await theirs.lock("a").acquire()).release();
  });

  it("a lock's signal aborts when its etcd3-compatible key is deleted", async () => {
    const lock = await ours.lock("b", options);
    await Promise.all([once(lock.signal, "abort"), ours.delete("b")]);
    assert.equal(lock.signal.reason.code, "mutexSessionExpired");
  });

  it("an election shared by this client and npm's etcd3 has one leader at a time, which both libraries observe", async () => {
    const election = ours.election("election/c");
    const old = theirs.election("c");
    const elected: string[] = [];
    const first = await old.campaign("first").wait();
    const second = election.campaign("second").finally(() => elected.push("second"));
    await queued("election/c/", 2);
    const third = old.campaign("third");
    const isThirdElected = third.wait().then(() => elected.push("third"));
    await queued("election/c/", 3);
    assert.deepEqual([(await election.leader())?.value, ...elected], ["first"]);
    await first.resign();
    const leadership = await second;
    assert.deepEqual([await old.leader(), ...elected], ["second", "second"]);
    await leadership.resign();
    await isThirdElected;
    assert.equal((await election.leader())?.value, "third");
    await third.resign();
  });
});
