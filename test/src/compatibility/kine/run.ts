/**
 * Moves a real kube-apiserver from real kine on SQLite to a Raft member and to a journal server, as docs/journal.md
 * describes. Every object must keep its content and its resourceVersion. `--kine BINARY` names the program.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { EtcdClient, services } from "@etcd-ts/client";
import { Compare, CompareTarget, PutRequest, RequestOp } from "@etcd-ts/proto";
import {
  bin,
  defineSuite,
  eventually,
  freePorts,
  kubeApiServer,
  type Message,
  PostgresProcess,
  Program,
  type Resources,
  runProgram,
  ServerProcess,
  startJournalServer,
} from "../../harness/index.ts";
import { makeCa, makeCert } from "../../programs/process/index.ts";
import { ApiServer } from "../kubernetes/index.ts";

/** Number of ConfigMaps to create: enough that the export needs more than one page. */
const configMapCount = 600;
const namespace = "/api/v1/namespaces/default";
/** A key like the one in which k3s keeps its certificate authorities. */
const bootstrapKey = "/bootstrap/0123456789ab";

/** The state that kine had when it was exported. */
interface Origin {
  readonly certificateDir: string;
  readonly exportPath: string;
  readonly kineUrl: string;
  readonly objects: ReadonlyMap<string, Message>;
}

/** Runs the migrations to a Raft member and to a journal server, and returns the exit code. */
export const main = defineSuite({
  name: "kine",
  options: { kine: "kine" },
  checks({ options, fixture }) {
    const origin = fixture((resources) => exportFromKine(resources, options.kine));
    return Object.entries({ raft: restoreMember, journal: restoreJournal }).map(([name, restore]) => ({
      name,
      needs: [kubeApiServer, options.kine],
      async run(context) {
        const server = await restore(context, (await origin()).exportPath);
        context.defer(() => server.stop());
        return checkMoved(context, { origin: await origin(), url: `http://${server.endpoint}` });
      },
    }));
  },
});

async function run(program: string, args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await runProgram(bin(program), args, { timeout: 120_000 });
  assert.equal(code, 0, `${program} ${args.join(" ")}: ${stderr}${stdout}`);
  return stdout;
}

async function exportFromKine({ dir, defer }: Resources, binary: string): Promise<Origin> {
  await makeCa(dir, "ca");
  await makeCert(dir, "kube-apiserver", "ca");
  const [port] = await freePorts(1);
  const kineUrl = `http://127.0.0.1:${port}`;
  const kine = new Program([binary, `--listen-address=127.0.0.1:${port}`, "--metrics-bind-address=0"], { cwd: dir });
  defer(() => kine.kill());
  await eventually("kine accepts a write", () => createBootstrapKey(kineUrl));

  const apiServer = new ApiServer(dir);
  defer(() => apiServer.stop());
  await apiServer.start([kineUrl]);
  await createObjects(apiServer);
  const objects = await listObjects(apiServer);
  assert.ok(objects.size > configMapCount);
  await apiServer.stop();

  const exportPath = join(dir, "kine.jsonl");
  await run("etcdctl", ["--endpoints", kineUrl, "export", "-o", exportPath]);
  return { certificateDir: dir, exportPath, kineUrl, objects };
}

async function createBootstrapKey(url: string): Promise<unknown> {
  const client = new EtcdClient({ endpoints: url });
  const key = Buffer.from(bootstrapKey);
  const compare = [Compare.create({ key, target: CompareTarget.MOD, modRevision: 0 })];
  const success = [RequestOp.create({ requestPut: PutRequest.create({ key, value: Buffer.from("ca") }) })];
  try {
    return await client.call(services.KV.Txn, { compare, success });
  } finally {
    client.close();
  }
}

async function send(
  apiServer: ApiServer,
  request: { method?: string; path: string; body?: unknown },
): Promise<Message> {
  const { status, body } = await apiServer.request(request);
  assert.ok(status < 300, `${request.path}: ${status} ${JSON.stringify(body)}`);
  return body;
}

