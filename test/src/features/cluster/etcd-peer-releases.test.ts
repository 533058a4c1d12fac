/**
 * An etcd-ts member bootstraps a cluster with two Go etcd members. Whatever the Go release, no Go member may crash on
 * what etcd-ts writes, and all members must have the same state. `ETCD_TS_PEER` names the Go binary; the default is the
 * installed one.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { after, before, test } from "node:test";
import { type ClusterMember, eventually, ProcessCluster } from "../../harness/index.ts";

const binary = process.env["ETCD_TS_PEER"] ?? "etcd";
const release = /etcd Version: (\d+\.\d+)/.exec(String(spawnSync(binary, ["--version"]).stdout))?.[1];
const options = { skip: release === undefined ? "etcd is not installed" : false };
/** Whether the Go release under test still serves the v2 API. */
const keepsV2 = release === "3.4" || release === "3.5";
const etcd = { binary, flags: keepsV2 ? ["--enable-v2"] : [] };
/**
 * Map from the log message of each corruption check to the flags that enable that check on the etcd-ts member.
 * The compaction hash check is left out with etcd 3.4, which never returns a hash for a compacted revision.
 */
const checks = {
  "finished peer corruption check": ["--corrupt-check-time", "200ms"],
  ...(release !== "3.4" && {
    "finished compaction hash check": [
      "--feature-gates",
      "CompactHashCheck=true",
      "--compact-hash-check-time",
      "200ms",
    ],
  }),
};
const comparing = { flags: [...Object.values(checks).flat(), "--log-level", "info"] };
const cluster = new ProcessCluster();

before(async () => {
  if (release === undefined) return;
  for (const name of ["etcd1", "etcd2", "ours"]) await cluster.plan(name);
  await Promise.all(
    cluster.members.map((member) => cluster.run(member, "new", member.name === "ours" ? comparing : etcd)),
  );
});
after(() => cluster.stop());

const ours = () => cluster.members.find(({ name }) => name === "ours")!;
const others = () => cluster.members.filter((member) => member !== ours());

async function v2(member: ClusterMember, path: string, form?: Record<string, string>) {
  const url = `http://127.0.0.1:${member.ports[0]}/v2/keys${path}`;
  const response = await fetch(url, form && { method: "PUT", body: new URLSearchParams(form) });
  const { node, errorCode, cause } = (await response.json()) as Record<string, unknown>;
  return { status: response.status, node, errorCode, cause };
}

test("under any leader, each member accepts writes and MemberUpdate, and all have the same data", options, async () => {
  for (const leader of cluster.members) {
    await cluster.lead(leader);
    for (const { name, client, peerUrl } of cluster.members) {
      const { ID: lease } = await client.call("Lease.LeaseGrant", { TTL: 60 });
      const { header } = await client.call("KV.Put", { key: Buffer.from(`${leader.name} ${name}`), lease });
      await client.call("Cluster.MemberUpdate", { ID: header.memberId, peerURLs: [peerUrl] });
    }
  }
  await cluster.agreeOnKeys();
  const { members } = await others()[0]!.client.call("Cluster.MemberList", {});
  assert.deepEqual(members.map(({ name }: ClusterMember) => name).sort(), ["etcd1", "etcd2", "ours"]);
});

test(
  "the etcd-ts leader's corruption checks raise no alarm against Go members during writes and compactions",
  options,
  async () => {
    await cluster.lead(ours());
    const done = Object.keys(checks);
    const roundsOf = (message: string) => ours().process!.output.split(`"${message}"`).length;
    const before = done.map(roundsOf);
    for (let at = 0; done.some((message, i) => roundsOf(message) < before[i]! + 5); at++) {
      const { client } = cluster.members[at % 3]!;
      await client.call("KV.Put", { key: Buffer.from(`compared ${at % 10}`) });
      const { header } = await client.call("KV.DeleteRange", { key: Buffer.from(`compared ${(at * 7) % 10}`) });
      if (at % 20 === 19) await client.call("KV.Compact", { revision: header.revision - 10 });
    }
    const { alarms } = await ours().client.call("Maintenance.Alarm", { action: 0 });
    assert.deepEqual(alarms, []);
  },
);

test("a v2 write on etcd-ts reaches all members, or is rejected if Go members have no v2 store", options, async () => {
  for (const leader of cluster.members) {
    await cluster.lead(leader);
    const { status, node, errorCode, cause } = await v2(ours(), `/${leader.name}`, { value: "x" });
    if (!keepsV2) {
      assert.deepEqual([status, errorCode], [400, 107]);
      assert.match(String(cause), new RegExp(`^v2 keys are read-only: etcd[12] runs etcd ${release}`));
      continue;
    }
    assert.equal(status, 201);
    for (const member of cluster.members)
      assert.deepEqual((await v2(member, `/${leader.name}?quorum=true`)).node, node, member.name);
  }
  for (const { process, name } of cluster.members) assert.ok(process!.alive, `${name} has ended`);
});

