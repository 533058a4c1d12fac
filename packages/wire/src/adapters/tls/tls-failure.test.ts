import assert from "node:assert/strict";
import { test } from "node:test";
import { tlsFailure, verificationFailure } from "./tls-failure.ts";

const cases: readonly [code: string, text: string][] = [
  ["ERR_SSL_SSLV3_ALERT_BAD_CERTIFICATE", "remote error: tls: bad certificate"],
  // OpenSSL 3.5 has other names for the same alerts.
  ["ERR_SSL_SSL/TLS_ALERT_BAD_CERTIFICATE", "remote error: tls: bad certificate"],
  ["ERR_SSL_TLSV1_ALERT_UNKNOWN_CA", "remote error: tls: unknown certificate authority"],
  ["ERR_SSL_SSLV3_ALERT_CERTIFICATE_EXPIRED", "remote error: tls: expired certificate"],
  ["ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED", "remote error: tls: certificate required"],
  ["ERR_SSL_HTTP_REQUEST", "tls: first record does not look like a TLS handshake"],
  ["ERR_SSL_NO_SHARED_CIPHER", "tls: no cipher suite supported by both client and server"],
  ["ERR_SSL_BAD_RECORD_TYPE", "tls: bad record type"],
  ["CERT_HAS_EXPIRED", "tls: failed to verify certificate: x509: certificate has expired or is not yet valid"],
  ["ECONNRESET", "read ECONNRESET"],
];

for (const [code, text] of cases)
  test(`${code} is reported as "${text}"`, () => {
    assert.equal(tlsFailure({ code, message: `read ${code}` }), text);
  });

test("a TLS alert that surfaces as an EPROTO write error is reported as a remote error, in Go's wording", () => {
  const message =
    "write EPROTO 80AC:error:0A00042E:SSL routines:ssl3_read_bytes:tlsv1 alert protocol version:../ssl.c:1:";
  assert.equal(tlsFailure({ code: "EPROTO", message }), "remote error: tls: protocol version not supported");
});

test("a verification error without a Go equivalent is reported in OpenSSL's wording", () => {
  const text = "tls: failed to verify certificate: x509: CA signature digest algorithm too weak";
  assert.equal(verificationFailure({ code: "UNSPECIFIED", message: "CA signature digest algorithm too weak" }), text);
});
