/**
 * Tests that client arguments have an effect, are rejected or cause a warning. Also tests transact() retries and other
 * warnings.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EtcdClient, op, services } from "@etcd-ts/client";
import { EtcdServer } from "./index.ts";

const all = { prefix: "" };

test("repeated calls of do() and else() append operations to a transaction", async () => {
  await using server = await EtcdServer.start();
  const create = server.client().if({ key: "a", exists: false }).do(op.put("a", "1")).do(op.put("b", "2"));
  const transaction = create.else(op.get("a")).else(op.get("b"));

  await transaction.commit();
  const second = await transaction.commit();
  assert.ok(!second.succeeded);
  assert.deepEqual([second.results[0]?.value, second.results[1]?.value], ["1", "2"]);
});

test("entries() applies a limit, and delete() and count() reject limits and filters that they cannot apply", async () => {
  await using server = await EtcdServer.start();
  const client = server.client({ onWarning: () => {} });
  for (const key of ["a", "b", "c"]) await client.put(key, "");

  for (const options of [{ limit: 1 }, { maxModRevision: 2 }, { minCreateRevision: "3" }]) {
    await assert.rejects(client.delete(all, options as never), TypeError);
    await assert.rejects(client.delete({ ...all, ...options }), TypeError);
    assert.throws(() => op.delete(all, options as never), TypeError);
  }
  await assert.rejects(client.count(all, { minModRevision: 3 } as never), TypeError);

  const keys: string[] = [];
  for await (const { key } of client.entries(all, { limit: 2, pageSize: 1 })) keys.push(key);
  assert.deepEqual(keys, ["a", "b"]);

  assert.equal((await client.delete("a", { limit: 1 } as never)).deletedCount, 1);
  assert.equal((await client.delete(all, { limit: 0 } as never)).deletedCount, 2);
});

test("a client option that is unknown causes one warning even if it is passed repeatedly, and no warning if its value is undefined", async () => {
  await using server = await EtcdServer.start();
  const calls: ((client: EtcdClient, options: object) => unknown)[] = [
    (client, options) => client.put("a", "1", options),
    (client, options) => client.get("a", options),
    (client, options) => client.getAll(all, options),
    (client, options) => client.getAll({ ...all, ...options }),
    (client, options) => client.count(all, options),
    (client, options) => client.pages(all, options).next(),
    (client, options) => client.entries(all, options).next(),
    (client, options) => client.delete("a", options),
    (client, options) => client.do(op.put("a", "1", options)).commit(),
    (client, options) => client.do().commit(options),
    (client, options) => client.transact(async () => {}, options),
    (client, options) => client.json().update("a", () => 1, options),
    (client, options) => client.watch("a", options),
    (client, options) => client.mirror(all, options),
    async (client, options) => (await client.mirror(all)).sync(options),
    (client, options) => client.register("r", "", options),
    (client, options) => client.lease(60, options),
    (client, options) => client.withLock("l", async () => {}, options),
    (client, options) => client.election("e").leader(options),
    (client, options) =>
      client
        .election("e")
        .observe({ ...options, wantsVacancies: true })
        .next(),
    (client, options) => client.members.list({ ...options, isLocal: true }),
    (client, options) => client.maintenance.status(options),
    (client, options) => client.access.users(options),
    (client, options) => client.call(services.KV.Txn, options),
    (client, options) => client.call(services.KV.Txn, {}, options),
  ];

  for (const call of calls) {
    const warnings: string[] = [];
    await using client = server.client({ onWarning: (message) => warnings.push(message) });
    await call(client, { tpyo: undefined });
    assert.equal(warnings.join(), "", String(call));

    await call(client, { tpyo: 1 });
    await call(client, { tpyo: 1 });
    assert.match(warnings.join("\n"), /^.* ignores tpyo.*$/, String(call));
  }
});

test("the client warns if the result of do() is discarded, or a write is made after the transact() callback has returned", async () => {
  await using server = await EtcdServer.start();
  const warnings: string[] = [];
  const client = server.client({ onWarning: (message) => warnings.push(message) });

  const transaction = client.if();
  transaction.do(op.put("a", "1"));
  await transaction.commit();
  (await client.transact(async (attempt) => attempt)).put("a", "1");

  assert.match(warnings.join(), /result was not used.*is an await missing/);
});

test("TLS options cause a process warning if an endpoint is http://, if cert is set without key, or if an option is unknown", (t) => {
  const { mock } = t.mock.method(process, "emitWarning", () => {});
  const warningsOf = (endpoints: string, tls: object): string => {
    mock.resetCalls();
    void new EtcdClient({ endpoints, tls }).close();
    return mock.calls.map((call) => call.arguments[0]).join();
  };

  assert.equal(warningsOf("https://one,two", { ca: "" }), "");
  assert.match(warningsOf("https://one,http://two", {}), /http:\/\/two, so the connection is not encrypted/);
  assert.match(warningsOf("one", { cert: "pem" }), /set both cert and key/);
  assert.match(warningsOf("one", { servername: "x" }), /tls ignores servername/);
});

test("lock() uses its endpoint option, and so fails if that names an unknown member", async () => {
  await using server = await EtcdServer.start();
  const client = server.client({ retryTimeoutMs: 0 });

  await assert.rejects(client.lock("a", { endpoint: "other.embedded" }), /no member of this process/);
});

test("transact() retries if its read revision is compacted, and rethrows a compacted error from any other read", async () => {
  await using server = await EtcdServer.start();
  const client = server.client();

  let runs = 0;
  await client.transact(async (attempt) => {
    await attempt.get("a");
    if (++runs === 1) await client.compact((await client.put("other", "")).revision);
    await attempt.get("b");
  });
  assert.equal(runs, 2);

  await assert.rejects(
    client.transact(() => client.get("a", { revision: 1 })),
    { code: "compacted" },
  );
});

test("withLock() emits no process warning if it fails to release the lock", async (t) => {
  const { mock } = t.mock.method(process, "emitWarning", () => {});
  await using server = await EtcdServer.start({ flags: { "bcrypt-cost": 4 } });
  const client = server.client();
  await client.access.addUser("root", { password: "secret" });
  await client.access.grantRole("root", { role: "root" });

  await client.withLock("a", () => client.access.enable());
  assert.equal(mock.callCount(), 0);
});
