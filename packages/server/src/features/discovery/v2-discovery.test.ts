import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger, type WebClient, type WebRequest, type WebResponse } from "../../ports/index.ts";
import { FakeClock } from "../../ports/testing/index.ts";
import { discoverV2 } from "./v2-discovery.ts";

const base = "http://service:2379/v2/keys/token";

interface Node {
  readonly key: string;
  readonly value: string;
  readonly createdIndex: number;
}

/** A fake v2 key space of one directory, with long polls, which can be unavailable or return arbitrary responses. */
class FakeService implements WebClient {
  readonly asked: string[] = [];
  readonly #nodes = new Map<string, Node>();
  #index = 10;
  #waiting: (() => void)[] = [];
  /**
   * The number of upcoming requests that fail without effect. `lost` is the number of upcoming writes whose response is
   * lost.
   */
  failures = 0;
  lost = 0;
  override: ((url: string) => WebResponse | undefined) | undefined;

  set(name: string, value: string): void {
    const key = `/token/${name}`;
    this.#nodes.set(name, { key, value, createdIndex: ++this.#index });
    for (const wake of this.#waiting.splice(0)) wake();
  }

  async ask(request: WebRequest): Promise<WebResponse> {
    this.asked.push(`${request.method} ${request.url.slice(base.length)}`);
    if (this.failures > 0) {
      this.failures--;
      throw new Error("connection refused");
    }
    const response = this.override?.(request.url) ?? (await this.#answer(request));
    if (this.lost === 0 || request.method === "GET") return response;
    this.lost--;
    throw new Error("the answer was cut off");
  }

  async #answer({ method, url, form }: WebRequest): Promise<WebResponse> {
    assert.ok(url.startsWith(base), url);
    const { pathname, searchParams } = new URL(url);
    const name = pathname.slice(new URL(base).pathname.length + 1);
    if (method === "PUT") return this.#create(name, form!["value"]!);
    const waitIndex = Number(searchParams.get("waitIndex") ?? 0);
    if (waitIndex > this.#index) await new Promise<void>((resolve) => this.#waiting.push(resolve));
    if (name === "") return this.#tell({ node: { key: "/token", dir: true, nodes: this.#listed() } });
    const node = this.#nodes.get(name);
    return node === undefined ? this.#refuse(100, "Key not found") : this.#tell({ node });
  }

  /** Returns the registered members together with the `_config` node, which some discovery services also list. */
  #listed(): Node[] {
    const bootstrapMembers = [...this.#nodes.values()].filter(({ key }) => !key.includes("_config"));
    return [{ key: "/token/_config", value: "", createdIndex: 1 }, ...bootstrapMembers];
  }

  #create(name: string, value: string): WebResponse {
    if (this.#nodes.has(name)) return this.#refuse(105, "Key already exists");
    this.set(name, value);
    return this.#tell({ node: this.#nodes.get(name) });
  }

  #refuse(errorCode: number, message: string): WebResponse {
    return { ...this.#tell({ errorCode, message, cause: "/token/x", index: this.#index }), status: 404 };
  }

  #tell(fields: object): WebResponse {
    return { status: 200, headers: { "x-etcd-index": String(this.#index) }, body: JSON.stringify(fields) };
  }
}

const entryOf = (id: bigint) => `m${id}=http://10.0.0.${id}:2380`;

class Fixture {
  readonly clock = new FakeClock();
  readonly service = new FakeService();

  constructor(size?: string) {
    if (size !== undefined) this.service.set("_config/size", size);
  }

  join(memberId: bigint, { url = base, resuming = false, entry = entryOf(memberId) } = {}): Promise<string> {
    return discoverV2({ web: this.service, clock: this.clock, log: silentLogger }, url, { memberId, entry, resuming });
  }

  /** Advances the clock until the promise settles, and returns the elapsed time. */
  async settle<T>(promise: Promise<T>): Promise<number> {
    const startMs = this.clock.nowMs();
    let isDone = false;
    promise.then(
      () => (isDone = true),
      () => (isDone = true),
    );
    for (let round = 0; round < 10_000 && !isDone; round++) {
      for (let hop = 0; hop < 50; hop++) await undefined;
      if (!isDone) this.clock.advance(100);
    }
    assert.ok(isDone, "waited in vain");
    return this.clock.nowMs() - startMs;
  }
}

test("initial members wait for each other and all get the same list, in order of registration", async () => {
  const fixture = new Fixture("3");
  const joining = [3n, 1n].map((id) => fixture.join(id));
  for (let hop = 0; hop < 50; hop++) await undefined;
  joining.push(fixture.join(2n));
  await fixture.settle(Promise.all(joining));
  const expected = [3n, 1n, 2n].map(entryOf).join(",");
  assert.deepEqual(await Promise.all(joining), [expected, expected, expected]);
  assert.ok(fixture.service.asked.some((line) => line.startsWith("GET ?wait=true&recursive=true&waitIndex=")));
});

test("a member registers under its hexadecimal ID below the discovery URL, whose trailing slash is ignored", async () => {
  const fixture = new Fixture("1");
  const joining = fixture.join(0xbeefn, { url: `${base}/`, entry: "m=http://10.0.0.1:2380" });
  await fixture.settle(joining);
  assert.deepEqual(
    fixture.service.asked.filter((line) => line.startsWith("PUT")),
    ["PUT /beef?prevExist=false"],
  );
});

test("a member that arrives after the cluster has reached its size is rejected without registering", async () => {
  const fixture = new Fixture("2");
  const first = fixture.join(1n);
  const second = fixture.join(2n);
  await fixture.settle(Promise.all([first, second]));
  await assert.rejects(fixture.join(3n), { message: "discovery: cluster is full" });
  assert.ok(!fixture.service.asked.includes("PUT /3?prevExist=false"));
});

test("in a race for the last slot, the member that registered later is rejected", async () => {
  const fixture = new Fixture("1");
  const create = fixture.service.ask.bind(fixture.service);
  fixture.service.ask = (request) => {
    if (request.method === "PUT") fixture.service.set("faster", entryOf(9n));
    return create(request);
  };
  await assert.rejects(fixture.join(1n), { message: "discovery: cluster is full" });
});

test("an unavailable v2 discovery service is retried after 2, 4 and 8 seconds", async () => {
  const fixture = new Fixture("1");
  fixture.service.failures = 3;
  const joining = fixture.join(1n);
  const tookMs = await fixture.settle(joining);
  assert.equal(await joining, entryOf(1n));
  assert.ok(tookMs >= 14_000 && tookMs < 15_000, `${tookMs} ms`);
});

test("v2 discovery succeeds if the response to the member's registration is lost", async () => {
  const fixture = new Fixture("1");
  fixture.service.lost = 1;
  const joining = fixture.join(1n);
  await fixture.settle(joining);
  assert.equal(await joining, entryOf(1n));
});

test("an already registered member is rejected as a duplicate, unless it is resuming an interrupted discovery", async () => {
  const fixture = new Fixture("2");
  fixture.service.set("1", entryOf(1n));
  await assert.rejects(fixture.join(1n), { message: "discovery: found duplicate id" });
  const resumed = fixture.join(1n, { resuming: true });
  fixture.service.set("2", entryOf(2n));
  await fixture.settle(resumed);
  assert.equal(await resumed, `${entryOf(1n)},${entryOf(2n)}`);
});

const page = { status: 200, headers: {}, body: "<html>" };
const refusals: readonly (readonly [string, () => Promise<string>, string])[] = [
  ["no size", () => new Fixture().join(1n), "discovery: size key not found"],
  ["a size that is not a number", () => new Fixture("three").join(1n), "discovery: size key is bad"],
  ["a size below one", () => new Fixture("-1").join(1n), "discovery: size key is bad"],
  ["size zero", () => new Fixture("0").join(1n), "discovery: size key is bad"],
  ["a bad discovery URL", () => new Fixture("1").join(1n, { url: "::bad" }), 'parse "::bad": invalid discovery URL'],
  ["no token", () => new Fixture("1").join(1n, { url: "http://s/" }), 'parse "http://s/": invalid discovery URL'],
  [
    "an HTML response",
    () => {
      const fixture = new Fixture("1");
      fixture.service.override = () => page;
      return fixture.join(1n);
    },
    "discovery: bad discovery endpoint",
  ],
  ["an invalid peer URL", () => new Fixture("1").join(1n, { entry: "x=ftp://y" }), "discovery: invalid URL"],
];
for (const [name, run, message] of refusals) test(`v2 join fails: ${name}`, () => assert.rejects(run(), { message }));

test("two initial members with the same name are rejected", async () => {
  const fixture = new Fixture("2");
  fixture.service.set("7", "m1=http://10.0.0.7:2380");
  await assert.rejects(fixture.join(1n), { message: "discovery: found duplicate name" });
});
