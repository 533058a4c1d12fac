/** The procedures that make a copy, for each column of the copy table. */
import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { type CopyWay, services } from "@etcd-ts/proto";
import { EmbeddedWorld, silentLogger, startEmbedded } from "@etcd-ts/server";
import { exportArchive, openArchive } from "@etcd-ts/server/node";
import { FakeJournalCluster, MemoryDisk, type OfflineHost } from "@etcd-ts/server/testing";
import { bin, runProgram } from "../../harness/index.ts";
import { type Facts, factsOf } from "./facts.ts";
import type { History } from "./history.ts";

/** Copies the source without changing its facts, and returns the facts of a member that runs on the copy. */
type Copier = (history: History) => Promise<Facts>;
type Restore = (target: OfflineHost) => Promise<void>;

/** The copiers of each way, by title. Those of `peer` come last, because they restart the source's members. */
export const copiers: Record<CopyWay, Record<string, Copier>> = {
  backup: {
    "a restored backup": (history) => toDirectory(history, (target) => target.restoreArchive(history.archive)),
    "a backup in a journal": (history) => toJournal(history, (target) => target.restoreArchive(history.archive)),
  },
  replica: { "a replica": replicate },
  snapshot: {
    "a saved snapshot": async (history) => toDirectory(history, fromFile(await history.source.saveSnapshot())),
    "a snapshot in a journal": async (history) => toJournal(history, fromFile(await history.source.saveSnapshot())),
    "a snapshot of a backup": async (history) => toDirectory(history, fromFile(await exportBackup(history))),
    "a snapshot of a crashed member": async (history) => {
      const site = history.crashedSite();
      return toDirectory(history, fromFile(await site.finish(site.offline.saveSnapshot())));
    },
  },
  goExportWithV2: { "an export for Go etcd 3.5": exportToGo },
  goExport: { "an export for Go etcd 3.7": exportToGo },
  v2Backup: {
    "a v2 backup of a crashed member": (history) => backUpV2(history, history.crashedSite().host.store),
    "a v2 backup without the store": (history) => backUpV2(history, new MemoryDisk()),
  },
  keyExport: { "a restored export": restoreExport },
  keyWrites: { "an imported export": importExport, "a mirror": mirror },
  peer: {
    "a follower": async ({ source, learner }) => {
      await source.until(() => learner.member!.appliedIndex >= source.member.appliedIndex);
      return factsOf(learner.member!);
    },
    "a crashed member that restarts": async (history) => factsOf(await history.crashedSite().boot(history.flags())),
    "a rebuilt store": async (history) => factsOf(await history.rebuildLearner()),
    "a Raft snapshot": sendRaftSnapshot,
  },
};

function fromFile(file: Uint8Array): Restore {
  return (target) => target.restoreSnapshot(file);
}

async function toDirectory(history: History, restore: Restore): Promise<Facts> {
  const site = history.emptySite();
  await site.finish(restore(site.offline));
  return factsOf(await site.boot(history.flags()));
}

async function toJournal(history: History, restore: Restore): Promise<Facts> {
  const scratch = history.emptySite();
  await scratch.finish(restore(scratch.offline));

  const cluster = new FakeJournalCluster({ ...history.flags(), version: history.version });
  await scratch.offline.uploadTo(cluster.journal.connect({ carry: async (operation) => operation() }));
  const member = await cluster.run(cluster.add("server"));
  await cluster.finish(member.published());
  return factsOf(member);
}

async function replicate(history: History): Promise<Facts> {
  const site = history.emptySite();
  const { index } = history.source.member.backupStatus()!.newestRestorable!;
  site.morePorts = () => ({ replicaSource: { open: async () => history.archive.connect(), timeline: undefined } });

  await site.boot(history.flags());
  await site.kill(site.host);
  const member = await site.boot(history.flags());
  await site.until(() => (member.extensions.replica.record?.position?.index ?? 0) >= index);
  return factsOf(member);
}

async function exportToGo(history: History): Promise<Facts> {
  // An export refuses a store that is behind the WAL.
  const site = history.crashedSite();
  await site.boot(history.flags());
  await site.stop();

  await site.finish(site.offline.exportToGo());
  return factsOf(await site.boot(history.flags()));
}

async function backUpV2(history: History, store: MemoryDisk): Promise<Facts> {
  const site = history.emptySite();
  site.host.disk = history.crashedSite().host.disk.killProcess({ clock: site.clock });
  await site.finish(site.offline.backUpV2From(history.source.member.options.dataDir, store));
  return factsOf(await site.boot({ ...history.flags(), forceNewCluster: true }));
}

/** Provides a real temporary folder, for the operations that take no ports. */
async function inFolder<Result>(use: (folder: string) => Promise<Result>): Promise<Result> {
  const folder = await mkdtemp(join(tmpdir(), "etcd-copies-"));
  return use(folder).finally(() => rm(folder, { recursive: true }));
}

function exportBackup({ archive }: History): Promise<Uint8Array> {
  return inFolder(async (folder) => {
    const url = pathToFileURL(folder).href;
    const store = await openArchive({ url });
    for (const [name, bytes] of archive.objects) await store.put(name, bytes);
    store.close();

    const pieces: Buffer[] = [];
    await exportArchive({ url }, async (piece) => void pieces.push(Buffer.from(piece)));
    return new Uint8Array(Buffer.concat(pieces));
  });
}

function restoreExport({ source }: History): Promise<Facts> {
  return inFolder(async (folder) => {
    const file = join(folder, "keys.jsonl");
    const dataDir = join(folder, "data");
    await writeFile(file, await source.finish(source.etcdctl(["export"])));
    const words = ["snapshot", "restore", file, "--data-dir", dataDir, "--bump-revision=0"];
    const { code, stderr } = await runProgram(bin("etcdutl"), words);
    assert.equal(code, 0, stderr);

    // A new leader extends the leases by the election timeout, so none expires on a slow machine.
    const flags = { name: "default", "election-timeout": 50_000 };
    const server = await startEmbedded(new EmbeddedWorld(), { dataDir, flags });
    return await Promise.resolve(server.member).then(factsOf).finally(server.stop);
  });
}

async function importExport(history: History): Promise<Facts> {
  const file = await history.source.finish(history.source.etcdctl(["export"]));
  const site = history.emptySite();
  await site.boot(history.flags());
  await site.finish(site.etcdctl(["import", "-"], file));
  return factsOf(site.member);
}

async function mirror(history: History): Promise<Facts> {
  const { source } = history;
  const site = history.emptySite();
  const { store } = await site.boot(history.flags());

  // The command never exits, and all keys fit in its first transaction.
  source.companions.add(site);
  await Promise.race([source.etcdctl(["make-mirror", "copy:2379"]), source.until(() => store.currentRevision > 1)]);
  source.companions.delete(site);
  return factsOf(site.member);
}

async function sendRaftSnapshot(history: History): Promise<Facts> {
  const { source, learner } = history;
  await source.kill(learner);
  await source.stop();
  await history.boot(source.host, { snapshotCount: 1, snapshotCatchupEntries: 1 });

  // Refused entries advance the log past the learner, and change no facts.
  for (let count = 0; count < 5; count++) await assert.rejects(source.call(services.Lease.LeaseRevoke, { id: 1n }));

  const messages: string[] = [];
  source.log = { ...silentLogger, info: (message) => void messages.push(message) };
  const member = await history.boot(learner);
  assert.match(messages.join("\n"), /applied snapshot/);
  return factsOf(member);
}
