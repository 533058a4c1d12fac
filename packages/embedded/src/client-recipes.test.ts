/** Tests JSON values, mirrors and registrations on an embedded server. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { inspect } from "node:util";
import { InvalidValueError, type Mirror, op, type StandardSchema, services } from "@etcd-ts/client";
import { EtcdServer } from "./index.ts";

/** A schema that accepts `{ port }` and adds a host. It validates asynchronously, which Standard Schema allows. */
const address: StandardSchema<{ port: number }, { host: string; port: number }> = {
  "~standard": {
    version: 1,
    vendor: "test",
    validate: async (value) => {
      const { port } = value as { port: unknown };
      if (typeof port === "number") return { value: { host: "localhost", port } };
      return { issues: [{ message: "must be a number", path: [{ key: "port" }] }] };
    },
  },
};

const contentsOf = (mirror: Mirror) => mirror.entries().map(({ key, value }) => `${key}=${value}`);

test("advance() ends a counter's TTL and a rate limit's window, and counting goes on without the old markers", async () => {
  await using server = await EtcdServer.start();
  const client = server.client();
  const rule = { limit: 1, windowMs: 86_400_000 };
  const count = async () => [
    await client.increment("a", 1, { ttlSeconds: 60 }),
    (await client.rateLimit("b", rule)).resetsAt.getTime(),
  ];

  const [, resetsMs] = await count();
  await server.advance(rule.windowMs + 11_000);
  assert.equal(await client.count({ prefix: "" }), 0);
  const [again, nextMs] = await count();
  assert.ok(again === 1 && nextMs! > resetsMs!);
});

test("JSON values are validated when they are written and read", async () => {
  await using server = await EtcdServer.start();
  const client = server.client({ namespace: "app/" });
  const addresses = client.json(address);
  await addresses.put("a", { port: 1 });
  assert.deepEqual((await addresses.get("a"))?.value, { host: "localhost", port: 1 });
  assert.equal((await client.get("a"))?.value, '{"port":1}');
  const message = 'invalid value for key "b": port: must be a number';
  await assert.rejects(addresses.put("b", { port: "1" as never }), { name: "InvalidValueError", message });
  for (const value of [undefined, Number.NaN, new Map(), Promise.resolve(1), 1n])
    await assert.rejects(client.json().put("b", value), /JSON|BigInt/);
  assert.equal(await addresses.get("b"), undefined);
  for (const value of ["{", "null", "", Uint8Array.of(0x22, 0xff, 0x22)]) {
    await client.put("b", value);
    await assert.rejects(addresses.getAll({ prefix: "" }), InvalidValueError);
  }
  assert.throws(() => client.json({} as never), /schema must be a Standard Schema/);
});

test("concurrent updates of a JSON value are all applied, and keep its lease", async () => {
  await using server = await EtcdServer.start();
  const counters = server.client().json<number>();
  const lease = await server.client().lease(600);
  await counters.put("n", 0, { lease });
  await Promise.all([1, 2, 3].map((step) => counters.update("n", (count = 0) => count + step)));
  const entry = await counters.get("n");
  assert.deepEqual([entry?.value, entry?.lease], [6, lease.id]);
});

