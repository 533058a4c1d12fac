/**
 * Failover test with a real kube-apiserver on three members that have an encrypted backup and a replica. While objects
 * are being created, the backup key is rotated and a trial restore runs. Then the primary is destroyed, and the
 * promoted replica must have every object that is older than the replication lag.
 */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { ApiServer } from "../../compatibility/kubernetes/index.ts";
import { bin, eventually, type Message, ProcessCluster, ServerProcess } from "../../harness/index.ts";
import { makeCa, makeCert } from "../../programs/process/index.ts";
import { attempt, memberFlags, printed, snapshot } from "./commands.ts";

const configMaps = "/api/v1/namespaces/default/configmaps";
const objectsMax = 2_000;
const binary = bin("etcd");

/** Runs the replica failover scenario in an empty folder, and returns a one-line summary. */
export async function runFailover(dir: string): Promise<string> {
  await makeCa(dir, "ca");
  await makeCert(dir, "kube-apiserver", "ca");
  const url = `file://${dir}/archive`;
  const current = join(dir, "current.key");
  const previous = join(dir, "previous.key");
  const firstKey = randomBytes(32);
  for (const path of [current, previous]) writeFileSync(path, firstKey.toString("hex"));
  const keys = ["--backup-key-file", `${current},${previous}`];
  const flags = ["--backup-url", url, ...keys];
  const primary = await ProcessCluster.start(3, { flags });
  const api = new ApiServer(dir);
  let replica: ServerProcess | undefined;
  try {
    await api.start(primary.endpoints.split(",").map((endpoint) => `http://${endpoint}`));
    replica = await ServerProcess.start({ binary, flags: ["--replica-of", url, ...flags] });
    const load = createObjects(api);
    const keyOf = async () => /, key (\w+)/.exec(await snapshot("list", url))?.[1];
    const firstKeyId = await keyOf();
    writeFileSync(current, randomBytes(32).toString("hex"));
    await eventually("the key is rotated", async () => (await keyOf()) !== firstKeyId || undefined);
    await runDrill(join(dir, "drill"), { url, keys });
    await printed(primary.endpoints, "snapshot backup-status", /^(?!.*failing).*uploading/s);
    await printed(replica.endpoint, "replica status", /^state: following\n(?!.*Error)/s);
    await Promise.all(primary.members.map((member) => member.process!.kill()));
    for (const member of primary.members) rmSync(primary.dataDirOf(member), { recursive: true });
    const { output } = await attempt("etcdctl", ["--endpoints", replica.endpoint, "replica", "status", "-w", "json"]);
    const lagSeconds: number = JSON.parse(output).lag_seconds;
    const owedBeforeMs = Date.now() - lagSeconds * 1000 - 1_000;
    await api.stop();
    const owed = (await load.stop()).filter(({ ackedMs }) => ackedMs < owedBeforeMs).map(({ name }) => name);
    await printed(replica.endpoint, "replica promote", /^Promoted at.*warning: the primary was writing/s);
    await api.start([`http://${replica.endpoint}`]);
    const found = new Set(
      (await api.request({ path: configMaps })).body.items.map((item: Message) => item.metadata.name),
    );
    assert.ok(owed.length > 0, "objects were created");
    assert.deepEqual(
      owed.filter((name) => !found.has(name)),
      [],
    );
    await printed(replica.endpoint, "snapshot backup-status", /: uploading\n/);
    assert.match(await snapshot("list", url), /\(superseded\).*\(side branch\).*\(default\), branched/s);
    const [, drill, promoted] = JSON.parse(await snapshot("list", url, "-w", "json")) as Message[];
    await snapshot("set-default", url, "--timeline", drill!.timeline);
    await printed(replica.endpoint, "snapshot backup-status", /is not the default/);
    await snapshot("set-default", url, "--timeline", promoted!.timeline);
    await printed(replica.endpoint, "snapshot backup-status", /: uploading\n/);
    assert.match(await snapshot("prune", url, "--older-than", "0s"), /^(deleted timeline .*\n){2}$/);
    await snapshot("verify", url, "--backup-key-file", current);
    return (
      `all ${owed.length} objects from before the lag of ${lagSeconds} s survive a key rotation, ` +
      "a drill and a promotion"
    );
  } finally {
    await api.stop();
    await replica?.stop();
    await primary.stop();
  }
}

/**
 * Creates a ConfigMap every 100 ms until the returned `stop` is called. `stop` returns the ConfigMaps whose creation
 * was acknowledged.
 */
function createObjects(api: ApiServer) {
  const created: { name: string; ackedMs: number }[] = [];
  const state = { isStopped: false };
  const running = (async () => {
    for (let count = 0; count < objectsMax && !state.isStopped; count++) {
      const name = `object-${count}`;
      const response = await api
        .request({ method: "POST", path: configMaps, body: { metadata: { name } } })
        .catch(() => undefined);
      if (response?.status === 201) created.push({ name, ackedMs: Date.now() });
      await sleep(100, undefined, { ref: false });
    }
  })();
  return {
    async stop() {
      state.isStopped = true;
      await running;
      return created;
    },
  };
}

/**
 * Restores the archive, and runs the copy with the primary's backup flags until it reports its timeline as a side
 * branch.
 */
async function runDrill(dataDir: string, { url, keys }: { url: string; keys: readonly string[] }): Promise<void> {
  await snapshot(
    "restore",
    url,
    ...keys,
    "--data-dir",
    dataDir,
    ...memberFlags("default", { default: "http://localhost:2380" }),
  );
  const drill = await ServerProcess.start({ binary, dataDir, flags: ["--backup-url", url, ...keys] });
  try {
    await printed(drill.endpoint, "del --prefix /registry/configmaps/", /^\d+/);
    await printed(drill.endpoint, "snapshot backup-status", /is not the default/);
  } finally {
    await drill.stop();
  }
}
