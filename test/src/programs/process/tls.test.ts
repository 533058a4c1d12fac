/**
 * Tests client TLS as operators set it up, with etcdctl 3.4 and curl. Certificates are made with openssl for each run.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { after, test } from "node:test";
import { EtcdProcess, endAll, goEtcdctl, runProgram, skipWithout } from "../../harness/index.ts";
import { makeCa, makeCert, revokeCert } from "./make-certificates.ts";
import { freshDirectory } from "./start-member.ts";

after(endAll);

function tlsMember(dataDir: string, flags: readonly string[]): EtcdProcess {
  const url = "https://127.0.0.1:0";
  const listen = ["--listen-client-urls", url, "--advertise-client-urls", url];
  return new EtcdProcess(["--data-dir", dataDir, ...listen, "--listen-peer-urls", "http://127.0.0.1:0", ...flags]);
}

const ctl = goEtcdctl.with("--dial-timeout=3s");

test("with mutual TLS, a member serves gRPC and HTTP to clients with a certificate from the trusted CA, and refuses others", {
  skip: skipWithout("openssl", "curl", "etcdctl"),
}, async (t) => {
  const dir = freshDirectory(t);
  await makeCa(dir, "ca");
  await makeCa(dir, "stranger");
  for (const name of ["server", "client"]) await makeCert(dir, name, "ca");
  await makeCert(dir, "intruder", "stranger");
  const file = (name: string) => join(dir, name);
  const own = ["--cert-file", file("server.pem"), "--key-file", file("server-key.pem")];
  const etcd = tlsMember(freshDirectory(t), [...own, "--trusted-ca-file", file("ca.pem"), "--client-cert-auth"]);
  const endpoint = await etcd.serving();
  const as = (name: string, ca = "ca") => [
    ...["--cacert", file(`${ca}.pem`), "--cert", file(`${name}.pem`), "--key", file(`${name}-key.pem`)],
  ];
  assert.equal((await ctl.at(`https://${endpoint}`).run(...as("client"), "put", "a", "b")).stdout, "OK\n");
  assert.notEqual((await ctl.at(`https://${endpoint}`).run(...as("intruder"), "get", "a")).code, 0);
  assert.notEqual((await ctl.at(`https://${endpoint}`).run("--cacert", file("ca.pem"), "get", "a")).code, 0);
  assert.notEqual((await ctl.at(`https://${endpoint}`).run(...as("client", "stranger"), "get", "a")).code, 0);
  const health = `https://${endpoint}/health`;
  for (const [flag, version] of [
    ["--http1.1", "1.1"],
    ["--http2", "2"],
  ] as const) {
    const said = await runProgram("curl", ["-sS", flag, ...as("client"), "-w", " %{http_version}", health]);
    assert.equal(said.stdout, `{"health":"true","reason":""} ${version}`, said.stderr);
  }
  const stranger = await runProgram("curl", ["-sS", "--http1.1", ...as("intruder"), health]);
  assert.notEqual(stranger.code, 0);
  const rejections = etcd.log.filter(({ msg }) => msg === "rejected connection on client endpoint");
  for (const reason of [/signed by unknown authority$/, /didn't provide a certificate$/, /^remote error: tls: /])
    assert.ok(
      rejections.some(({ error }) => reason.test(String(error))),
      String(reason),
    );
  await etcd.stop();
});

test("expired and revoked certificates are rejected, and the log distinguishes them", {
  skip: skipWithout("openssl", "curl"),
}, async (t) => {
  const dir = freshDirectory(t);
  await makeCa(dir, "ca");
  for (const name of ["server", "client", "stolen"]) await makeCert(dir, name, "ca");
  await makeCert(dir, "old", "ca", { days: -1 });
  await revokeCert(dir, "stolen", "ca");
  const file = (name: string) => join(dir, name);
  const own = ["--cert-file", file("server.pem"), "--key-file", file("server-key.pem")];
  const others = [
    "--trusted-ca-file",
    file("ca.pem"),
    "--client-cert-auth",
    "--client-crl-file",
    file("stolen-crl.pem"),
  ];
  const etcd = tlsMember(freshDirectory(t), [...own, ...others]);
  const endpoint = await etcd.serving();
  const asks = (name: string) => {
    const cert = ["--cert", file(`${name}.pem`), "--key", file(`${name}-key.pem`)];
    return runProgram("curl", ["-sS", "--cacert", file("ca.pem"), ...cert, `https://${endpoint}/health`]);
  };
  for (const [name, reason] of [
    ["old", /^tls: failed to verify certificate: x509: certificate has expired or is not yet valid/],
    ["stolen", /^transport: certificate serial [0-9a-f]+ revoked$/],
  ] as const) {
    assert.notEqual((await asks(name)).code, 0);
    const refused = etcd.log.filter(({ msg }) => msg === "rejected connection on client endpoint");
    assert.match(String(refused.at(-1)?.["error"]), reason);
  }
  assert.equal((await asks("client")).stdout, `{"health":"true","reason":""}`);
  await etcd.stop();
});

test("a member whose own certificate has expired logs that at startup", {
  skip: skipWithout("openssl"),
}, async (t) => {
  const dir = freshDirectory(t);
  await makeCa(dir, "ca");
  await makeCert(dir, "server", "ca", { days: -1 });
  const certificate = join(dir, "server.pem");
  const key = join(dir, "server-key.pem");
  const etcd = tlsMember(freshDirectory(t), ["--cert-file", certificate, "--key-file", key]);
  assert.equal((await etcd.logged("the certificate has expired"))["cert-file"], certificate);
  await etcd.serving();
  await etcd.stop();
});

test("--auto-tls encrypts with a self-signed certificate", {
  skip: skipWithout("etcdctl"),
}, async (t) => {
  const etcd = tlsMember(freshDirectory(t), ["--auto-tls"]);
  const endpoint = await etcd.serving();
  const trusting = ["--insecure-transport=false", "--insecure-skip-tls-verify"];
  const put = await ctl.at(`https://${endpoint}`).run(...trusting, "put", "a", "b");
  assert.equal(put.stdout, "OK\n", put.stderr);
  assert.notEqual((await ctl.at(`https://${endpoint}`).run("get", "a")).code, 0);
  await etcd.stop();
});
