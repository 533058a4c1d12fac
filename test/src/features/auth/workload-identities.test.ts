/** Tests SPIFFE workload identities on real members, whose clients and peers have SPIFFE certificates. */
import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import {
  bin,
  EtcdClient,
  eventually,
  ProcessCluster,
  readTlsFiles,
  runProgram,
  ServerProcess,
  skipWithout,
  tlsFilesIn,
} from "../../harness/index.ts";
import { makeCa, makeCert } from "../../programs/process/index.ts";
import { httpCall } from "./http-call.ts";

const skip = skipWithout("openssl");
const app = "spiffe://example.org/app";
const member = "spiffe://example.org/etcd";

/** The subject and the SANs of each certificate. */
const certificates = {
  root: { subject: "/CN=root" },
  app: { subject: "/", names: `critical,URI:${app}` },
  appNamedRoot: { subject: "/CN=root", names: `URI:${app}` },
  twoUris: { subject: "/CN=root", names: `URI:${app},URI:${member}` },
  idAsCommonName: { subject: `/CN=${app.replaceAll("/", "\\/")}` },
  member: { subject: "/", names: `critical,URI:${member}` },
  longerId: { subject: "/", names: `critical,URI:${member}-2` },
};
type Holder = keyof typeof certificates;

async function makeCertificates(t: TestContext, holders: readonly Holder[]): Promise<string> {
  const dir = mkdtempSync(join(tmpdir(), "spiffe-"));
  t.after(() => rmSync(dir, { recursive: true, force: true }));

  await makeCa(dir, "ca");
  for (const holder of holders) await makeCert(dir, holder, "ca", certificates[holder]);
  return dir;
}

function credentialOf(dir: string, holder: Holder) {
  const { ca, cert, key } = tlsFilesIn(dir, holder);
  const read = (path: string) => readFileSync(path, "utf8");
  return { tls: { ca: read(ca), cert: read(cert), key: read(key) } };
}

for (const threads of [0, 1]) {
  test(`with ${threads} I/O threads, a SPIFFE ID is the user for gRPC, the gateway and v2, and in the audit log`, {
    skip,
  }, async (t) => {
    const dir = await makeCertificates(t, ["root", "app", "appNamedRoot", "twoUris", "idAsCommonName"]);
    const auditLog = join(dir, "audit.log");
    const server = await ServerProcess.start({
      binary: bin("etcd"),
      clientTls: tlsFilesIn(dir, "root"),
      env: { ETCD_IO_THREADS: String(threads) },
      flags: ["--client-cert-spiffe", "--initial-root-auth=certificate", `--audit-log=${auditLog}`],
    });
    t.after(() => server.stop());

    const grpc = (holder: Holder, method: string, request: object) => {
      const client = new EtcdClient(server.endpoint, readTlsFiles(tlsFilesIn(dir, holder)));
      return client.call(method, request).finally(() => client.close());
    };
    const put = (holder: Holder, key: string) => grpc(holder, "KV.Put", { key: Buffer.from(key) });
    const jsonPut = (holder: Holder, key: string) =>
      httpCall(server.endpoint, "POST /v3/kv/put", { ...credentialOf(dir, holder), body: { key: btoa(key) } });
    const v2Put = (holder: Holder) =>
      httpCall(server.endpoint, "PUT /v2/keys/a", { ...credentialOf(dir, holder), body: "value=1" });

    await grpc("root", "Auth.UserAdd", { name: app, password: "unused password" });
    await grpc("root", "Auth.RoleAdd", { name: "app" });
    await grpc("root", "Auth.RoleGrantPermission", {
      name: "app",
      perm: { permType: "Write", key: Buffer.from("own") },
    });
    await grpc("root", "Auth.UserGrantRole", { user: app, role: "app" });

    for (const holder of ["app", "appNamedRoot"] as const) {
      await put(holder, "own");
      await assert.rejects(put(holder, "other"), /permission denied/);
      assert.equal((await jsonPut(holder, "own")).status, 200);
      assert.equal((await jsonPut(holder, "other")).status, 403);
      assert.equal((await v2Put(holder)).status, 401);
    }

    await grpc("root", "Auth.UserGrantRole", { user: app, role: "root" });
    assert.equal((await v2Put("app")).status, 201);
    assert.equal((await httpCall(server.endpoint, "GET /dashboard/api/doctor", credentialOf(dir, "app"))).status, 200);

    for (const holder of ["twoUris", "idAsCommonName"] as const) {
      await assert.rejects(put(holder, "own"), /permission denied/);
      assert.equal((await jsonPut(holder, "own")).status, 400);
      assert.equal((await v2Put(holder)).status, 401);
    }

    for (const api of ["grpc", "json", "http"]) {
      const line = `"user":"${app}","certificate":"${app}","address":"127.0.0.1","api":"${api}"`;
      await eventually(line, async () => readFileSync(auditLog, "utf8").includes(line) || undefined);
    }
  });
}

test("members whose certificates have only a URI SAN form a cluster, and --peer-cert-allowed-uri rejects other peers", {
  skip,
}, async (t) => {
  const dir = await makeCertificates(t, ["member", "app", "twoUris", "longerId"]);
  const flags = [`--peer-cert-allowed-uri=${member}`];
  const cluster = await ProcessCluster.start(2, { peerTls: tlsFilesIn(dir, "member"), flags });
  t.after(() => cluster.stop());

  const listMembers = (holder: Holder) => {
    const tls = { ...credentialOf(dir, holder).tls, checkServerIdentity: () => undefined };
    return httpCall(new URL(cluster.member("m1").peerUrl).host, "GET /members", { tls });
  };
  assert.equal((await listMembers("member")).status, 200);
  for (const holder of ["app", "twoUris", "longerId"] as const) await assert.rejects(listMembers(holder), holder);
});

test("etcdctl does not split a SPIFFE ID into a user and a password", async () => {
  const { stderr } = await runProgram(bin("etcdctl"), ["user", "add", app]);
  assert.match(stderr, /add --no-password/);
});
