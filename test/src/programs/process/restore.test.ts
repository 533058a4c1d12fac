/**
 * Restores one member's snapshot as a cluster of three, and exports a store to Go etcd, with our own command line
 * tools.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { after, test } from "node:test";
import { bin, etcdctl, etcdutl, freePorts, ServerProcess, skipWithout } from "../../harness/index.ts";
import { freshDirectory } from "./start-member.ts";

const servers: ServerProcess[] = [];
after(() => Promise.all(servers.map((server) => server.stop())));

test("three members restored from one snapshot have its data at one raised revision, and form a working cluster", async (t) => {
  const folder = freshDirectory(t);
  const source = await ServerProcess.start({ binary: bin("etcd") });
  servers.push(source);
  for (const line of ["put a 1", "put a 2", "put b 3", "del b", "compaction 3", "role add reader"]) {
    await etcdctl.at(source).output(line);
  }
  const lease = /[0-9a-f]{12,}/.exec(await etcdctl.at(source).output("lease grant 3600"))?.[0];
  await etcdctl.at(source).output(`put leased x --lease ${lease}`);
  const file = join(folder, "saved.db");
  await etcdctl.at(source).output(`snapshot save ${file}`);

  const ports = await freePorts(6);
  const peerUrls = ports.slice(3).map((port) => `http://127.0.0.1:${port}`);
  const cluster = peerUrls.map((url, at) => `r${at}=${url}`).join(",");
  const restored = peerUrls.map(async (url, at) => {
    const dataDir = join(folder, `r${at}`);
    const bootstrap = ["--name", `r${at}`, "--initial-cluster", cluster, "--initial-advertise-peer-urls", url];
    await etcdutl.output("snapshot", "restore", file, "--data-dir", dataDir, ...bootstrap);
    const place = { ports: [ports[at]!, ports[at + 3]!] as const, dataDir, bootstrapsAlone: false };
    const server = await ServerProcess.start({ binary: bin("etcd"), ...place, flags: ["--name", `r${at}`] });
    servers.push(server);
    return server;
  });
  // Wait for all starts, so that the others can be stopped even if one fails.
  await Promise.allSettled(restored);
  const members = await Promise.all(restored);

  const read = async (server: ServerProcess) => JSON.parse(await etcdctl.at(server).output("get a --from-key -w json"));
  const { kvs } = await read(source);
  const responses = await Promise.all(members.map(read));
  const { revision } = responses[0].header;
  assert.ok(revision > 1e12, `revision ${revision} is above the clock's`);
  for (const response of responses) assert.deepEqual([response.header.revision, response.kvs], [revision, kvs]);
  assert.equal(await etcdctl.at(members[0]!).output("role list"), "reader\n");
  assert.match(await etcdctl.at(members[1]!).output(`lease timetolive ${lease} --keys`), /attached keys\(\[leased\]\)/);
  await etcdctl.at(members[1]!).output("put after x");
  assert.equal(await etcdctl.at(members[2]!).output("get after"), "after\nx\n");
});

test("an exported store runs in etcd 3.4, and then in etcd-ts again", {
  skip: skipWithout("etcd"),
}, async (t) => {
  const place = { ports: [...(await freePorts(2))] as [number, number], dataDir: join(freshDirectory(t), "m") };
  // Forces several snapshots, so that etcd needs the exported database and cannot just replay the log.
  const flags = ["--compat", "3.4", "--snapshot-count", "5", "--snapshot-catchup-entries", "1"];
  const first = await ServerProcess.start({ binary: bin("etcd"), ...place, flags });
  for (let at = 0; at < 12; at++) await etcdctl.at(first).output(`put k${at} before`);
  const lease = /[0-9a-f]{12,}/.exec(await etcdctl.at(first).output("lease grant 3600"))?.[0];
  await first.stop();
  await etcdutl.output("export", "--data-dir", place.dataDir);

  const real = await ServerProcess.start({ binary: "etcd", ...place });
  assert.equal(await etcdctl.at(real).output("get k --prefix --count-only --write-out fields").then(countIn), 12);
  assert.match(await etcdctl.at(real).output("lease list"), new RegExp(lease!));
  await etcdctl.at(real).output("put k12 there");
  await real.kill("SIGKILL");

  const again = await ServerProcess.start({ binary: bin("etcd"), ...place });
  servers.push(again);
  assert.equal(await etcdctl.at(again).output("get k12"), "k12\nthere\n");
  assert.equal(await etcdctl.at(again).output("get k --prefix --count-only --write-out fields").then(countIn), 13);
});

function countIn(fields: string): number {
  return Number(/"Count" : (\d+)/.exec(fields)?.[1]);
}
