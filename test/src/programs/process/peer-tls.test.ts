/** Tests TLS between members as operators set it up. Certificates are made with openssl for each run. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { after, test } from "node:test";
import {
  bin,
  EtcdProcess,
  endAll,
  freePorts,
  readTlsFiles,
  ServerProcess,
  skipWithout,
  tlsFilesIn,
} from "../../harness/index.ts";
import { makeCa, makeCert } from "./make-certificates.ts";
import { freshDirectory } from "./start-member.ts";

after(endAll);

/**
 * Bootstraps two members with peer mTLS. The second member's client certificate is issued for a different IP address.
 */
async function found(t: { after(run: () => void): void }, flags: readonly string[]): Promise<EtcdProcess[]> {
  const dir = freshDirectory(t);
  await makeCa(dir, "ca");
  await makeCert(dir, "member", "ca");
  await makeCert(dir, "elsewhere", "ca", { names: "IP:192.0.2.7" });
  const pair = (name: string, side: string) => [
    ...[`--peer-${side}cert-file`, join(dir, `${name}.pem`), `--peer-${side}key-file`, join(dir, `${name}-key.pem`)],
  ];
  const urls = (await freePorts(2)).map((port) => `https://127.0.0.1:${port}`);
  const client = "http://127.0.0.1:0";
  return urls.map(
    (url, i) =>
      new EtcdProcess([
        ...["--name", `m${i}`, "--data-dir", freshDirectory(t), "--initial-cluster", `m0=${urls[0]},m1=${urls[1]}`],
        ...["--listen-peer-urls", url, "--initial-advertise-peer-urls", url],
        ...["--listen-client-urls", client, "--advertise-client-urls", client],
        ...[...pair("member", ""), "--peer-trusted-ca-file", join(dir, "ca.pem"), "--peer-client-cert-auth"],
        ...(i === 1 ? pair("elsewhere", "client-") : []),
        ...flags,
      ]),
  );
}

test("a peer with another machine's certificate is rejected, and the rejection is logged only once", {
  skip: skipWithout("openssl"),
}, async (t) => {
  const [first, second] = await found(t, []);
  const line = await first!.logged("rejected connection on peer endpoint");
  assert.match(String(line["error"]), /x509: certificate is valid for 192\.0\.2\.7, not 127\.0\.0\.1/);
  // The second member retries its peer streams, so it has made several attempts by the time that it logs this message.
  await second!.logged("failed to reach a peer");
  const rejections = () => first!.log.filter(({ msg }) => msg === "rejected connection on peer endpoint");
  assert.equal(rejections().length, 1);
  for (const etcd of [first!, second!]) await etcd.stop();
});

test("--peer-skip-client-san-verification accepts a peer whose certificate names another address", {
  skip: skipWithout("openssl"),
}, async (t) => {
  const members = await found(t, ["--peer-skip-client-san-verification"]);
  for (const etcd of members) await etcd.serving();
  for (const etcd of members) await etcd.stop();
});

test("a member without peer TLS settings connects to an https peer whose certificate is from a system CA", {
  skip: skipWithout("openssl"),
}, async (t) => {
  const dir = freshDirectory(t);
  await makeCa(dir, "ca");
  await makeCert(dir, "member", "ca");
  const files = tlsFilesIn(dir, "member");

  const peer = createServer(readTlsFiles(files));
  await once(peer.listen(0, "127.0.0.1"), "listening");
  t.after(() => peer.close());
  const requested = once(peer, "request", { signal: AbortSignal.timeout(30_000) });

  const [client = 0, own = 0] = await freePorts(2);
  const cluster = `n1=http://127.0.0.1:${own},n2=https://127.0.0.1:${(peer.address() as AddressInfo).port}`;
  const options = { flags: ["--initial-cluster", cluster], env: { SSL_CERT_FILE: files.ca } };
  const server = await ServerProcess.spawn({ ...options, binary: bin("etcd"), ports: [client, own] });
  t.after(() => server.stop());

  await requested;
});
