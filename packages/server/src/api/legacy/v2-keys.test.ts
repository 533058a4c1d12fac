import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdError } from "@etcd-ts/proto";
import { serveDialect, settled, textOf } from "./testing/index.ts";

test("a key is set, read and deleted in the format of 3.4", async () => {
  const { ask } = serveDialect("3.4");
  const set = await ask("PUT /v2/keys/a", { form: "value=one" });
  assert.equal(set.status, 201);
  assert.equal(
    await textOf(set),
    '{"action":"set","node":{"key":"/a","value":"one","modifiedIndex":4,"createdIndex":4}}\n',
  );
  assert.equal(set.headers["X-Etcd-Index"], "4");
  assert.equal(set.headers["X-Etcd-Cluster-Id"], "cdf818194e3a8c32");
  const gone = await textOf(await ask("DELETE /v2/keys/a"));
  const prevNode = '"prevNode":{"key":"/a","value":"one","modifiedIndex":4,"createdIndex":4}';
  assert.equal(gone, `{"action":"delete","node":{"key":"/a","modifiedIndex":5,"createdIndex":4},${prevNode}}\n`);
  const missing = await ask("GET /v2/keys/a");
  assert.equal(missing.status, 404);
  assert.equal(await textOf(missing), '{"errorCode":100,"message":"Key not found","cause":"/a","index":5}\n');
});

test("a v2 watch sends its headers immediately, and ends after the first event", async () => {
  const { ask, member } = serveDialect("3.4");
  const watch = await ask("GET /v2/keys/a?wait=true");
  assert.equal(watch.headers["X-Etcd-Index"], "3");
  const text = textOf(watch);
  await ask("PUT /v2/keys/a", { form: "value=x" });
  assert.match(await text, /^\{"action":"set"[^\n]*\}\n$/);
  assert.equal(member.store.stats.watchers, 0);
});

for (const dialect of ["0.4", "2.3", "3.4"] as const) {
  test(`a quorum read in ${dialect} responds immediately, even with wait=true`, async () => {
    const { ask } = serveDialect(dialect);
    await ask("PUT /v2/keys/a", { form: "value=x" });
    const response = await ask("GET /v2/keys/a?wait=true&quorum=true&waitIndex=999");
    assert.match(await textOf(response), /^\{"action":"get",/);
    assert.equal((await ask("GET /v2/keys/none?wait=true&quorum=true")).status, 404);
  });
}

for (const dialect of ["0.2", "0.3", "0.4", "2.3", "3.4"] as const) {
  test(`a client of ${dialect} that disconnects before or during its wait leaks no watcher`, async () => {
    const { ask, member } = serveDialect(dialect);
    const lines = [
      "GET /v2/keys/a?wait=true",
      "GET /v2/keys/a?wait=true&stream=true&recursive=true",
      "GET /v1/watch/a",
    ];
    for (const line of lines) {
      const leaving = new AbortController();
      const response = ask(line, { signal: leaving.signal });
      await settled();
      leaving.abort();
      await textOf(await response);
      const gone = await ask(line, { signal: leaving.signal });
      assert.notEqual(gone.status, 500);
      assert.equal(member.store.stats.watchers, 0, line);
    }
  });
}

test("a write whose proposal times out returns 500 with error code 300", async () => {
  const { ask, member } = serveDialect("3.4");
  member.propose = () => Promise.reject(etcdError("timeout"));
  const response = await ask("PUT /v2/keys/a", { form: "value=x" });
  assert.equal(response.status, 500);
  const expected =
    '{"errorCode":300,"message":"Raft Internal Error","cause":"etcdserver: request timed out","index":0}\n';
  assert.equal(await textOf(response), expected);
});

test("an unexpected exception in the member is rethrown, not converted into a response", async () => {
  const { ask, member } = serveDialect("3.4");
  member.propose = () => Promise.reject(new TypeError("bug"));
  await assert.rejects(ask("PUT /v2/keys/a", { form: "value=x" }), TypeError);
});

test("the v1, v2, lock and leader APIs reject an extremely deep or long key path with status 400", async () => {
  const deep = "/x".repeat(5000);
  assert.equal((await serveDialect("3.4").ask(`PUT /v2/keys${deep}`)).status, 400);
  assert.equal((await serveDialect("0.4").ask(`PUT /v2/keys${deep}`)).status, 400);
  assert.equal((await serveDialect("0.4").ask(`PUT /v1/keys${deep}`, { form: "value=x" })).status, 400);
  const long = `/${"x".repeat(20_000)}`;
  assert.equal((await serveDialect("3.4").ask(`PUT /v2/keys${long}`)).status, 400);
  assert.equal((await serveDialect("0.4").ask(`PUT /v2/keys${long}`)).status, 400);
  for (const module of ["lock", "leader"]) {
    const line = `POST /mod/v2/${module}${deep}`;
    const { status } = await serveDialect("0.3").ask(line.replace("POST", module === "lock" ? "POST" : "PUT"), {
      form: "ttl=9&name=n",
    });
    assert.equal(status, 400, module);
  }
});
