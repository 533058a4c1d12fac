/**
 * Tests that the member, the proxy, etcdctl and the client accept exactly the valid certificates of one shared table.
 * To check the table itself, set `ETCD_TS_PEER` to the path of a Go etcd with its `etcdctl` in the same folder.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { get } from "node:https";
import { type AddressInfo, connect, createServer } from "node:net";
import { dirname, join } from "node:path";
import { after, test } from "node:test";
import { createSecureContext, TLSSocket } from "node:tls";
import { EtcdClient } from "@etcd-ts/client";
import { runInProcess } from "@etcd-ts/ctl/testing";
import { bin, runProgram, ServerProcess } from "../../harness/index.ts";
import { startProxy } from "../proxy/index.ts";
import { type CertificateCase, makeCertificateTable } from "./certificate-table.ts";
import { freshDirectory } from "./start-member.ts";

const dir = freshDirectory({ after });
const table = makeCertificateTable(dir);
const ordinary = table[0]!;
const ca = table.map(({ trusted }) => trusted).join("");
const files = { ca: save("ca.pem", ca), cert: save("own.pem", ordinary.cert), key: save("own.key", ordinary.key) };
/** An OpenSSL cipher string that lets the test's side of a connection present weak certificates. */
const ciphers = "DEFAULT:@SECLEVEL=0";

const member = await ServerProcess.start({ binary: bin("etcd") });
after(() => member.stop());

function save(name: string, content: string): string {
  writeFileSync(join(dir, name), content);
  return join(dir, name);
}

/** The certificate that `front` presents on its next connection, and whether the client accepted it by sending data. */
let trial: { next: CertificateCase | undefined; hasData: boolean } = { next: undefined, hasData: false };

/**
 * A TLS terminator in front of the member. It presents the certificate under test on the first connection only. A
 * client that retries gets the ordinary certificate, so no client has to wait for a timeout.
 */
const front = createServer((raw) => {
  const own = trial.next === undefined ? undefined : trial;
  const { cert, key } = trial.next ?? ordinary;
  trial.next = undefined;

  const secureContext = createSecureContext({ cert, key, ciphers, ca: [] });
  const socket = new TLSSocket(raw, { isServer: true, secureContext, ALPNProtocols: ["h2", "http/1.1"] });
  const upstream = connect(member.ports[0], "127.0.0.1");
  socket.on("error", () => {}).on("close", () => upstream.destroy());
  upstream.on("error", () => socket.destroy());
  socket.once("data", () => {
    if (own !== undefined) own.hasData = true;
  });
  socket.pipe(upstream).pipe(socket);
});
await once(front.listen(0, "127.0.0.1"), "listening");
after(() => void front.close());
const frontUrl = `https://127.0.0.1:${(front.address() as AddressInfo).port}`;

async function checkTable(role: "server" | "client", accepts: (one: CertificateCase) => Promise<boolean>) {
  const wrong: string[] = [];
  for (const one of table) {
    const isValid = one.validAs === "both" || one.validAs === role;
    if ((await accepts(one)) !== isValid) wrong.push(`${isValid ? "rejected" : "accepted"}: ${one.title}`);
  }
  assert.deepEqual(wrong, []);
}

/** Checks that `request`, which trusts the given CAs, sends data to exactly the valid servers. */
function checkDialer(request: (trusted: string) => Promise<unknown>): Promise<void> {
  return checkTable("server", async (one) => {
    trial = { next: one, hasData: false };
    await request(one.trusted + ordinary.trusted);

    assert.equal(trial.next, undefined, "the client has connected");
    return trial.hasData;
  });
}

/** Checks that a listener responds to exactly the valid clients. */
function checkListener(endpoint: string): Promise<void> {
  return checkTable("client", ({ cert, key }) => {
    const request = get(`https://${endpoint}/health`, { cert, key, ciphers, ca: ordinary.trusted, agent: false });

    return new Promise((resolve) => {
      request.on("response", (response) => response.resume().on("end", () => resolve(true)));
      request.on("error", () => resolve(false));
    });
  });
}

async function checkMember(binary: string): Promise<void> {
  const server = await ServerProcess.start({ binary, clientTls: files });
  await checkListener(server.endpoint).finally(() => server.stop());
}

const getWith = (trusted: string) => [
  "--endpoints",
  frontUrl,
  "--cacert",
  save("trusted.pem", trusted),
  "--dial-timeout=20s",
  "get",
  "a",
];

test("a member accepts exactly the valid client certificates", () => checkMember(bin("etcd")));

test("a proxy accepts exactly the valid client certificates", async (t) => {
  const tls = ["--cert-file", files.cert, "--key-file", files.key, "--trusted-ca-file", files.ca];
  const proxy = await startProxy(["--endpoints", member.endpoint, ...tls]);
  t.after(() => proxy.stop());

  await checkListener(proxy.endpoint);
});

test("a proxy accepts exactly the valid server certificates, and reloads its CA file when it changes", async (t) => {
  const proxy = await startProxy(["--endpoints", frontUrl, "--cacert", save("trusted.pem", "")]);
  t.after(() => proxy.stop());

  await checkDialer(async (trusted) => {
    save("trusted.pem", trusted);
    await (await fetch(`http://${proxy.endpoint}/metrics`)).text();
  });
});

test("the client accepts exactly the valid server certificates", () =>
  checkDialer(async (trusted) => {
    const client = new EtcdClient({ endpoints: frontUrl, tls: { ca: trusted } });
    await client.get("a").finally(() => client.close());
  }));

test("etcdctl accepts exactly the valid server certificates", () =>
  checkDialer((trusted) => runInProcess({ args: getWith(trusted) })));

test("etcdctl with ETCDCTL_API=2 accepts exactly the valid server certificates", () =>
  checkDialer((trusted) => {
    const args = [
      "--endpoints",
      frontUrl,
      "--ca-file",
      save("trusted.pem", trusted),
      "--no-sync",
      "--timeout=20s",
      "ls",
    ];
    return runInProcess({ args, env: { ETCDCTL_API: "2" } });
  }));

test("etcdctl trusts the system's CAs by default, and reads a CA file from a pipe", async () => {
  const put = `"$0" "$1" --endpoints ${frontUrl} --dial-timeout=20s put a b`;
  const script = `SSL_CERT_FILE="$2" ${put}; NODE_EXTRA_CA_CERTS="$2" ${put}; cat "$2" | ${put} --cacert /dev/stdin`;
  const args = ["-c", script, process.execPath, bin("etcdctl"), save("trusted.pem", ordinary.trusted)];

  const { stdout, stderr } = await runProgram("sh", args, { timeout: 60_000 });
  assert.equal(stdout, "OK\nOK\nOK\n", stderr);
});

const goEtcd = process.env["ETCD_TS_PEER"];
if (goEtcd !== undefined) {
  test("Go etcd accepts exactly the valid client certificates", () => checkMember(goEtcd));

  test("Go etcdctl accepts exactly the valid server certificates", () =>
    checkDialer((trusted) => runProgram(join(dirname(goEtcd), "etcdctl"), getWith(trusted))));
}
