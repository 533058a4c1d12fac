/**
 * Restores one member's snapshot as a cluster of three, and exports a store to Go etcd, with our own command line
 * tools.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { after, test } from "node:test";
import { promisify } from "node:util";
import { bin, freePorts, ServerProcess, skipWithout } from "../harness/index.ts";
import { freshDirectory } from "./start-member.ts";

const servers: ServerProcess[] = [];
after(() => Promise.all(servers.map((server) => server.stop())));

async function call(program: string, ...args: readonly string[]): Promise<string> {
  const { stdout } = await promisify(execFile)(process.execPath, [bin(program), ...args]);
  return stdout;
}

function etcdctl({ endpoint }: { readonly endpoint: string }, line: string): Promise<string> {
  return call("etcdctl", "--endpoints", endpoint, ...line.split(" "));
}

test("three members restored from one snapshot have its data, and form a working cluster", async (t) => {
  const folder = freshDirectory(t);
  const source = await ServerProcess.start({ binary: bin("etcd") });
  servers.push(source);
  for (const line of ["put a 1", "put a 2", "put b 3", "del b", "compaction 3", "role add reader"]) {
    await etcdctl(source, line);
  }
  const lease = /[0-9a-f]{12,}/.exec(await etcdctl(source, "lease grant 3600"))?.[0];
  await etcdctl(source, `put leased x --lease ${lease}`);
  const file = join(folder, "saved.db");
  await etcdctl(source, `snapshot save ${file}`);

  const ports = await freePorts(6);
  const peerUrls = ports.slice(3).map((port) => `http://127.0.0.1:${port}`);
  const cluster = peerUrls.map((url, at) => `r${at}=${url}`).join(",");
  const restored = peerUrls.map(async (url, at) => {
    const dataDir = join(folder, `r${at}`);
    const bootstrap = ["--name", `r${at}`, "--initial-cluster", cluster, "--initial-advertise-peer-urls", url];
    await call("etcdutl", "snapshot", "restore", file, "--data-dir", dataDir, ...bootstrap);
    const place = { ports: [ports[at]!, ports[at + 3]!] as const, dataDir, bootstrapsAlone: false };
    const server = await ServerProcess.start({ binary: bin("etcd"), ...place, flags: ["--name", `r${at}`] });
    servers.push(server);
    return server;
  });
  // Wait for all starts, so that the others can be stopped even if one fails.
  await Promise.allSettled(restored);
  const members = await Promise.all(restored);

  const hashOf = async (server: ServerProcess) => (await etcdctl(server, "endpoint hashkv --rev 6")).split(", ")[1];
  const wanted = await hashOf(source);
  assert.match(wanted!, /^\d+$/);
  assert.deepEqual(await Promise.all(members.map(hashOf)), [wanted, wanted, wanted]);
  assert.equal(await etcdctl(members[0]!, "role list"), "reader\n");
  assert.match(await etcdctl(members[1]!, `lease timetolive ${lease} --keys`), /attached keys\(\[leased\]\)/);
  await etcdctl(members[1]!, "put after x");
  assert.equal(await etcdctl(members[2]!, "get after"), "after\nx\n");
});

test("an exported store runs in etcd 3.4, and then in etcd-ts again", {
  skip: skipWithout("etcd"),
}, async (t) => {
  const place = { ports: [...(await freePorts(2))] as [number, number], dataDir: join(freshDirectory(t), "m") };
  // Forces several snapshots, so that etcd needs the exported database and cannot just replay the log.
  const flags = ["--compat", "3.4", "--snapshot-count", "5", "--snapshot-catchup-entries", "1"];
  const first = await ServerProcess.start({ binary: bin("etcd"), ...place, flags });
  for (let at = 0; at < 12; at++) await etcdctl(first, `put k${at} before`);
  const lease = /[0-9a-f]{12,}/.exec(await etcdctl(first, "lease grant 3600"))?.[0];
  await first.stop();
  await call("etcdutl", "export", "--data-dir", place.dataDir);

  const real = await ServerProcess.start({ binary: "etcd", ...place });
  assert.equal(await etcdctl(real, "get k --prefix --count-only --write-out fields").then(countIn), 12);
  assert.match(await etcdctl(real, "lease list"), new RegExp(lease!));
  await etcdctl(real, "put k12 there");
  await real.kill("SIGKILL");

  const again = await ServerProcess.start({ binary: bin("etcd"), ...place });
  servers.push(again);
  assert.equal(await etcdctl(again, "get k12"), "k12\nthere\n");
  assert.equal(await etcdctl(again, "get k --prefix --count-only --write-out fields").then(countIn), 13);
});

function countIn(fields: string): number {
  return Number(/"Count" : (\d+)/.exec(fields)?.[1]);
}
