/** Slips that etcd lets pass, with a wrong result, a loss or a leak. */
import assert from "node:assert/strict";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { EtcdClient } from "@etcd-ts/client";
import { bin, inProcessEtcdctl, runProgram, ServerProcess, skipWithout } from "../../harness/index.ts";
import { freshDirectory } from "./start-member.ts";

async function start(t: TestContext, flags: readonly string[] = []) {
  const server = await ServerProcess.start({
    binary: bin("etcd"),
    flags: ["--bcrypt-cost=4", "--enable-v2", ...flags],
  });
  t.after(() => server.stop());

  const send = (method: string, path: string, body?: string, headers = {}) =>
    fetch(`http://${server.endpoint}${path}`, {
      method,
      body: body ?? null,
      headers: { "content-type": "application/x-www-form-urlencoded", ...headers },
    });
  return { server, send, ctl: inProcessEtcdctl.at(server.endpoint) };
}

for (const isExact of [false, true]) {
  test(`a v2 or gateway guard that etcd ignores is ${isExact ? "ignored with --compat" : "refused"}`, async (t) => {
    const { send } = await start(t, isExact ? ["--compat=3.7"] : []);
    await send("PUT", "/v2/keys/lock", "value=ann");

    const responses = [
      await send("PUT", "/v2/keys/lock?prevExists=false", "value=bob"),
      await send("DELETE", "/v2/keys/lock", "prevValue=eve"),
      await send("POST", "/v3/kv/put", '{"key":"YQ==","leaseID":"7"}'),
    ];
    for (const response of responses) assert.equal(response.status, isExact ? 200 : 400);
  });
}

test("a v2 stream from a past index delivers every past change, and then new ones", async (t) => {
  const { send } = await start(t);
  const { node } = (await (await send("PUT", "/v2/keys/mode", "value=one")).json()) as {
    node: { modifiedIndex: number };
  };
  await send("PUT", "/v2/keys/mode", "value=two");
  const stream = await send("GET", `/v2/keys/mode?wait=true&stream=true&waitIndex=${node.modifiedIndex}`);
  await send("PUT", "/v2/keys/mode", "value=three");

  let text = "";
  for await (const chunk of stream.body!) {
    text += Buffer.from(chunk).toString();
    if (text.includes("three")) break;
  }
  assert.deepEqual(
    text
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line).node.value),
    ["one", "two", "three"],
  );
});

test("a data key below the name of a lock or election is named in an error, and is never the leader", async (t) => {
  const { server, send, ctl } = await start(t);
  await ctl.text("put job/interval 30");
  const named = /blocked by the key:? \\?"job\/interval/;

  for (const path of ["election/leader", "election/campaign", "lock/lock"])
    assert.match(await (await send("POST", `/v3/${path}?encoding=utf8`, '{"name":"job"}')).text(), named);
  for (const words of [
    ["lock", "job", "true"],
    ["elect", "job", "me"],
    ["elect", "-l", "job"],
  ])
    assert.match((await runProgram(bin("etcdctl"), [`--endpoints=${server.endpoint}`, ...words])).stderr, named);

  await using client = new EtcdClient({ endpoints: server.endpoint });
  await assert.rejects(client.election("job").leader(), named);
});

test("enabling v2's authentication together with v3's admits no anonymous client", async (t) => {
  const { send, ctl } = await start(t);
  for (const line of ["user add root:secret", "auth enable"]) await ctl.text(line);
  const root = { authorization: `Basic ${btoa("root:secret")}` };
  assert.ok((await send("PUT", "/v2/auth/users/root", '{"user":"root","password":"secret"}', root)).ok);
  assert.ok((await send("PUT", "/v2/auth/enable", undefined, root)).ok);

  assert.equal((await send("PUT", "/v2/keys/a", "value=1")).status, 401);
  assert.equal((await send("GET", "/v2/keys/")).status, 401);
});

test("without --data-dir, a member creates no data directory next to the container image's", async (t) => {
  const cwd = freshDirectory(t);
  mkdirSync(join(cwd, "data/member"), { recursive: true });

  const { code, stderr } = await runProgram(bin("etcd"), ["--name=other"], { cwd });
  assert.deepEqual([code, /pass --data-dir=data/.test(stderr)], [1, true]);
});

test("the database of a member that Gardener manages is not imported", { skip: skipWithout("etcd") }, async (t) => {
  const volume = freshDirectory(t);
  const dataDir = join(volume, "new.etcd");
  const go = await ServerProcess.start({ binary: "etcd", dataDir });
  await inProcessEtcdctl.at(go.endpoint).text("put a 1");
  await go.stop();
  writeFileSync(join(volume, "safe_guard"), "namespace");

  await assert.rejects(ServerProcess.start({ binary: bin("etcd"), dataDir }), /Gardener manages this member/);
  assert.ok(existsSync(join(dataDir, "member/snap/db")));
});
