/**
 * Tests a point-in-time restore under a real kube-apiserver: a namespace is deleted, and etcd is restored to its state
 * ten seconds earlier. The API server keeps running, so the objects come back only if the restore's revision bump makes
 * its watch caches resync.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { ApiServer } from "../../compatibility/kubernetes/index.ts";
import { bin, eventually, freePorts, type Message, ServerProcess } from "../../harness/index.ts";
import { makeCa, makeCert } from "../../programs/process/index.ts";
import { memberFlags, printed, snapshot } from "./commands.ts";

const namespace = "/api/v1/namespaces/shop";
const names = ["cart", "prices", "stock"];

/** Runs the deleted-namespace scenario in an empty folder, and returns a one-line summary. */
export async function runNamespace(dir: string): Promise<string> {
  await makeCa(dir, "ca");
  await makeCert(dir, "kube-apiserver", "ca");
  const [client = 0, peer = 0] = await freePorts(2);
  const url = `file://${dir}/archive`;
  const start = (name: string) =>
    ServerProcess.start({
      binary: bin("etcd"),
      ports: [client, peer],
      dataDir: join(dir, name),
      flags: ["--backup-url", url],
    });
  const api = new ApiServer(dir);
  const send = async (method: string, path: string, body?: unknown): Promise<Message> => {
    const response = await api.request({ method, path, body });
    assert.ok(response.status < 300, `${method} ${path}: ${JSON.stringify(response.body)}`);
    return response.body;
  };
  // A list request with `resourceVersion=0` is served from kube-apiserver's watch cache.
  const cached = async () =>
    (await send("GET", `${namespace}/configmaps?resourceVersion=0`)).items.map((item: Message) => item.data.name);
  let etcd = await start("original");
  try {
    await api.start([`http://${etcd.endpoint}`]);
    // Wait until kube-apiserver's compactor has written this key in its first round. A running compactor panics if the
    // key later disappears.
    await printed(etcd.endpoint, "get compact_rev_key --keys-only", /compact_rev_key/);
    await send("POST", "/api/v1/namespaces", { metadata: { name: "shop" } });
    for (const name of names) await send("POST", `${namespace}/configmaps`, { metadata: { name }, data: { name } });
    await sleep(10_100);
    const before = new Date(Date.now() - 10_000).toISOString();
    // No kube-controller-manager runs, so send the requests that its namespace controller would send.
    const terminating = await send("DELETE", namespace);
    await send("DELETE", `${namespace}/configmaps`);
    await send("PUT", `${namespace}/finalize`, { ...terminating, spec: { finalizers: [] } });
    await eventually(
      "the namespace is gone",
      async () =>
        ((await api.request({ path: namespace })).status === 404 && (await cached()).length === 0) || undefined,
    );
    await etcd.stop();
    const member = memberFlags("n1", { n1: `http://127.0.0.1:${peer}` });
    await snapshot("restore", url, "--to-time", before, "--data-dir", join(dir, "restored"), ...member);
    etcd = await start("restored");
    await eventually(
      "the objects are back",
      async () => (await cached()).join() === names.join() || undefined,
      120_000,
    );
    assert.equal((await send("GET", namespace)).status.phase, "Active");
    return `a deleted namespace and its ${names.length} objects are back, without a restart of kube-apiserver`;
  } finally {
    await api.stop();
    await etcd.stop();
  }
}
