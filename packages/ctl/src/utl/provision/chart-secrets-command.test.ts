import assert from "node:assert/strict";
import { test } from "node:test";
import type { Shell } from "../../ports/index.ts";
import { bytesOf, textOf } from "../../text/index.ts";
import type { UtlSession } from "../utl-session.ts";
import { chartSecretsCommand } from "./chart-secrets-command.ts";
import { FakePki } from "./testing/fake-pki.ts";

const yearMs = 365 * 86_400_000;
const secrets = [
  { name: "admin", certificate: { name: "root" }, files: { "tls.crt": "/tmp/tls.crt" } },
  { name: "user", certificate: { name: "user" }, random: "password", files: { password: "/tmp/password" } },
];

/** A setup pod with a fake clock, Kubernetes API and Service. */
class SetupPod {
  readonly stored = new Map<string, { metadata: object; data: Record<string, string> }>();
  readonly pki = new FakePki();
  /** The field manager of the last write. */
  manager: string | undefined;
  readonly copies = new Map<string, string>();
  isApiDown = false;
  nowMs = yearMs;
  isServing = false;
  trusted: string | undefined;
  #writes: string[] = [];

  /** Runs one round, and returns the names of the Secrets that it has written. */
  async round(): Promise<string[]> {
    this.#writes = [];
    const shell = {
      env: { SERVICE_ACCOUNT_DIR: "/account", ETCDCTL_ENDPOINTS: "https://service" },
      out() {},
      nowMs: () => this.nowMs,
      readFile: async () => bytesOf(this.trusted ?? ""),
      createFile: async (path: string) => ({
        write: (bytes: Uint8Array) => this.copies.set(path, textOf(bytes)),
        finish() {},
      }),
      fetchPage: this.#respond.bind(this),
    };
    const plan = { ca: "ca", trustFile: this.trusted && "/trust", metadata: {}, secrets };
    const session = { shell, args: [JSON.stringify(plan)], provisioning: { pki: this.pki } };
    await chartSecretsCommand.run!(session as unknown as UtlSession);
    return this.#writes.sort();
  }

  value(name: string, key: string): string {
    return atob(this.stored.get(name)!.data[key]!);
  }

  async #respond({ url, body }: Parameters<Shell["fetchPage"]>[0]) {
    const name = /secrets\/(\w+)/.exec(url)?.[1];
    if (name === undefined) throw Object.assign(new Error("no response"), { hasCertificate: this.isServing });

    if (this.isApiDown) return { status: 503, text: "" };
    if (body !== undefined) {
      const { metadata, data } = JSON.parse(String(body));
      this.stored.set(name, { metadata: { ...metadata, resourceVersion: "1" }, data });
      this.manager = /fieldManager=([\w-]+)/.exec(url)?.[1];
      this.#writes.push(name);
    }
    return { status: this.stored.has(name) ? 200 : 404, text: JSON.stringify(this.stored.get(name)) };
  }
}

test("an hour of rounds writes no Secret, and then only one that was deleted or whose CA has changed", async () => {
  const pod = new SetupPod();
  assert.deepEqual(await pod.round(), ["admin", "ca", "user"]);
  for (; pod.nowMs < yearMs + 3_600_000; pod.nowMs += 15_000) assert.deepEqual(await pod.round(), []);

  pod.stored.delete("user");
  assert.deepEqual(await pod.round(), ["user"]);

  pod.trusted = "renewed";
  await pod.round();
  assert.equal(pod.value("user", "ca.crt"), "renewed");
});

test("the CA and its certificates are renewed in their last year, with the same keys and passwords", async () => {
  const pod = new SetupPod();
  await pod.round();
  const kept = () => [pod.value("ca", "tls.key"), pod.value("user", "tls.key"), pod.value("user", "password")];
  const before = kept();

  pod.nowMs += 9.5 * yearMs;
  assert.deepEqual([await pod.round(), await pod.round()], [["admin", "ca", "user"], []]);
  assert.ok(pod.pki.expiryOf(pod.value("user", "tls.crt")) > pod.nowMs + 9 * yearMs);
  assert.deepEqual(kept(), before);
});

test("a missing CA is not replaced under a running cluster, and root's certificate stays available", async () => {
  const pod = new SetupPod();
  await pod.round();
  pod.isServing = true;

  pod.stored.delete("ca");
  pod.copies.clear();
  await assert.rejects(pod.round(), /ca is missing, but admin has a certificate/);
  assert.equal(pod.copies.get("/tmp/tls.crt"), pod.value("admin", "tls.crt"));

  pod.stored.clear();
  await assert.rejects(pod.round(), /ca is missing, but the cluster is running/);
  assert.equal(pod.stored.size, 0);
});

test("a round that cannot read the Secrets leaves no copy of a password, and keeps that of root's certificate", async () => {
  const pod = new SetupPod();
  await pod.round();
  assert.equal(pod.copies.get("/tmp/password"), pod.value("user", "password"));

  pod.isApiDown = true;
  await assert.rejects(pod.round(), /HTTP 503/);
  assert.equal(pod.copies.get("/tmp/password"), "");
  assert.equal(pod.copies.get("/tmp/tls.crt"), pod.value("admin", "tls.crt"));
});

test("a Secret that Helm owns is written as Helm, and keeps its annotations, so that a rollback has no conflict", async () => {
  const pod = new SetupPod();
  await pod.round();
  pod.stored.get("admin")!.metadata = { resourceVersion: "1", annotations: { "meta.helm.sh/release-name": "etcd" } };

  assert.deepEqual([await pod.round(), pod.manager], [["admin"], "helm"]);
  assert.match(JSON.stringify(pod.stored.get("admin")!.metadata), /release-name/);
});
