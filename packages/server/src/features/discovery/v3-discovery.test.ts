import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "../../ports/index.ts";
import { FakeClock } from "../../ports/testing/index.ts";
import { ServiceUnavailableError } from "./backoff.ts";
import { discoverV3 } from "./v3-discovery.ts";
import type { V3Entry, V3Keys } from "./v3-keys.ts";

const root = "/_etcd/registry/t1";
const entryOf = (id: bigint) => `m${id}=http://10.0.0.${id}:2380`;

/** An in-memory key space that can be made unavailable. */
class FakeKeys implements V3Keys {
  failures = 0;
  watches = 0;
  readonly #entries = new Map<string, V3Entry>();
  #revision = 100;
  #waiting: (() => void)[] = [];

  async get(key: string): Promise<string | undefined> {
    this.#answers();
    return this.#entries.get(key)?.value;
  }

  async list(prefix: string) {
    this.#answers();
    const entries = [...this.#entries.values()].filter(({ key }) => key.startsWith(prefix));
    return { entries: entries.sort((a, b) => (a.key < b.key ? -1 : 1)), revision: this.#revision };
  }

  async put(key: string, value: string): Promise<void> {
    this.#answers();
    this.#revision++;
    const createRevision = this.#entries.get(key)?.createRevision ?? this.#revision;
    this.#entries.set(key, { key, value, createRevision });
    for (const wake of this.#waiting.splice(0)) wake();
  }

  async waitForChange(prefix: string, revision: number): Promise<void> {
    assert.equal(prefix, `${root}/members`);
    this.#answers();
    this.watches++;
    if (revision >= this.#revision) await new Promise<void>((resolve) => this.#waiting.push(resolve));
  }

  close(): void {}

  #answers(): void {
    if (this.failures-- > 0) throw new ServiceUnavailableError("connection refused");
  }
}

class Fixture {
  readonly clock = new FakeClock();
  readonly keys = new FakeKeys();

  static async of(size?: string): Promise<Fixture> {
    const fixture = new Fixture();
    if (size !== undefined) await fixture.keys.put(`${root}/_config/size`, size);
    return fixture;
  }

  join(memberId: bigint, { token = "t1", entry = entryOf(memberId) } = {}): Promise<string> {
    const ports = { keys: this.keys, clock: this.clock, log: silentLogger };
    return discoverV3(ports, token, { memberId, entry, resuming: false });
  }

  /** Advances the clock until the promise settles, and returns the elapsed time. */
  async settle<T>(promise: Promise<T>): Promise<number> {
    const startMs = this.clock.nowMs();
    let isDone = false;
    const done = () => {
      isDone = true;
    };
    promise.then(done, done);
    for (let round = 0; round < 10_000 && !isDone; round++) {
      await this.hops();
      if (!isDone) this.clock.advance(100);
    }
    assert.ok(isDone, "waited in vain");
    return this.clock.nowMs() - startMs;
  }

  async hops(): Promise<void> {
    for (let hop = 0; hop < 50; hop++) await undefined;
  }
}

test("initial members wait for each other and all get the same list, in order of create revision", async () => {
  const fixture = await Fixture.of("3");
  const joining: Promise<string>[] = [];
  for (const id of [3n, 1n, 2n]) {
    joining.push(fixture.join(id));
    await fixture.hops();
  }
  await fixture.settle(Promise.all(joining));
  const expected = [3n, 1n, 2n].map(entryOf).join(",");
  assert.deepEqual(await Promise.all(joining), [expected, expected, expected]);
  assert.ok(fixture.keys.watches >= 2);
});

test("a member registers under its hexadecimal ID below the token, whose extra slashes are ignored", async () => {
  const fixture = await Fixture.of("1");
  await fixture.settle(fixture.join(0xbeefn, { token: "/t1/", entry: "m=http://10.0.0.1:2380" }));
  assert.equal(await fixture.keys.get(`${root}/members/beef`), "m=http://10.0.0.1:2380");
});

test("if the cluster is full, a new member is rejected without registering, and an already registered member gets the member list", async () => {
  const fixture = await Fixture.of("2");
  for (const id of [1n, 2n]) await fixture.keys.put(`${root}/members/${id}`, entryOf(id));
  await assert.rejects(fixture.join(3n), { message: "discovery: cluster is full" });
  assert.equal(await fixture.keys.get(`${root}/members/3`), undefined);
  assert.equal(await fixture.join(2n), `${entryOf(1n)},${entryOf(2n)}`);
});

test("in a race for the last slot, the member that registered later is rejected", async () => {
  const fixture = await Fixture.of("1");
  const put = fixture.keys.put.bind(fixture.keys);
  fixture.keys.put = async (key, value) => {
    fixture.keys.put = put;
    await put(`${root}/members/9`, entryOf(9n));
    await put(key, value);
  };
  await assert.rejects(fixture.join(1n), { message: "discovery: cluster is full" });
});

test("an unavailable v3 discovery service is retried after 2, 4 and 8 seconds", async () => {
  const fixture = await Fixture.of("1");
  fixture.keys.failures = 3;
  const joining = fixture.join(1n);
  const tookMs = await fixture.settle(joining);
  assert.equal(await joining, entryOf(1n));
  assert.ok(tookMs >= 14_000 && tookMs < 15_000, `${tookMs} ms`);
});

test("a watch that keeps ending immediately is retried with a pause", async () => {
  const fixture = await Fixture.of("2");
  fixture.keys.waitForChange = async () => {
    fixture.keys.watches++;
    // A retry loop without a pause would hang the test process.
    assert.ok(fixture.keys.watches < 1_000, "watched without end");
  };
  const joining = fixture.join(1n);
  for (let second = 0; second < 10; second++) {
    await fixture.hops();
    fixture.clock.advance(1_000);
  }
  assert.ok(fixture.keys.watches <= 12, `${fixture.keys.watches} watches in ten seconds`);
  await fixture.keys.put(`${root}/members/2`, entryOf(2n));
  await fixture.settle(joining);
  assert.equal(await joining, `${entryOf(1n)},${entryOf(2n)}`);
});

test("a member key with an invalid value is skipped", async () => {
  const fixture = await Fixture.of("1");
  await fixture.keys.put(`${root}/members/junk`, "nobody");
  assert.equal(await fixture.join(1n), entryOf(1n));
});

const refusals: readonly (readonly [string, string | undefined, string, string])[] = [
  ["no size", undefined, entryOf(1n), "discovery: size key not found"],
  ["a size that is not a number", "three", entryOf(1n), "discovery: size key is bad"],
  ["a size below one", "-1", entryOf(1n), "discovery: size key is bad"],
  ["size zero", "0", entryOf(1n), "discovery: size key is bad"],
  ["an invalid peer URL", "1", "x=ftp://y", "discovery: invalid peer URL"],
];
for (const [name, size, entry, message] of refusals) {
  test(`v3 join fails: ${name}`, async () => assert.rejects((await Fixture.of(size)).join(1n, { entry }), { message }));
}
