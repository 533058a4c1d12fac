/**
 * Checks of servers that keep their configuration or data in etcd. Each check gets the installation folder, and throws
 * on failure.
 */
import assert from "node:assert/strict";
import { Resolver } from "node:dns/promises";
import { join } from "node:path";
import { eventually, freePorts } from "../../harness/index.ts";
import { login, type Stage } from "./stage.ts";

const waitMs = 90_000;
const { username, password } = login;

const until = (what: string, holds: () => Promise<boolean>) =>
  eventually(what, async () => (await holds()) || undefined, waitMs);
const request = (url: string, init: RequestInit = {}) => fetch(url, { ...init, signal: AbortSignal.timeout(30_000) });

/** Checks that Traefik adds and removes routes as their keys change, and still adds one after etcd has restarted. */
export async function checkTraefik(stage: Stage, installed: string): Promise<void> {
  const [port] = await freePorts(1);
  const addRoute = async (name: string) => {
    await stage.client.put(`traefik/http/routers/${name}/service`, "ping@internal");
    await stage.client.put(`traefik/http/routers/${name}/rule`, `Path(\`/${name}\`)`);
  };
  const responds = (name: string, status: number) =>
    until(
      `/${name} responds with ${status}`,
      async () => (await request(`http://127.0.0.1:${port}/${name}`)).status === status,
    );
  const config = {
    global: { checkNewVersion: false, sendAnonymousUsage: false },
    entryPoints: { web: { address: `127.0.0.1:${port}` } },
    ping: { entryPoint: "web", manualRouting: true },
    providers: { etcd: { endpoints: [stage.endpoint], username, password } },
  };
  await addRoute("first");
  stage.start(join(installed, "bin", "traefik"), ["--configFile", stage.write("traefik.yml", JSON.stringify(config))]);
  await responds("first", 200);
  await addRoute("second");
  await stage.client.delete({ prefix: "traefik/http/routers/first/" });
  await responds("second", 200);
  await responds("first", 404);
  await stage.restart();
  await eventually("a route is added", () => addRoute("third").then(() => true));
  await responds("third", 200);
}

/** Checks that CoreDNS serves records from keys, and drops a record whose lease is revoked. */
export async function checkCoreDns(stage: Stage, installed: string): Promise<void> {
  const [port] = await freePorts(1);
  const plugin = `etcd {\nendpoint http://${stage.endpoint}\ncredentials ${username} ${password}\n}`;
  stage.start(join(installed, "bin", "coredns"), [
    "-conf",
    stage.write("Corefile", `example:${port} {\nbind 127.0.0.1\n${plugin}\n}\n`),
  ]);
  const resolver = new Resolver({ timeout: 2_000, tries: 1 });
  resolver.setServers([`127.0.0.1:${port}`]);
  const resolvesTo = (addresses: string) =>
    until(
      `db.example is ${addresses}`,
      async () => (await resolver.resolve4("db.example")).sort().join() === addresses,
    );
  const lease = await stage.client.lease(60);
  await stage.client.put("/skydns/example/db/static", '{"host": "198.51.100.1"}');
  await stage.client.put("/skydns/example/db/leased", '{"host": "198.51.100.2"}', { lease });
  await resolvesTo("198.51.100.1,198.51.100.2");
  await lease.revoke();
  await resolvesTo("198.51.100.1");
  await stage.restart();
  await resolvesTo("198.51.100.1");
}

/** Checks that a standby Vault takes over the lock and the secrets when the active one is killed. */
export async function checkVault(stage: Stage, installed: string): Promise<void> {
  const [first, second] = (await freePorts(2)).map((port) => {
    const config = {
      storage: {
        etcd: { address: `http://${stage.endpoint}`, ha_enabled: "true", lock_timeout: "5s", username, password },
      },
      listener: { tcp: { address: `127.0.0.1:${port}`, cluster_address: "127.0.0.1:0", tls_disable: true } },
      api_addr: `http://127.0.0.1:${port}`,
      disable_mlock: true,
    };
    const args = ["server", "-config", stage.write(`vault-${port}.json`, JSON.stringify(config))];
    return { url: `${config.api_addr}/v1`, ...stage.start(join(installed, "bin", "vault"), args) };
  });
  assert.ok(first !== undefined && second !== undefined);
  // The HTTP status of `sys/health` shows the server's state: 200 active, 429 standby, 501 not initialized.
  const reaches = (url: string, status: number) =>
    until(`${url} has status ${status}`, async () => (await request(`${url}/sys/health`)).status === status);
  for (const { url } of [first, second]) await reaches(url, 501);
  const initialized = await request(`${first.url}/sys/init`, {
    method: "POST",
    body: '{"secret_shares": 1, "secret_threshold": 1}',
  });
  const { keys, root_token: token } = (await initialized.json()) as { keys: string[]; root_token: string };
  const headers = { "X-Vault-Token": token };
  const post = async (url: string, body: object) => {
    const response = await request(url, { method: "POST", headers, body: JSON.stringify(body) });
    assert.ok(response.ok, `${url}: ${await response.text()}`);
  };
  await post(`${first.url}/sys/unseal`, { key: keys[0] });
  await reaches(first.url, 200);
  await post(`${second.url}/sys/unseal`, { key: keys[0] });
  await reaches(second.url, 429);
  await post(`${first.url}/cubbyhole/note`, { text: "survives" });
  first.child.kill("SIGKILL");
  await reaches(second.url, 200);
  assert.match(await (await request(`${second.url}/cubbyhole/note`, { headers })).text(), /"text":"survives"/);
}

/**
 * Checks that a SeaweedFS filer stores directory entries, and reads, lists and deletes them after etcd has restarted.
 */
export async function checkSeaweedFs(stage: Stage, installed: string): Promise<void> {
  stage.write(
    "filer.toml",
    `[etcd]\nenabled = true\nservers = "${stage.endpoint}"\nusername = "${username}"\n` +
      `password = "${password}"\nkey_prefix = "fs"\n`,
  );
  const ports = await freePorts(6);
  const portFlags = ["filer", "master", "volume"].flatMap((part, at) => [
    `-${part}.port=${ports[at]}`,
    `-${part}.port.grpc=${ports[at + 3]}`,
  ]);
  const flags = [
    "-ip=127.0.0.1",
    "-dir=.",
    "-filer",
    "-filer.localSocket=filer.sock",
    "-master.telemetry=false",
    "-master.volumeSizeLimitMB=8",
  ];
  stage.start(join(installed, "bin", "weed"), ["server", ...flags, ...portFlags]);
  const folder = `http://127.0.0.1:${ports[0]}/photos`;
  // Use a new connection for each request: the first upload waits for a volume, after which the SeaweedFS filer cancels
  // later requests on the same connection.
  const headers = { Connection: "close" };
  const names = ["a", "b", "c"];
  for (const name of names)
    await until(
      `${name} is stored`,
      async () => (await request(`${folder}/${name}`, { method: "PUT", headers, body: name })).ok,
    );
  const storedCount = async () => (await stage.client.getAll({ prefix: "fs/photos" })).entries.length;
  assert.equal(await storedCount(), names.length);
  await stage.restart();
  await until("a file is read", async () => (await (await request(`${folder}/b`)).text()) === "b");
  const page = await request(`${folder}/?lastFileName=a&limit=1`, { headers: { Accept: "application/json" } });
  assert.deepEqual((await page.text()).match(/\/photos\/\w/g), ["/photos/b"]);
  await request(`${folder}?recursive=true`, { method: "DELETE" });
  assert.equal(await storedCount(), 0);
}
