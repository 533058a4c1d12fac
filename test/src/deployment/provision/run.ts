/**
 * `npm run suite -- init`: runs `etcdutl init`, then starts a member in each of three network namespaces, all as an
 * unprivileged user. The suite must be started as root. `--programs FOLDER` names an unpacked release, and
 * `--etcdctl BINARY` Go's etcdctl.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { chownSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { ApiServer } from "../../compatibility/kubernetes/index.ts";
import {
  binFolder,
  type CheckContext,
  CountedWriters,
  defineSuite,
  EtcdClient,
  kubeApiServer,
  readTlsFiles,
} from "../../harness/index.ts";
import { makeCa, makeCert } from "../../programs/process/index.ts";
import { openArena } from "../../resilience/chaos/index.ts";
import { GeneratedCluster, putOnce } from "./generated-cluster.ts";
import { expectSeparatePorts, Outsider } from "./outsiders.ts";

const names = ["m1", "m2", "m3"];
const writerPauseMs = 1000;
const nobody = 65_534;
const asNobody = ["setpriv", `--reuid=${nobody}`, `--regid=${nobody}`, "--clear-groups"];
/** For each host form that `etcdutl init` accepts, a function from a member's number to its host. */
const hostForms = {
  IPv4: (number: number) => `10.77.0.${number}`,
  IPv6: (number: number) => `[fd77::${number}]`,
  DNS: (number: number) => `m${number}.etcd.test`,
};

interface Scenario {
  readonly hosts: readonly string[];
  readonly programs: string;
  readonly goEtcdctl: string;
  readonly hasApiServer: boolean;
}

/** Runs the suite, and returns its exit code. */
export const main = defineSuite({
  name: "init",
  options: { arena: "simulated", programs: binFolder, etcdctl: "etcdctl" },
  checks({ options, fixture }) {
    const network = fixture(({ dir }) => createHosts(options.arena, dir));

    return Object.entries(hostForms).map(([name, hostOf]) => {
      const hasApiServer = name === "IPv4";
      const hosts = names.map((_, index) => hostOf(index + 1));
      return {
        name,
        needs: ["ip", "setpriv", options.etcdctl, ...(hasApiServer ? [kubeApiServer, "openssl"] : [])],
        async run(context: CheckContext) {
          await network();
          return runCluster(context, { hosts, programs: options.programs, goEtcdctl: options.etcdctl, hasApiServer });
        },
      };
    });
  },
});

/** Creates a namespace for each member, with an IPv4 address, an IPv6 address and a DNS name. */
async function createHosts(kind: string, dir: string): Promise<void> {
  assert.equal(kind, "namespaces", "this suite needs network namespaces");
  const arena = openArena(kind);
  const ip = (line: string) => execFileSync("ip", line.split(" "));
  ip("addr add fd77::fe/64 dev br0 nodad");

  let hostsFile = "127.0.0.1 localhost\n";
  for (const [index, name] of names.entries()) {
    const { host } = await arena.place(name);
    ip(`-n ${name} addr add fd77::${index + 1}/64 dev eth0 nodad`);
    hostsFile += `${host} ${hostForms.DNS(index + 1)}\n`;
  }

  // The suite has its own mount namespace, so no other process sees the replaced /etc/hosts.
  writeFileSync(join(dir, "hosts"), hostsFile);
  execFileSync("mount", ["--bind", join(dir, "hosts"), "/etc/hosts"]);
}

async function runCluster(
  context: CheckContext,
  { hosts, programs, goEtcdctl, hasApiServer }: Scenario,
): Promise<string> {
  const { dir, defer } = context;
  const cluster = new GeneratedCluster({ dir, programs, via: asNobody });
  chownSync(dir, nobody, nobody);
  await cluster.etcdutl(`init DIR ${names.map((name, index) => `${name}=${hosts[index]}`).join(" ")}`);
  for (const user of ["outsider", "kube-apiserver"]) await cluster.etcdutl(`cert issue DIR ${user}`);
  cluster.install(...names, "admin", "users");
  execFileSync("chown", ["-R", `${nobody}:${nobody}`, dir]);

  const endpoints = hosts.map((host) => `${host}:2379`);
  const outsider = new Outsider(endpoints, cluster.filesOf("users/outsider"));
  defer(() => outsider.stop());
  for (const name of names) cluster.start(name, ["ip", "netns", "exec", name]);
  const attempts = await outsider.expectKeptOut();
  await cluster.healthy(3);
  await expectSeparatePorts(cluster, { name: "m1", client: `${hosts[0]}:2379`, peer: `${hosts[0]}:2380` });

  assert.equal(await cluster.etcdctl("put a 1", { program: goEtcdctl }), "OK\n");
  assert.equal(await cluster.etcdctl("get a", { program: goEtcdctl }), "a\n1\n");
  await assert.rejects(cluster.etcdctl("get a", { program: goEtcdctl, as: "users/outsider" }), /permission denied/);
  if (hasApiServer) await runApiServer(context, { cluster, endpoints });

  const puts = await rotateUnderLoad(context, { cluster, endpoints });
  assert.equal(await cluster.etcdctl("get a", { program: goEtcdctl }), "a\n1\n");
  return `none of an outsider's ${attempts} requests succeeded, and none of ${puts} puts failed during a rotation`;
}

async function runApiServer(
  { dir, defer }: CheckContext,
  { cluster, endpoints }: { cluster: GeneratedCluster; endpoints: readonly string[] },
): Promise<void> {
  await cluster.etcdctl("user add kube-apiserver --no-password");
  await cluster.etcdctl("user grant-role kube-apiserver root");
  await makeCa(dir, "ca");
  await makeCert(dir, "kube-apiserver", "ca");

  const server = new ApiServer(dir);
  defer(() => server.stop());
  await server.start(
    endpoints.map((endpoint) => `https://${endpoint}`),
    cluster.filesOf("users/kube-apiserver"),
  );
  const created = await server.request({
    method: "POST",
    path: "/api/v1/namespaces",
    body: { metadata: { name: "shop" } },
  });
  assert.equal(created.status, 201);
  assert.match(await cluster.etcdctl("get /registry/namespaces/shop --keys-only"), /shop/);
  await server.stop();
}

/** Renews all certificates and rotates the CAs, while each put opens a new connection. Returns the number of puts. */
async function rotateUnderLoad(
  { defer }: CheckContext,
  { cluster, endpoints }: { cluster: GeneratedCluster; endpoints: readonly string[] },
): Promise<number> {
  const files = cluster.filesOf("admin");
  const writers = new CountedWriters(
    endpoints.map((endpoint) => (key) => putOnce(endpoint, { files, key }).then(() => sleep(writerPauseMs))),
  );
  defer(() => writers.stop());

  await cluster.etcdutl("cert renew DIR");
  cluster.distribute(...names, "admin");
  for (let step = 1; step <= 5; step++) {
    assert.match(await cluster.etcdutl("cert rotate DIR --clients-updated"), new RegExp(`^Step ${step}`));
    cluster.distribute(...names, "admin");
  }
  await writers.expectProgress();

  const reader = new EtcdClient(endpoints[0] ?? "", readTlsFiles(files));
  defer(() => reader.close());
  const { errors, lost, acknowledged } = await writers.count(reader);
  assert.deepEqual({ errors, lost }, { errors: [], lost: 0 });
  return acknowledged;
}
