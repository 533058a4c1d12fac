/**
 * The certificate authorities that the machine trusts: what Go verifies by when no file is named. Node would take a list of
 * its own, which knows nothing of the authorities that an operator has added to the machine.
 */
import { existsSync } from "node:fs";

/** Where Linux distributions and others keep them in one file, in Go's order. */
const bundles = [
  "/etc/ssl/certs/ca-certificates.crt",
  "/etc/pki/tls/certs/ca-bundle.crt",
  "/etc/ssl/ca-bundle.pem",
  "/etc/pki/tls/cacert.pem",
  "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
  "/etc/ssl/cert.pem",
];

/** The file with the machine's authorities, `SSL_CERT_FILE` before all others; undefined where there is none. */
export function systemAuthoritiesFile(): string | undefined {
  return process.env["SSL_CERT_FILE"] || bundles.find((file) => existsSync(file));
}
