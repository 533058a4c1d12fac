import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger, type WebClient, type WebRequest, type WebResponse } from "../../ports/index.ts";
import { FakeClock } from "../../ports/testing/index.ts";
import { LegacyDiscovery } from "./legacy-discovery.ts";

const url = "http://service:4001/v2/keys/token";

/** A fake v2 key space with a single directory. */
class FakeService implements WebClient {
  readonly nodes = new Map<string, string>();
  readonly forms: (Readonly<Record<string, string>> | undefined)[] = [];
  isDown = false;

  async ask({ method, url: asked, form }: WebRequest): Promise<WebResponse> {
    if (this.isDown) throw new Error("connect ECONNREFUSED");
    const { pathname, searchParams } = new URL(asked);
    const name = pathname.replace("/v2/keys/token", "").slice(1);
    if (method === "GET") return tell(200, { node: { nodes: [...this.nodes].filter(isShown).map(nodeOf) } });
    if (searchParams.get("prevExist") === "false" && this.nodes.has(name)) {
      return tell(412, { errorCode: 105, message: "Key already exists", cause: name, index: 1 });
    }
    this.forms.push(form);
    this.nodes.set(name, form?.["value"] ?? "");
    return tell(201, { node: { key: `/token/${name}` } });
  }
}

const isShown = ([name]: [string, string]) => !name.startsWith("_");
const nodeOf = ([name, value]: [string, string]) => ({ key: `/token/${name}`, value, createdIndex: 1 });
const tell = (status: number, body: object): WebResponse => ({ status, headers: {}, body: JSON.stringify(body) });

function discoveryOf(web: FakeService, name: string, clock = new FakeClock()): LegacyDiscovery {
  return new LegacyDiscovery({ web, clock, log: silentLogger }, { url, name, peerUrl: `http://${name}:7001` });
}

test("the first machine bootstraps the cluster, and later ones join the registered machines", async () => {
  const service = new FakeService();
  assert.deepEqual(await discoveryOf(service, "a").peers(), []);
  assert.deepEqual(await discoveryOf(service, "b").peers(), ["http://a:7001"]);
  assert.deepEqual(await discoveryOf(service, "c").peers(), ["http://a:7001", "http://b:7001"]);
});

test("a registration has a TTL of one week, and is renewed long before it expires", async () => {
  const service = new FakeService();
  const clock = new FakeClock();
  const first = discoveryOf(service, "a", clock);
  await first.peers();
  assert.deepEqual(service.forms[0], { value: "http://a:7001", ttl: "604800" });
  first.keep();
  service.nodes.clear();
  service.isDown = true;
  const day = async () => {
    clock.advance(86_400_000);
    for (let turn = 0; turn < 5; turn++) await new Promise((resolve) => setImmediate(resolve));
  };
  await day();
  service.isDown = false;
  await day();
  assert.deepEqual([...service.nodes.keys()], ["a"]);
  first.stop();
  service.nodes.clear();
  await day();
  assert.equal(service.nodes.size, 0);
});

test("discovery fails if the cluster is initialized but no other machine is registered", async () => {
  const service = new FakeService();
  await discoveryOf(service, "a").peers();
  const line = "Discovery found an initialized cluster but no reachable peers are registered.";
  await assert.rejects(discoveryOf(service, "a").peers(), { message: line });
});

test("an unavailable discovery service and an invalid discovery URL each cause a one-line error", async () => {
  const service = new FakeService();
  service.isDown = true;
  await assert.rejects(discoveryOf(service, "a").peers(), { message: "connect ECONNREFUSED" });
  const ports = { web: service, clock: new FakeClock(), log: silentLogger };
  const machine = { url: "service", name: "a", peerUrl: "http://a:7001" };
  assert.throws(() => new LegacyDiscovery(ports, machine), { message: 'parse "service": invalid discovery URL' });
});