test("an invalid value ends neither a JSON watch nor a JSON mirror", async () => {
  await using server = await EtcdServer.start();
  const client = server.client();
  const errors: Error[] = [];
  const mirror = await client.json(address).mirror({ prefix: "" }, { onError: (error) => errors.push(error) });
  const watcher = client.json(address).watch("a", { startRevision: 1 });
  for (const value of ['{"port":1}', "oops"]) await client.put("a", value);
  await mirror.sync();
  assert.deepEqual([mirror.size, errors.length], [0, 1]);
  await client.put("a", '{"port":2}');
  await mirror.sync();
  assert.equal(mirror.get("a")?.value.port, 2);
  assert.match(inspect(mirror), /^Mirror \{\s+revision: 4,.*key: 'a'/s);
  for (const type of ["put", "invalid", "put"]) assert.equal((await watcher.next()).value.type, type);
});

test("a mirror loads several pages, applies each transaction atomically, and distinguishes binary keys", async () => {
  await using server = await EtcdServer.start();
  const client = server.client();
  await Promise.all(Array.from({ length: 501 }, (_, at) => client.put(`m/${at}`, "")));
  using mirror = await client.mirror({ prefix: "m/" });
  assert.equal(mirror.size, 501);
  const sizes: number[] = [];
  mirror.onChange(() => sizes.push(mirror.size));
  await client.delete({ prefix: "m/" });
  await client.put("outside", "");
  await mirror.sync();
  const keys = [0xfe, 0xff].map((byte) => Uint8Array.of(109, 47, byte));
  await client.do(op.put(keys[0]!, "1"), op.put(keys[1]!, "2")).commit();
  await mirror.sync();
  assert.deepEqual(sizes, [0, 2]);
  assert.deepEqual(
    keys.map((key) => mirror.get(key)?.value),
    ["1", "2"],
  );
});

test("a mirror that falls behind a compaction reloads, and reports only the differences", async () => {
  await using server = await EtcdServer.start();
  const client = server.client();
  for (const key of ["changed", "deleted", "same"]) await client.put(key, "1");
  // The validator delays the first load, so that the revision of that load is compacted before the watch starts.
  let compacting: Promise<void> | undefined;
  const compact = async (): Promise<void> => {
    await client.do(op.put("changed", "2"), op.delete("deleted"), op.put("new", "1")).commit();
    await client.compact((await client.put("new", "2")).revision);
  };
  const validate = async (value: unknown) => {
    compacting ??= compact();
    await compacting;
    return { value };
  };
  const mirror = await client.json({ "~standard": { version: 1, vendor: "test", validate } }).mirror({ prefix: "" });
  const changes: unknown[] = [];
  mirror.onChange((all) =>
    changes.push(...all.map(({ key, previous, entry }) => [key, previous?.value, entry?.value])),
  );
  await mirror.sync();
  assert.deepEqual(changes, [
    ["changed", 1, 2],
    ["new", undefined, 2],
    ["deleted", 1, undefined],
  ]);
  await client.put("later", "3");
  await mirror.sync();
  assert.equal(mirror.get("later")?.value, 3);
});

test("a closed mirror keeps its contents, and get() on a failed mirror throws", async () => {
  await using server = await EtcdServer.start({ flags: { "bcrypt-cost": 4 } });
  const client = server.client();
  await client.put("a", "1");
  const closed = await client.mirror({ prefix: "" });
  closed.close();
  await client.put("a", "2");
  await assert.rejects(closed.sync(), { code: "canceled" });
  assert.deepEqual(contentsOf(closed), ["a=1"]);
  const validate = async (value: unknown) => {
    await client.access.addUser("root", { password: "secret" });
    await client.access.grantRole("root", { role: "root" });
    await client.access.enable();
    return { value };
  };
  const failed = await client.json({ "~standard": { version: 1, vendor: "test", validate } }).mirror({ prefix: "" });
  await once(failed.signal, "abort");
  assert.throws(() => failed.get("a"), { name: "EtcdError", message: failed.signal.reason.message });
});

test("aborting a mirror during validation discards the value, or rejects mirror() if it is still loading", async () => {
  await using server = await EtcdServer.start();
  const client = server.client();
  let aborter = new AbortController();
  const validate = (value: unknown) => {
    aborter.abort();
    return { value };
  };
  const values = client.json({ "~standard": { version: 1, vendor: "test", validate } });
  const mirror = await values.mirror({ prefix: "" }, { signal: aborter.signal });
  await Promise.all([once(mirror.signal, "abort"), client.put("a", "1")]);
  aborter = new AbortController();
  await assert.rejects(values.mirror({ prefix: "" }, { signal: aborter.signal }), { code: "canceled" });
  assert.equal(mirror.size, 0);
});

test("a registration is restored with its latest value after an expiry, a revocation and a deletion", async () => {
  await using server = await EtcdServer.start();
  const client = server.client();
  const other = server.client();
  const errors: Error[] = [];
  const registration = await client.register("s/1", "old", { ttlSeconds: 600, onError: (error) => errors.push(error) });
  await registration.update("new");
  await assert.rejects(registration.update("x".repeat(2_000_000)), { code: "requestTooLarge" });
  const puts = other.watch("s/1", { only: "put" });
  await puts.started();
  const revoke = async () => other.call(services.Lease.LeaseRevoke, { id: (await other.get("s/1"))!.lease });
  for (const lose of [() => server.advance(601_000), revoke, () => other.delete("s/1")]) {
    await lose();
    assert.equal((await puts.next()).value?.value, "new");
  }
  assert.equal(errors.length, 3);
  await registration.close();
  assert.deepEqual([registration.isRegistered, await other.get("s/1")], [false, undefined]);
  await assert.rejects(registration.update("late"), { code: "canceled" });
  assert.deepEqual((await other.call(services.Lease.LeaseLeases, {})).leases, []);
});

test("a mirror with keepsLastValid keeps a key's last valid value when invalid values are written, but drops it when the key is deleted", async () => {
  await using server = await EtcdServer.start();
  const client = server.client();
  const errors: Error[] = [];
  const options = { keepsLastValid: true, onError: (error: Error) => errors.push(error) };
  const mirror = await client.json(address).mirror({ prefix: "" }, options);
  const ports: unknown[] = [];
  mirror.onChange((changes) => ports.push(...changes.map(({ entry }) => entry?.value.port)));

  for (const value of ['{"port":1}', "oops", "{}"]) await client.put("a", value);
  await mirror.sync();
  assert.deepEqual([mirror.get("a")?.value.port, mirror.size, errors.length], [1, 1, 2]);

  await client.put("a", '{"port":2}');
  await client.delete("a");
  await client.put("a", "oops");
  await mirror.sync();
  assert.deepEqual([ports, mirror.size], [[1, 2, undefined], 0]);
});
