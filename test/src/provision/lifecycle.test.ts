/**
 * Tests the lifecycle of clusters that `etcdutl init` wrote, with real processes on loopback. The `init` suite runs
 * them on separate hosts.
 */
import assert from "node:assert/strict";
import { cpSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { CountedWriters, EtcdClient, eventually, freePorts, readTlsFiles } from "../harness/index.ts";
import { freshDirectory } from "../process/index.ts";
import { GeneratedCluster, putOnce } from "./generated-cluster.ts";
import { expectSeparatePorts, memberFiles, Outsider, statusOf } from "./outsiders.ts";

/** One member is named root, which must not make it the user root. */
const members = ["root", "m2", "m3"];
const writerPauseMs = 50;

function newCluster(t: TestContext): GeneratedCluster {
  const cluster = new GeneratedCluster({ dir: freshDirectory(t) });
  t.after(() => cluster.kill());
  return cluster;
}

/** Returns the flags of `init` for free ports, and the members' addresses. */
async function planPorts(count: number): Promise<{ flags: string; clients: string[]; peers: string[] }> {
  const clientPorts = await freePorts(count);
  const peerPorts = await freePorts(count);
  return {
    flags: `--client-port ${clientPorts} --peer-port ${peerPorts} --metrics-port 0`,
    clients: clientPorts.map((port) => `127.0.0.1:${port}`),
    peers: peerPorts.map((port) => `127.0.0.1:${port}`),
  };
}

test("a cluster started from copies of the folders that etcdutl init wrote", async (t) => {
  const cluster = newCluster(t);
  const { flags, clients, peers } = await planPorts(members.length);
  const [client = ""] = clients;
  await cluster.etcdutl(`init DIR ${members.map((name) => `${name}=127.0.0.1`).join(" ")} ${flags}`);
  await cluster.etcdutl("cert issue DIR alice");
  cluster.install(...members, "admin", "users/alice");
  const alice = cluster.filesOf("users/alice");

  await t.test("denies a client without a permitted identity from its first request", async (t) => {
    const outsider = new Outsider(clients, alice);
    t.after(() => outsider.stop());
    for (const name of members) cluster.start(name);

    await outsider.expectKeptOut();
    await cluster.healthy(3);
  });

  await t.test("accepts on each port only the certificates that are meant for it", async () => {
    const ofPeer = {
      ...memberFiles(cluster, { name: "m2", certificate: "peer" }),
      ca: join(cluster.copyOf("m2"), "tls/peer-ca.crt"),
    };
    assert.equal(await statusOf(`https://${peers[0]}/members`, ofPeer), 200);
    await expectSeparatePorts(cluster, { name: "root", client, peer: peers[0] ?? "" });
  });

  await t.test("accepts a user's certificate until it is revoked", async () => {
    await cluster.etcdctl("user add alice --no-password");
    await cluster.etcdctl("user grant-role alice root");
    assert.equal(await cluster.etcdctl("put a 1", { as: "users/alice" }), "OK\n");

    await cluster.etcdutl("cert revoke DIR alice");
    cluster.distribute(...members);
    for (const endpoint of clients) {
      const isRejected = () => putOnce(endpoint, { files: alice, key: "a" }).then(() => undefined, String);
      assert.match(await eventually("the certificate is rejected", isRejected), /UNAVAILABLE/);
    }
  });

  await t.test("renews its certificates and rotates its CAs without rejecting a request", (t) =>
    renewAndRotate(t, { cluster, clients }),
  );

  await t.test("adds a member, and refuses a CA rotation that would omit a member of the cluster", async () => {
    await cluster.etcdutl(`init DIR m4=localhost ${(await planPorts(1)).flags}`);
    cluster.install("m4");
    cluster.start("m4");
    await cluster.healthy(4);

    await cluster.etcdutl("cert revoke DIR m4");
    await cluster.etcdutl("cert rotate DIR");
    cluster.distribute(...members);
    assert.match((await cluster.tryEtcdutl("cert rotate DIR")).stderr, /the cluster has a member "m4" that .* lacks/);
  });
});

async function renewAndRotate(
  t: TestContext,
  { cluster, clients }: { cluster: GeneratedCluster; clients: readonly string[] },
): Promise<void> {
  const [client = ""] = clients;
  const admin = cluster.filesOf("admin");
  const connected = new EtcdClient(client, readTlsFiles(admin));
  let turn = 0;
  const nextEndpoint = () => clients[turn++ % clients.length] ?? "";
  // One writer opens a new connection for every put, to each member in turn. The other keeps its connection.
  const writers = new CountedWriters([
    (key) => putOnce(nextEndpoint(), { files: admin, key }).then(() => sleep(writerPauseMs)),
    (key) => connected.call("KV.Put", { key: Buffer.from(key) }, 60_000).then(() => sleep(writerPauseMs)),
  ]);
  t.after(() => writers.stop().then(() => connected.close()));
  cpSync(cluster.copyOf("admin"), cluster.copyOf("old admin"), { recursive: true });

  await cluster.etcdutl("cert renew DIR");
  cluster.distribute(...members, "admin");
  await writers.expectProgress();
  await rotate(cluster, writers);

  const { errors, lost, acknowledged } = await writers.count(connected);
  assert.deepEqual({ errors, lost }, { errors: [], lost: 0 });
  t.diagnostic(`${acknowledged} puts`);
  await assert.rejects(
    putOnce(client, { files: { ...cluster.filesOf("old admin"), ca: admin.ca }, key: "a" }),
    /UNAVAILABLE/,
  );
}

/** Runs the five steps of a CA rotation, and checks that steps 2, 4 and 5 are refused while m3 lacks its new files. */
async function rotate(cluster: GeneratedCluster, writers: CountedWriters): Promise<void> {
  const distributeWithDelay = async (problem: RegExp): Promise<void> => {
    cluster.distribute("root", "m2");
    await writers.expectProgress();

    const { code, stderr } = await cluster.tryEtcdutl("cert rotate DIR --clients-updated");
    assert.equal(code, 1);
    assert.equal(stderr.match(problem)?.length, 2, stderr);
    cluster.distribute("m3");
  };

  assert.match(await cluster.etcdutl("cert rotate DIR"), /^Step 1/);
  await distributeWithDelay(/m3 at \S+ does not accept certificates of the new CA/g);

  assert.match(await cluster.etcdutl("cert rotate DIR"), /^Step 2/);
  assert.match((await cluster.tryEtcdutl("cert rotate DIR")).stderr, /add --clients-updated/);
  cluster.distribute("admin");

  assert.match(await cluster.etcdutl("cert rotate DIR --clients-updated"), /^Step 3/);
  await distributeWithDelay(/m3 at \S+ failed the check: .*certificate/g);

  assert.match(await cluster.etcdutl("cert rotate DIR"), /^Step 4/);
  cluster.distribute("admin");
  await distributeWithDelay(/m3 at \S+ still accepts certificates of the old CA/g);

  assert.match(await cluster.etcdutl("cert rotate DIR"), /^Step 5/);
  await writers.expectProgress();
}

test("two members with a witness and a backup recover after all certificates and CAs have expired", async (t) => {
  const cluster = newCluster(t);
  const shared = freshDirectory(t);
  for (const folder of ["witness", "backup"]) mkdirSync(join(shared, folder));
  const {
    flags,
    clients: [client = ""],
  } = await planPorts(2);
  const elevenYearsAgo = { NODE_OPTIONS: "--import=data:text/javascript,Date.now=()=>new%20Date()-11*365*864e5" };
  const stores = `--witness-url file://${shared}/witness --backup-url file://${shared}/backup`;
  await cluster.etcdutl(`init DIR m1=127.0.0.1 m2=127.0.0.1 ${flags} ${stores}`, elevenYearsAgo);
  assert.doesNotMatch(await cluster.etcdutl("cert list DIR"), /valid/);
  cluster.install("m1", "m2", "admin");
  cpSync(cluster.folder, join(shared, "expired"), { recursive: true });

  // The cluster runs with valid certificates, and then restarts with the expired ones.
  await cluster.etcdutl("cert renew DIR");
  cluster.distribute("m1", "m2", "admin");
  for (const name of ["m1", "m2"]) cluster.start(name);
  await cluster.healthy(2);
  await cluster.etcdctl("put a kept");
  await cluster.kill();
  cpSync(join(shared, "expired"), cluster.folder, { recursive: true });
  cluster.distribute("m1", "m2", "admin");
  await Promise.all(["m1", "m2"].map((name) => cluster.start(name).logged("the certificate has expired")));
  await assert.rejects(putOnce(client, { files: cluster.filesOf("admin"), key: "a" }), /UNAVAILABLE/);

  assert.match(await cluster.etcdutl("cert renew DIR"), /m1, m2, admin, the CAs/);
  cluster.distribute("m1", "m2", "admin");
  await cluster.healthy(2);

  assert.equal(await cluster.etcdctl("get a"), "a\nkept\n");
  assert.match(await cluster.etcdctl("witness status"), /ready/);
  const verify = `snapshot verify file://${shared}/backup`;
  assert.match(await cluster.etcdutl(`${verify} --backup-key-file ${cluster.folder}/ca/backup.key`), /^verified/);
  assert.equal((await cluster.tryEtcdutl(verify)).code, 1);
});
