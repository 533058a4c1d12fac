/**
 * Locates the system CA bundle, which Go uses when no CA file is configured. Node would use its built-in list, which
 * lacks the CAs that an operator has added to the system.
 */
import { existsSync, readFileSync } from "node:fs";
import { nodeTls } from "../load-tls.ts";

/** Well-known paths of the system CA bundle, in Go's search order. */
const bundles = [
  "/etc/ssl/certs/ca-certificates.crt",
  "/etc/pki/tls/certs/ca-bundle.crt",
  "/etc/ssl/ca-bundle.pem",
  "/etc/pki/tls/cacert.pem",
  "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
  "/etc/ssl/cert.pem",
];

/** Returns `SSL_CERT_FILE` if set, otherwise the first system CA bundle that exists, or undefined. */
export function systemAuthoritiesFile(): string | undefined {
  return process.env["SSL_CERT_FILE"] || bundles.find((file) => existsSync(file));
}

/**
 * Returns the system's CAs, Node's own and those of `NODE_EXTRA_CA_CERTS`, in PEM. Like Go and Node, skips unreadable
 * files.
 */
export function systemAndNodeAuthorities(): string[] {
  const fromFiles = [systemAuthoritiesFile(), process.env["NODE_EXTRA_CA_CERTS"]].flatMap((file) => {
    try {
      return file ? [readFileSync(file, "utf8")] : [];
    } catch {
      return [];
    }
  });
  return [...fromFiles, ...nodeTls().rootCertificates];
}
