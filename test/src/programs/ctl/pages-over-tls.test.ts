/**
 * Tests the etcdctl commands that use a member's plain HTTP endpoints, against a member that requires client
 * certificates.
 */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { bin, EtcdProcess, etcdctl, freePorts, runProgram, skipWithout } from "../../harness/index.ts";
import { makeCa, makeCert } from "../process/index.ts";

const skip = skipWithout("openssl");
const dir = mkdtempSync(join(tmpdir(), "etcd-pages-"));
const pem = (name: string): string => join(dir, `${name}.pem`);
let etcd: EtcdProcess | undefined;
let endpoint: string;

before(async () => {
  if (skip) return;

  await makeCa(dir, "ca");
  for (const name of ["member", "client"]) await makeCert(dir, name, "ca");

  const [port] = await freePorts(1);
  const url = `https://127.0.0.1:${port}`;
  etcd = new EtcdProcess([
    ...["--data-dir", join(dir, "data"), "--listen-peer-urls", "http://127.0.0.1:0", "--enable-v2"],
    ...["--listen-client-urls", url, "--advertise-client-urls", url, "--client-cert-auth"],
    ...["--cert-file", pem("member"), "--key-file", pem("member-key"), "--trusted-ca-file", pem("ca")],
  ]);
  endpoint = await etcd.serving();
});

after(async () => {
  await etcd?.stop();
  rmSync(dir, { recursive: true });
});

test("the v2 command etcdctl cluster-health presents the client certificate to each member", { skip }, async () => {
  const tls = ["--ca-file", pem("ca"), "--cert-file", pem("client"), "--key-file", pem("client-key")];
  const args = ["--endpoints", `https://${endpoint}`, ...tls, "cluster-health"];

  const { stdout } = await runProgram(bin("etcdctl"), args, { env: { ...process.env, ETCDCTL_API: "2" } });
  assert.match(stdout, /cluster is healthy/);
});

test("top reads the metrics over TLS from an endpoint without a scheme", { skip }, async () => {
  const tls = ["--cacert", pem("ca"), "--cert", pem("client"), "--key", pem("client-key")];
  const ctl = etcdctl.at(endpoint).with(...tls);
  for (const key of ["a", "b", "c"]) await ctl.run("put", key, "value");

  const { stdout } = await ctl.run("top", "--once", "--interval", "50ms");
  assert.match(stdout, new RegExp(`│ ${endpoint} │.* 3 │`));
});
