/**
 * Upgrades three servers of a release on one PostgreSQL journal, under v2 and v3 writes with simple tokens: those
 * of the last release one at a time, and older ones after a full stop.
 */

import assert from "node:assert/strict";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { EtcdServer } from "@etcd-ts/embedded";
import {
  type ClusterMember,
  eventually,
  PostgresProcess,
  ProcessCluster,
  startJournalServer,
} from "../harness/index.ts";
import { lastCommit, type Release, workingTree } from "./releases.ts";
import { compareMembers, enableAuthWithRetries, logIn } from "./rolling-upgrade.ts";
import { WriteLoad } from "./write-load.ts";

/**
 * The flags of every server. They make checkpoints frequent, so that the new build starts from a checkpoint that the
 * old one wrote.
 */
const flags = [
  "--snapshot-count=40",
  "--snapshot-catchup-entries=10",
  "--journal-checkpoint-interval=0s",
  "--log-level=info",
  "--bcrypt-cost=4",
];

/** Runs the upgrade; throws when a write is rejected or lost, or the servers differ. Returns a summary. */
export async function checkJournalUpgrade(release: Release): Promise<string> {
  const postgres = await PostgresProcess.start({ fsync: "off" });
  const cluster = new ProcessCluster();
  const run = async (member: ClusterMember, root: string) => {
    const { name, ports } = member;
    const options = { binary: join(root, "bin/etcd"), url: postgres.url(), dataDir: cluster.dataDirOf(member) };
    const server = await startJournalServer({ ...options, name, ports, flags, startTimeoutMs: 60_000 });
    // A restart invalidates simple tokens, so the writers may use the server only after a new login.
    if (root === workingTree) await logIn(member);
    member.process = server;
  };
  let load: WriteLoad | undefined;
  try {
    for (const name of ["s1", "s2", "s3"]) await run(await cluster.plan(name), release.root);
    const [first] = cluster.members as [ClusterMember];
    await enableAuthWithRetries(cluster);
    const { ID: lease } = await first.client.call("Lease.LeaseGrant", { TTL: 3600 });
    load = new WriteLoad(cluster.members, lease);
    await load.expectProgress();
    const isRolling = release.commit === lastCommit;
    if (!isRolling) {
      const early = startJournalServer({ url: postgres.url(), name: "early", startTimeoutMs: 60_000 });
      await assert.rejects(
        early.then((server) => server.stop()),
        /runs an etcd-ts older than 1\.6/,
      );

      await Promise.all(cluster.members.map(({ process }) => process!.stop()));
      for (const member of [...cluster.members]) await run(member, workingTree);
      await load.expectProgress();
    }

    for (const member of isRolling ? [...cluster.members] : []) {
      const { code } = await member.process!.kill("SIGTERM");
      assert.equal(code, 0, `${member.name} did not shut down gracefully`);
      await load.expectProgress();
      await run(member, workingTree);
      // A token that the new release has issued must be accepted by the old release too.
      for (const other of cluster.members) other.client.token = member.client.token;
      await load.expectProgress();
    }
    await load.stop();
    const added = await cluster.plan("s4");
    await run(added, workingTree);
    return await compareMembers({ cluster, load, lease });
  } finally {
    await load?.stop();
    await cluster.stop();
    await postgres.stop();
  }
}

/**
 * Deploys a service from a release to the working tree, back, and forward again, with overlapping instances. Throws if
 * they disagree on a lock or tick. The journal of a release before the last is only opened.
 */
export async function checkEmbeddedDeploy(release: Release): Promise<string> {
  const postgres = await PostgresProcess.start({ fsync: "off" });
  const keepsTimers = release.commit !== "e91f2b55";
  const deploys = release.commit === lastCommit ? [workingTree, release.root, workingTree] : [];
  const servers: EtcdServer[] = [];
  const start = async (root: string) => {
    const library: { EtcdServer: typeof EtcdServer } = await import(pathToFileURL(join(root, "dist/index.js")).href);
    const eager = { "snapshot-count": 5, "snapshot-catchup-entries": 2, "journal-checkpoint-interval": "0s" };
    const options = { postgres: postgres.url(), flags: eager, ...(keepsTimers && { acceptDataLoss: true }) };
    servers.push(await library.EtcdServer.start(options));
    return servers.at(-1)!;
  };

  try {
    let previous = await start(release.root);
    await previous.client().put("setting", "1", { ttlSeconds: 200 });

    for (const [step, root] of deploys.entries()) {
      const next = await start(root);
      await next.client().lock(`job${step}`);
      assert.equal(await previous.client().tryLock(`job${step}`), undefined);
      const claims = await Promise.all([previous, next].map((server) => server.client().claimTick("report", step)));
      assert.equal(claims.filter(Boolean).length, 1);
      assert.ok(claims.find(Boolean)!.revision < 100, "the deploy has raised the revision");

      await previous.stop();
      await eventually("the new instance leads", async () => next.leader);
      previous = next;
    }

    await previous.stop();
    assert.equal((await (await start(workingTree)).client().get("setting"))?.value, "1");
    return `${deploys.length + 1} deploys`;
  } finally {
    await Promise.all(servers.map((server) => server.stop()));
    await postgres.stop();
  }
}