test("users and roles apply on every member, wherever they were created", options, async () => {
  const [first, second] = others();
  const call = (member: ClusterMember, method: string, request: object) =>
    member.client.call(`Auth.${method}`, request);
  await call(first!, "UserAdd", { name: "root", password: "secret" });
  await call(ours(), "RoleAdd", { name: "root" });
  await call(second!, "UserGrantRole", { user: "root", role: "root" });
  const guest = { name: "guest", password: "welcome" };
  const outcome = await call(ours(), "UserAdd", guest).catch(({ details }) => details);
  // etcd-ts writes only hashed passwords to the log, which 3.4 does not support, so add the user through a Go member.
  if (release === "3.4") {
    assert.equal(outcome, "etcdserver: not capable");
    await call(first!, "UserAdd", guest);
  }
  const status = await fetch(`http://127.0.0.1:${ours().ports[0]}/v3/auth/status`, { method: "POST", body: "{}" });
  assert.equal(status.status, 200);
  await call(first!, "AuthEnable", {});
  for (const member of cluster.members) {
    const read = () => member.client.call("KV.Range", { key: Buffer.from("a") });
    await eventually(`${member.name} asks who reads`, () =>
      read().then(
        () => undefined,
        ({ details }) => details,
      ),
    );
    assert.equal(await read().catch(({ details }) => details), "etcdserver: user name is empty");
    for (const [name, password, isRight] of [
      ["root", "secret", true],
      ["guest", "welcome", true],
      ["guest", "", false],
    ] as const) {
      const outcome = await call(member, "Authenticate", { name, password }).then(
        () => true,
        () => false,
      );
      assert.equal(outcome, isRight, `${name} with ${password} at ${member.name}`);
    }
  }
});

test("an initial Go member that starts late replays a log with v2 writes, also after a restart", options, async () => {
  const bootstrap = new ProcessCluster();
  try {
    for (const name of ["ours1", "ours2", "etcd"]) await bootstrap.plan(name);
    const [writer, other, late] = bootstrap.members;
    await Promise.all([bootstrap.run(writer!), bootstrap.run(other!)]);
    assert.equal((await v2(writer!, "/early", { value: "x" })).status, 201);
    await bootstrap.run(late!, "new", etcd);
    await late!.process!.kill("SIGKILL");
    await bootstrap.run(late!, "new", etcd);
    const { members } = await late!.client.call("Cluster.MemberList", {});
    assert.deepEqual(members.map(({ name }: ClusterMember) => name).sort(), ["etcd", "ours1", "ours2"]);
    assert.equal((await v2(writer!, "/early?quorum=true")).status, 200);
  } finally {
    await bootstrap.stop();
  }
});

test("a token from any member is valid on every member, and all enforce the same permissions", options, async () => {
  const tokenOf = async ({ client }: ClusterMember, name: string, password: string) =>
    (await client.call("Auth.Authenticate", { name, password })).token as string;
  const as = (token: string) => {
    for (const { client } of cluster.members) client.token = token;
  };
  const key = Buffer.from("a/1");
  const root = await tokenOf(ours(), "root", "secret");
  as(root);
  for (const [method, request] of [
    ["RoleAdd", { name: "a" }],
    ["RoleGrantPermission", { name: "a", perm: { permType: 2, key: Buffer.from("a/"), rangeEnd: Buffer.from("a0") } }],
    ["UserGrantRole", { user: "guest", role: "a" }],
  ] as const) {
    await ours().client.call(`Auth.${method}`, request);
  }
  const outcomes: string[] = [];
  for (const issuer of cluster.members) {
    as(await tokenOf(issuer, "guest", "welcome"));
    for (const { client } of cluster.members) {
      const attempt = (method: string, request: object) =>
        client.call(method, request).then(
          () => "done",
          ({ details }) => details as string,
        );
      outcomes.push(await attempt("KV.Put", { key, value: Buffer.from(issuer.name) }));
      outcomes.push(await attempt("KV.DeleteRange", { key, rangeEnd: Buffer.from([0]) }));
      const put = { requestPut: { key: Buffer.from("b") } };
      outcomes.push(await attempt("KV.Txn", { success: [{ requestRange: { key } }], failure: [put] }));
    }
  }
  const denied = "etcdserver: permission denied";
  assert.deepEqual(outcomes, Array(9).fill(["done", denied, denied]).flat());
  as(root);
  await cluster.agreeOnKeys();
});
