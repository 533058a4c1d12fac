/** Tests bootstrapping by SRV records, which a name server in this process serves. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import { EtcdClient, EtcdProcess, endAll, freePorts, NameServer, skipWithout } from "../../harness/index.ts";
import { makeCa, makeCert } from "./make-certificates.ts";
import { freshDirectory } from "./start-member.ts";

after(endAll);

interface Bootstrap {
  readonly scheme: "http" | "https";
  /** The DNS name of the SRV records. */
  readonly service: string;
  readonly flags: readonly string[];
}

/** Bootstraps three members that are given only a domain, and find each other through DNS SRV records. */
async function found(t: TestContext, { scheme, service, flags }: Bootstrap) {
  const ports = await freePorts(3);
  const names = await NameServer.open({ [service]: ports.map((port) => ({ host: "localhost", port })) });
  t.after(() => names.close());
  const client = "http://127.0.0.1:0";
  const bootstrapMembers = ports.map(
    (port, i) =>
      new EtcdProcess([
        ...["--name", `m${i}`, "--data-dir", freshDirectory(t), "--name-servers", names.address],
        ...["--listen-peer-urls", `${scheme}://127.0.0.1:${port}`],
        ...["--initial-advertise-peer-urls", `${scheme}://localhost:${port}`],
        ...["--listen-client-urls", client, "--advertise-client-urls", client, "--discovery-srv", "example.com"],
        ...flags,
      ]),
  );
  return { names, bootstrapMembers };
}

async function membersOf(bootstrapMember: EtcdProcess): Promise<string[]> {
  const client = new EtcdClient(await bootstrapMember.serving());
  try {
    const { members } = await client.call("Cluster.MemberList", {});
    return members.map(({ name }: { name: string }) => name).sort();
  } finally {
    client.close();
  }
}

test("initial members find each other by SRV records", async (t) => {
  const { names, bootstrapMembers } = await found(t, {
    scheme: "http",
    service: "_etcd-server._tcp.example.com",
    flags: [],
  });
  for (const bootstrapMember of bootstrapMembers) await bootstrapMember.serving();
  assert.deepEqual(await membersOf(bootstrapMembers[0]!), ["m0", "m1", "m2"]);
  assert.ok(names.asked.includes("_etcd-server-ssl._tcp.example.com"), "https is asked for as well");
  for (const bootstrapMember of bootstrapMembers) await bootstrapMember.stop();
});

test("initial members find each other over TLS by SRV records with a suffix", {
  skip: skipWithout("openssl"),
}, async (t) => {
  const dir = freshDirectory(t);
  await makeCa(dir, "ca");
  await makeCert(dir, "member", "ca", { names: "DNS:localhost" });
  const pair = ["--peer-cert-file", join(dir, "member.pem"), "--peer-key-file", join(dir, "member-key.pem")];
  const trust = ["--peer-trusted-ca-file", join(dir, "ca.pem"), "--peer-client-cert-auth"];
  const flags = ["--discovery-srv-name", "prod", ...pair, ...trust];
  const service = "_etcd-server-ssl-prod._tcp.example.com";
  const { bootstrapMembers } = await found(t, { scheme: "https", service, flags });
  for (const bootstrapMember of bootstrapMembers) await bootstrapMember.serving();
  assert.deepEqual(await membersOf(bootstrapMembers[1]!), ["m0", "m1", "m2"]);
  for (const bootstrapMember of bootstrapMembers) await bootstrapMember.stop();
});

test("a member exits with a lookup error if its --discovery-srv-name has no SRV records", async (t) => {
  const service = "_etcd-server._tcp.example.com";
  const { bootstrapMembers } = await found(t, { scheme: "http", service, flags: ["--discovery-srv-name", "other"] });
  for (const bootstrapMember of bootstrapMembers) assert.equal((await bootstrapMember.exited).code, 1);
  assert.match(bootstrapMembers[0]!.stderr, /lookup _etcd-server-other\._tcp\.example\.com: no such host/);
});
