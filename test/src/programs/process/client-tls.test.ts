import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { EtcdClient, type TlsOptions } from "@etcd-ts/client";
import { EtcdProcess, endAll, runProgram, skipWithout } from "../../harness/index.ts";
import { startProxy } from "../proxy/index.ts";
import { makeCa, makeCert } from "./make-certificates.ts";

const dir = mkdtempSync(join(tmpdir(), "etcd-client-tls-"));
const pem = (name: string): string => join(dir, `${name}.pem`);
/** TLS flags for the client listeners of the member and the proxy. Clients must present a certificate. */
const served = `--cert-file ${pem("member")} --key-file ${pem("member-key")} --trusted-ca-file ${pem("ca")}`.split(" ");
let etcd: EtcdProcess | undefined;
let url: string;
let tls: TlsOptions;

before(async () => {
  if (skipWithout("openssl")) return;

  await makeCa(dir, "ca");
  await makeCa(dir, "other-ca");
  for (const name of ["member", "client"]) await makeCert(dir, name, "ca");
  await makeCert(dir, "nameless-proxy", "ca", { subject: "/O=tests" });
  const secure = "--listen-client-urls https://127.0.0.1:0 --advertise-client-urls https://127.0.0.1:0".split(" ");
  const flags = ["--data-dir", join(dir, "data"), "--listen-peer-urls", "http://127.0.0.1:0", "--client-cert-auth"];
  etcd = new EtcdProcess([...flags, ...secure, ...served]);
  url = `https://${await etcd.serving()}`;
  tls = { ca: readFileSync(pem("ca")), cert: readFileSync(pem("client")), key: readFileSync(pem("client-key")) };
});

after(async () => {
  await etcd?.stop();
  endAll();
  rmSync(dir, { recursive: true });
});

test("the TypeScript client uses TLS, and rejects untrusted servers", {
  skip: skipWithout("openssl"),
}, async () => {
  using client = new EtcdClient({ endpoints: url.replace("https://", ""), tls });
  await client.put("client", "1");
  assert.equal((await client.get("client"))?.value, "1");
  const refused: TlsOptions[] = [
    { ca: tls.ca! },
    { ...tls, ca: readFileSync(pem("other-ca")) },
    { ...tls, serverName: "example.com" },
  ];
  for (const options of refused) {
    using stranger = new EtcdClient({ endpoints: url, tls: options, retryTimeoutMs: 100 });
    await assert.rejects(stranger.get("client"), { code: "unavailable" });
  }
});

test("the proxy uses TLS on both sides, and refuses to start if its client certificate has a common name", {
  skip: skipWithout("openssl", "etcdctl"),
}, async () => {
  const towardsMember = (name: string): string[] =>
    `--endpoints ${url} --cacert ${pem("ca")} --cert ${pem(name)} --key ${pem(`${name}-key`)}`.split(" ");
  await assert.rejects(startProxy([...towardsMember("client"), ...served]), /non empty Common Name \(client\)/);
  const proxy = await startProxy([...towardsMember("nameless-proxy"), ...served]);
  const endpoint = `https://${proxy.endpoint}`;
  using client = new EtcdClient({ endpoints: endpoint, tls });
  await client.put("proxied", "1");
  const files = `--cacert ${pem("ca")} --cert ${pem("client")} --key ${pem("client-key")}`.split(" ");
  const said = await runProgram("etcdctl", ["--endpoints", endpoint, ...files, "get", "proxied"]);
  assert.equal(said.stdout, "proxied\n1\n", said.stderr);
  client.close();
  await proxy.stop();
});
