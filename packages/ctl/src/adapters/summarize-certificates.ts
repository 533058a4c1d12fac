/** Reads the names and expiry times of the certificates in a file. */
import { statSync } from "node:fs";
import { readCertificates, systemPath } from "@etcd-ts/wire/node";
import type { CertificateSummary } from "../ports/index.ts";

/** Returns one summary for each certificate; none for an unusable file, or a pipe, which can be read only once. */
export function summarizeCertificates(file: string): CertificateSummary[] {
  try {
    return (statSync(systemPath(file)).isFile() ? readCertificates(file) : []).map((certificate) => {
      const commonNames = certificate.toLegacyObject().subject?.CN ?? [];
      const spiffeIds = certificate.subjectAltName?.match(/spiffe:[^,]+/g) ?? [];
      return { names: [commonNames, spiffeIds].flat(), expiresMs: Date.parse(certificate.validTo) };
    });
  } catch {
    return [];
  }
}
