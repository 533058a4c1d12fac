/**
 * Migrates a Go etcd cluster to etcd-ts one member at a time, and back, while clients write and watch: the steps of
 * docs/migration.md. The Go release is that of the `etcd` on the PATH.
 */
import assert from "node:assert/strict";
import { execFile, spawnSync } from "node:child_process";
import { after, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { EtcdClient, EtcdError } from "@etcd-ts/client";
import { bin, type ClusterMember, eventually, ProcessCluster, Program } from "../../harness/index.ts";

const release = /Version: (\d+\.\d+)/.exec(spawnSync("etcd", ["--version"]).stdout?.toString() ?? "")?.[1];
const etcdutl = bin("etcdutl");
const cluster = new ProcessCluster();
after(() => cluster.stop());

const writerCount = 4;
const pauseMs = 20;
const enableDowngrade = 1;
/** The errors that etcd returns for requests lost in a leader change. */
const ofLeaderChange: ReadonlySet<string> = new Set([
  ...["leaderChanged", "noLeader", "notLeader", "timeoutDueToLeaderFail", "timeout"],
]);

/**
 * Writes unique keys until stopped. Records each acknowledged key, and each failure that a leader change does not
 * explain.
 */
class Writers {
  readonly written: string[] = [];
  readonly failures: string[] = [];
  readonly #running: Promise<void>[];
  #isOver = false;
  /**
   * True while a Go member is being replaced. Aborted requests are then expected, because etcd 3.4 does not drain them.
   */
  isEtcdEnding = false;

  constructor(client: EtcdClient) {
    this.#running = Array.from({ length: writerCount }, (_, writer) => this.#write(client, writer));
  }

  async #write(client: EtcdClient, writer: number): Promise<void> {
    for (let count = 0; !this.#isOver; count++) {
      const key = `load/${writer}/${count}`;
      try {
        await client.put(key, "x");
        this.written.push(key);
      } catch (error) {
        if (!(error instanceof EtcdError)) throw error;
        // etcd's Raft library returns "raft: stopped" for a proposal that arrives after the node has stopped.
        const isCut = this.isEtcdEnding && (error.code === "unavailable" || error.message === "raft: stopped");
        // etcd's Raft library returns this error during a leadership transfer.
        const isDropped = error.message === "raft proposal dropped";
        if (!isCut && !isDropped && !ofLeaderChange.has(error.code))
          this.failures.push(`${error.code}: ${error.message}`);
      }
      await sleep(pauseMs);
    }
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#running);
  }
}

/** Watches from revision 1 with Go etcdctl. The returned `keys()` lists the keys received so far, in order. */
function watchWithEtcdctl(endpoints: string) {
  const flags = ["--prefix", "--rev", "1", "--endpoints", endpoints];
  const watch = new Program(["etcdctl", "watch", "load/", ...flags], { env: { ...process.env, ETCDCTL_API: "3" } });
  after(() => watch.kill());
  return { child: watch.child, keys: () => watch.stdout.split("\n").filter((line) => line.startsWith("load/")) };
}

/** Waits until the member reports `version` as the cluster version. */
async function settleVersion({ ports }: ClusterMember, version: string): Promise<void> {
  await eventually(`the cluster has version ${version}`, async () => {
    const response = await fetch(`http://127.0.0.1:${ports[0]}/version`);
    const { etcdcluster } = (await response.json()) as { etcdcluster: string };
    return etcdcluster === version ? true : undefined;
  });
}

test("replacing Go members with etcd-ts and back loses no write and ends no watch", {
  skip: release === undefined ? "etcd is not installed" : false,
}, async () => {
  for (const name of ["m1", "m2", "m3"]) await cluster.plan(name);
  const { members } = cluster;
  await Promise.all(members.map((member) => cluster.run(member, "new", { binary: "etcd" })));
  await settleVersion(members[0]!, `${release}.0`);
  using client = new EtcdClient({ endpoints: cluster.endpoints });
  const heard: string[] = [];
  const watcher = client.watch({ prefix: "load/" }, { startRevision: 1 });
  const hearing = (async () => {
    for await (const { key } of watcher) heard.push(key);
  })();
  const etcds = watchWithEtcdctl(cluster.endpoints);
  const writers = new Writers(client);

  const staysOld = release === "3.4" || release === "3.5";
  for (const [at, member] of members.entries()) {
    if ((await cluster.leader()) === member) await cluster.lead(members[(at + 1) % members.length]!);
    writers.isEtcdEnding = true;
    await member.process!.stop();
    await cluster.run(member, "new", { flags: staysOld ? ["--compat", "3.4"] : [] });
    writers.isEtcdEnding = false;
    await cluster.agreeOnKeys();
  }
  await settleVersion(members[0]!, staysOld ? "3.4.0" : "3.7.0");
  if (release === "3.6") {
    await members[0]!.client.call("Maintenance.Downgrade", { action: enableDowngrade, version: release }, 5_000);
    await settleVersion(members[0]!, "3.6.0");
  }
  for (const member of members) {
    await member.process!.stop();
    await promisify(execFile)(etcdutl, ["export", "--data-dir", member.process!.dataDir]);
    await cluster.run(member, "new", { binary: "etcd" });
    await cluster.agreeOnKeys();
  }

  await writers.stop();
  const { written, failures } = writers;
  assert.deepEqual(failures, []);
  const { entries } = await client.getAll({ prefix: "load/" });
  const kept = [...entries].sort((left, right) => left.modRevision - right.modRevision).map(({ key }) => key);
  const found = new Set(kept);
  const lost = written.filter((key) => !found.has(key));
  assert.deepEqual(lost, []);
  assert.ok(written.length > 100, `${written.length} writes`);
  for (const [name, keys] of Object.entries({ ours: () => heard, "etcd's": etcds.keys })) {
    await eventually(`${name} watch has told everything`, async () => {
      const told = new Set(keys());
      const missing = kept.filter((key) => !told.has(key));
      if (missing.length > 0) throw new Error(`${missing.length} of ${kept.length} are missing, first ${missing[0]}`);
      return true;
    });
    assert.deepEqual(keys(), kept);
  }
  assert.equal(etcds.child.exitCode, null);
  watcher.cancel();
  await hearing;
});