async function createObjects(apiServer: ApiServer): Promise<void> {
  const create = (resource: string, body: unknown) =>
    send(apiServer, { method: "POST", path: `${namespace}/${resource}`, body });
  await eventually("the namespace exists", () => send(apiServer, { path: namespace }));

  for (let i = 0; i < configMapCount; i++) await create("configmaps", { metadata: { name: `map-${i}` } });
  await create("secrets", { metadata: { name: "secret" }, data: { binary: "AP8=" } });
  await create("events", { metadata: { name: "event" }, involvedObject: { kind: "Secret", namespace: "default" } });

  const changed = { metadata: { name: "map-0" }, data: { changed: "yes" } };
  await send(apiServer, { method: "PUT", path: `${namespace}/configmaps/map-0`, body: changed });
  await send(apiServer, { method: "DELETE", path: `${namespace}/configmaps/map-1` });
}

/** Lists all stored objects, except the Lease that each kube-apiserver renews for itself. */
async function listObjects(apiServer: ApiServer): Promise<Map<string, Message>> {
  const { groups } = await send(apiServer, { path: "/apis" });
  const roots = ["/api/v1", ...groups.map((group: Message) => `/apis/${group.preferredVersion.groupVersion}`)];
  const objects = new Map<string, Message>();

  for (const root of roots) {
    for (const { name, verbs } of (await send(apiServer, { path: root })).resources) {
      if (!verbs.includes("watch")) continue;
      for (const item of (await send(apiServer, { path: `${root}/${name}` })).items) {
        if (item.metadata.labels?.["apiserver.kubernetes.io/identity"] !== undefined) continue;
        objects.set(`${root}/${name}/${item.metadata.namespace ?? ""}/${item.metadata.name}`, item);
      }
    }
  }
  return objects;
}

async function restoreMember({ dir }: Resources, exportPath: string): Promise<ServerProcess> {
  const dataDir = join(dir, "data");
  await run("etcdutl", ["snapshot", "restore", exportPath, "--data-dir", dataDir]);
  return ServerProcess.start({ binary: bin("etcd"), name: "default", dataDir });
}

async function restoreJournal({ defer }: Resources, exportPath: string): Promise<ServerProcess> {
  const postgres = await PostgresProcess.start();
  defer(() => postgres.stop());
  await run("etcdutl", ["snapshot", "restore", exportPath, "--journal-url", postgres.url()]);
  return startJournalServer({ url: postgres.url() });
}

async function checkMoved({ defer }: Resources, { origin, url }: { origin: Origin; url: string }): Promise<string> {
  const etcdctl = (...args: string[]) => run("etcdctl", ["--endpoints", url, ...args]);
  await etcdctl("diff", origin.kineUrl);
  assert.equal(await etcdctl("get", bootstrapKey, "--print-value-only"), "ca\n");
  assert.match(await etcdctl("export", "/registry/events/default/event"), /"ttl":3660/);
  for (const key of ["compact_rev_key", "/registry/health"]) assert.equal(await etcdctl("get", "--prefix", key), "");

  const apiServer = new ApiServer(origin.certificateDir);
  defer(() => apiServer.stop());
  await apiServer.start([url]);
  const objects = await listObjects(apiServer);
  for (const [name, object] of origin.objects) assert.deepEqual(objects.get(name), object);
  assert.ok(!objects.has("/api/v1/configmaps/default/map-1"), "a deleted object has come back");

  // An update with a resourceVersion from before the migration must succeed once, and then fail with a conflict.
  const body = { ...origin.objects.get("/api/v1/configmaps/default/map-0"), data: { moved: "yes" } };
  const update = { method: "PUT", path: `${namespace}/configmaps/map-0`, body };
  await send(apiServer, update);
  assert.equal((await apiServer.request(update)).status, 409);

  return `${origin.objects.size} objects have the same content and resourceVersion`;
}
