import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { test } from "node:test";
import { rootCertificates } from "node:tls";
import { Authority } from "../testing/authority.ts";
import { privateCas } from "./private-cas.ts";

test("of the system's CAs, only the member's own vouches for clients, or all of a private SSL_CERT_FILE", async (t) => {
  const { env } = process;
  t.after(() => Object.assign(process, { env }));
  const authority = await Authority.create("CN=own");
  const own = new X509Certificate(authority.cert);
  const unknown = new X509Certificate((await Authority.create("CN=unknown")).cert);
  const known = new X509Certificate(rootCertificates[0]!);
  const chain = [new X509Certificate((await authority.issue("CN=server")).cert)];

  process.env = {};
  assert.deepEqual(privateCas([known, own, unknown], chain), [own]);
  assert.throws(() => privateCas([known, unknown], chain), /set --trusted-ca-file/);
  assert.throws(() => privateCas([known], [known]), /set --trusted-ca-file/);

  process.env = { SSL_CERT_FILE: "bundle.pem" };
  assert.deepEqual(privateCas([own, unknown], chain), [own, unknown]);
  assert.deepEqual(privateCas([known, own, unknown], chain), [own]);
});
