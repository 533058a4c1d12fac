import assert from "node:assert/strict";
import { test } from "node:test";
import { BareCluster, type BareClusterHost } from "../../member/testing/index.ts";
import { type Logger, silentLogger } from "../../ports/index.ts";
import { readRequest } from "./recovery-files.ts";
import { RecoveryTrigger } from "./recovery-trigger.ts";

/**
 * Creates a recover-quorum file that is `ageMs` older than the WAL. `restart` resolves with the resulting recovery
 * request.
 */
function touch(cluster: BareCluster, { disk, name }: BareClusterHost, { text = "", ageMs = 0 } = {}) {
  const dataDir = `${name}.etcd`;
  const path = `${dataDir}/recover-quorum`;
  disk.place(path, new TextEncoder().encode(text));

  const modifiedMs = async (file: string) => (file === path ? 0 : ageMs);
  const reasons: unknown[] = [];
  const log: Logger = { ...silentLogger, error: (_message, fields) => void reasons.push(fields?.["reason"]) };
  const trigger = new RecoveryTrigger({ disk, clock: cluster.clock, log, modifiedMs }, { dataDir, walDir: undefined });
  const restart = async () => {
    await cluster.finish(trigger.consume());
    assert.equal(await disk.stat(path), undefined);
    return readRequest(disk, dataDir);
  };
  return { trigger, restart, reasons };
}

test("a recover-quorum file on an empty volume is deleted at startup, and requests no recovery", async () => {
  const cluster = new BareCluster();
  assert.equal(await touch(cluster, cluster.add("empty")).restart(), undefined);
});

test("a recover-quorum file is ignored if the WAL was written a minute after the file was created", async () => {
  const cluster = await BareCluster.start(1);
  assert.equal(await touch(cluster, cluster.hosts[0]!, { ageMs: 60_000 }).restart(), undefined);
});

test("discardIfQuorate() deletes the recover-quorum file if there is a quorum, and keeps it on a leader that just lost its quorum", async () => {
  const cluster = await BareCluster.start(2);
  const leader = cluster.leader!;
  const shutDown = async (text: string) => {
    const { trigger, restart } = touch(cluster, leader, { text });
    await cluster.finish(trigger.discardIfQuorate(leader.member!));
    return restart();
  };
  assert.equal(await shutDown(""), undefined);

  await cluster.kill(cluster.hosts.find((host) => host !== leader)!);
  assert.equal((await shutDown(""))?.acceptsLoss, false);
  assert.equal((await shutDown("accept-data-loss\n"))?.acceptsLoss, true);
});

test("a file that names another choice than this member's data requests no quorum recovery", async () => {
  const cluster = await BareCluster.start(1);
  const host = cluster.hosts[0]!;
  assert.equal(await cluster.finish(touch(cluster, host, { text: "cluster\n" }).trigger.consume()), "cluster");
  assert.equal(await cluster.finish(touch(cluster, host, { text: "backup\n" }).trigger.consume()), "backup");
  assert.equal(await readRequest(host.disk, `${host.name}.etcd`), undefined);
});

test("a file with a misspelled choice is deleted, and requests no recovery from this member's data", async () => {
  const cluster = await BareCluster.start(1);
  const { restart, reasons } = touch(cluster, cluster.hosts[0]!, { text: "clutser\n" });

  assert.equal(await restart(), undefined);
  assert.match(String(reasons), /^the file contained "clutser", and was deleted: /);
});

test("a choice may have capitals, a byte order mark and a Windows line end", async () => {
  const cluster = await BareCluster.start(1);
  const { trigger } = touch(cluster, cluster.hosts[0]!, { text: "\ufeffCluster\r\n" });
  assert.equal(await cluster.finish(trigger.consume()), "cluster");
});
