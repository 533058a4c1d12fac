/** Tests a member with a backup but no `bootstrap-from-backup`, as `etcdutl init` of 1.4.0 configured it. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually, freePorts } from "../../harness/index.ts";
import { freshDirectory } from "../../programs/process/index.ts";
import { GeneratedCluster } from "./generated-cluster.ts";

test("doctor stays green for an older folder, and names the line with which it restores its backup", async (t) => {
  const dir = freshDirectory(t);
  const cluster = new GeneratedCluster({ dir });
  t.after(() => cluster.kill());

  const [client, peer, metrics] = await freePorts(3);
  const ports = `--client-port ${client} --peer-port ${peer} --metrics-port ${metrics}`;
  await cluster.etcdutl(`init DIR m1=127.0.0.1 ${ports} --backup-url file://${dir}/archive`);
  const config = join(cluster.folder, "m1/etcd.yaml");
  const older = readFileSync(config, "utf8").replace("bootstrap-from-backup: true\n", "");

  const startWith = async (text: string) => {
    writeFileSync(config, text);
    cluster.install("m1", "admin");
    cluster.start("m1");
    await cluster.healthy(1);
  };
  const greenDoctor = () => eventually("doctor exits with 0", () => cluster.etcdctl("doctor --skip fsync"), 120_000);

  await startWith(older);
  const line = /^note: --bootstrap-from-backup is not set on m1\. .*"(.*)"/m.exec(await greenDoctor())?.[1];
  assert.ok(line !== undefined);

  await cluster.kill();
  await startWith(`${older}${line}\n`);
  assert.doesNotMatch(await greenDoctor(), /bootstrap/);
});
