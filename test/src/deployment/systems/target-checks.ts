/** The checks of the installed package on every system. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { bin, etcdctl, eventually, ProcessCluster, type Resources, ServerProcess } from "../../harness/index.ts";
import { workingTree } from "../../upgrade/index.ts";
import { output } from "../deploy/index.ts";
import type { Target } from "./target.ts";

const startTimeoutMs = 120_000;
const patient = ["--dial-timeout=60s", "--command-timeout=60s"];

/** Checks that a server with a user survives a defragmentation and Ctrl-C, and that its snapshot can be restored. */
export async function checkRestore(target: Target, { dir, defer }: Resources): Promise<void> {
  const start = async (name: string) => {
    const server = await ServerProcess.start({ binary: target.etcd, dataDir: join(dir, name), startTimeoutMs });
    defer(() => server.kill());
    const ctl = (line: string) =>
      output([target.etcdctl, ...patient, "--endpoints", server.endpoint, ...line.split(" ")], { cwd: dir });
    return { server, ctl };
  };

  const first = await start("first");
  for (const line of ["put key value", "user add root:secret", "defrag", "snapshot save saved.db"])
    await first.ctl(line);
  const offline = output([target.etcdutl, "defrag", "--data-dir", "first"], { cwd: dir });
  await assert.rejects(offline, /another process uses the data directory/);
  assert.deepEqual(await first.server.kill("SIGINT"), { code: 0, signal: null });

  await output([target.etcdutl, "snapshot", "restore", "saved.db", "--data-dir", "second"], { cwd: dir });
  for (const name of ["first", "second"]) assert.equal(await (await start(name)).ctl("get key"), "key\nvalue\n");
}

/** Checks that an embedded server keeps a key in its data directory, also in worker threads that end one by one. */
export async function checkEmbedded({ app, node }: Target, { dir }: Resources): Promise<void> {
  const program = `import { once } from "node:events";
    import { join } from "node:path";
    import { isMainThread, Worker } from "node:worker_threads";
    import { EtcdServer } from "etcd-ts";
    for (let n = 0; isMainThread && n < 3; n++) await once(new Worker(new URL(import.meta.url)), "exit");
    const server = await EtcdServer.start({ dataDir: join("nested", "data") });
    const client = server.client();
    await client.put("key", "value");
    if (isMainThread) console.log((await client.get("key")).version);
    await server.stop();`;
  writeFileSync(join(app, "service.mjs"), program);

  assert.equal(await output([node, join(app, "service.mjs")], { cwd: dir }), "4\n");
}

/** Runs the crash suite on the target's server, and returns its summary. */
export async function checkCrashes({ etcd }: Target, cycles: number): Promise<string> {
  const suite = [process.execPath, join(workingTree, "scripts/run.mjs"), "suite", "crash"];
  const printed = await output([...suite, `--exec=${etcd}`, `--cycles=${cycles}`]);
  return (printed.match(/(?<=^ok .*\): )\d+ kills under load/gm) ?? []).join(", ");
}

/** Checks that a member on the target catches up from a snapshot, and then serves a follower from its own WAL. */
export async function checkCluster(target: Target, { defer }: Resources): Promise<void> {
  const flags = ["--snapshot-count=20", "--snapshot-catchup-entries=5", "--election-timeout=5000"];
  const cluster = await ProcessCluster.start(3, { binary: bin("etcd"), flags, startTimeoutMs });
  defer(() => cluster.stop());
  let count = 0;
  const write = async (more: number) => {
    const { client } = await cluster.leader();
    for (const end = count + more; count < end; count++) await client.call("KV.Put", { key: Buffer.from(`k${count}`) });
  };
  const countAt = async ({ client }: typeof guest) => {
    const everything = { key: Buffer.of(0), rangeEnd: Buffer.of(0), countOnly: true };
    return Number((await eventually("a read", () => client.call("KV.Range", everything), startTimeoutMs)).count);
  };
  const guest = cluster.member("m1");
  const other = cluster.member("m2");

  await guest.process!.stop();
  await write(100);
  await cluster.run(guest, "existing", { binary: target.etcd });
  assert.equal(await countAt(guest), count);

  const { header } = await guest.client.call("Maintenance.Status", {});
  await etcdctl.at((await cluster.leader()).process!).output("move-leader", BigInt(header.memberId).toString(16));
  await other.process!.stop();
  await write(100);
  await cluster.run(other, "existing");
  assert.equal(await countAt(other), count);
}
