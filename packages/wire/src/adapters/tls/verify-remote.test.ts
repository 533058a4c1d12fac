import assert from "node:assert/strict";
import { test } from "node:test";
import type { PeerCertificate } from "node:tls";
import { hasAlternativeName } from "./verify-remote.ts";

for (const [subjectaltname, host, matches] of [
  ["DNS:*.etcd", "etcd-0.ETCD", true],
  ["DNS:*.etcd", "etcd-0.etcd.", true],
  ["DNS:*.etcd", "etcd", false],
  ["DNS:*.etcd", "a.b.etcd", false],
  ["DNS:*.etcd", "a.other", false],
  ["DNS:*.etcd.svc", "a.etcd.svc", true],
  ["IP Address:10.0.0.1", "10.0.0.1", true],
  ["IP Address:0:0:0:0:0:0:0:1", "::1", true],
  ["DNS:a, IP Address:2001:DB8:0:0:0:0:0:A", "2001:db8::0:a", true],
  ["IP Address:FE80:0:0:0:0:0:0:1", "fe80::1%eth0", true],
  ["IP Address:0:0:0:0:0:0:0:1", "::2", false],
  ["IP Address:10.0.0.1", "common-name", false],
] as const) {
  test(`the SAN ${subjectaltname} ${matches ? "matches" : "does not match"} the host ${host}`, () => {
    const certificate = { subject: { CN: "common-name" }, subjectaltname } as PeerCertificate;
    assert.equal(hasAlternativeName(certificate, host), matches);
  });
}
