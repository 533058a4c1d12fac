/**
 * Checks of Python systems from PyPI that coordinate through etcd. Each check gets the path of the system's virtualenv,
 * and throws on failure.
 */
import assert from "node:assert/strict";
import { chmodSync, cpSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { bin, eventually, freePorts } from "../../harness/index.ts";
import { checkPatroni } from "../clients/index.ts";
import { login, type Stage, sourceOf } from "./stage.ts";

const until = (what: string, holds: () => boolean) => eventually(what, async () => holds() || undefined, 90_000);

function sitePackagesOf(installed: string): string {
  const [python = ""] = readdirSync(join(installed, "lib"));
  return join(installed, "lib", python, "site-packages");
}

/** Checks that Dynamo's router discovers new workers and drops killed ones, also after etcd has restarted. */
export async function checkDynamo(stage: Stage, installed: string): Promise<void> {
  await stage.disableAuth();
  const env = {
    ETCD_ENDPOINTS: `http://${stage.endpoint}`,
    DYN_DISCOVERY_BACKEND: "etcd",
    DYN_EVENT_PLANE: "zmq",
    DYN_TCP_RPC_HOST: "127.0.0.1",
    DYN_TCP_RESPONSE_STREAM_HOST: "lo",
  };
  const start = (name: string) => stage.start(join(installed, "bin/python"), [sourceOf("use-dynamo.py"), name], env);
  const router = start("router");
  const routesTo = (names: string) =>
    until(`routes to ${names}`, () => router.stdout().endsWith(`workers: ${names}\n`));

  const first = start("a");
  await routesTo("a");

  await stage.restart();
  start("b");
  await routesTo("a b");

  first.child.kill("SIGKILL");
  await routesTo("b");
}

/** Checks that Patroni fails over through the JSON gateway, with a login and member discovery. */
export async function checkPatroni4(stage: Stage, installed: string): Promise<void> {
  // Copy the packages out of the cache, because under root, Patroni runs as the user postgres, who cannot read root's
  // cache.
  const packages = join(stage.folder, "site-packages");
  cpSync(sitePackagesOf(installed), packages, { recursive: true });
  chmodSync(stage.folder, 0o755);

  const command = ["env", `PYTHONPATH=${packages}`, "python3", "-S", "-m", "patroni"];
  const readLeader = async () => (await stage.client.get("/service/story/leader"))?.value ?? "";
  assert.deepEqual(await checkPatroni("etcd3", stage, { command, login, readLeader }), []);
}

/** Checks that two Vineyard daemons share their objects, also after etcd has restarted. */
export async function checkVineyard(stage: Stage, installed: string): Promise<void> {
  await stage.disableAuth();
  const daemon = join(sitePackagesOf(installed), "vineyard/bdist/vineyardd");
  const flags = ["--size=32Mi", "--meta=etcd", `--etcd_endpoint=http://${stage.endpoint}`, `--etcd_cmd=${bin("etcd")}`];

  const sockets: string[] = [];
  for (const port of await freePorts(2)) {
    const socket = join(stage.folder, `${port}.sock`);
    const { output } = stage.start(daemon, [...flags, `--socket=${socket}`, `--rpc_socket_port=${port}`]);
    // Wait for the log line, because the socket exists before the daemon has registered. Daemons that register at once
    // can crash.
    await until("the daemon listens", () => output().includes("for RPC"));
    sockets.push(socket);
  }

  const share = (prefix: string) =>
    stage.start(join(installed, "bin/python"), [sourceOf("use-vineyard.py"), ...sockets, prefix]).exited;
  assert.equal(await share("first"), 0);

  // After etcd restarts, a Vineyard daemon fails requests until it has reconnected, so retry.
  await stage.restart();
  let attempt = 0;
  await eventually("objects are shared again", async () => (await share(`later${attempt++}-`)) === 0 || undefined);
}
