/** Picks the CAs that may vouch for clients if no CA file is configured. Anybody can get a public CA's certificate. */
import { X509Certificate } from "node:crypto";
import { existsSync, readdirSync } from "node:fs";
import { rootCertificates } from "node:tls";
import { readCertificates } from "@etcd-ts/wire/node";

/** Where administrators add CAs on Debian and Alpine, on Red Hat, on SUSE and on Arch. */
const localFolders = [
  "/usr/local/share/ca-certificates",
  "/etc/pki/ca-trust/source/anchors",
  "/etc/pki/trust/anchors",
  "/etc/ca-certificates/trust-source/anchors",
];

/**
 * Returns those of the system's CAs that are known to be private: one that has issued the member's own certificate, one
 * that an administrator has added, or all of a file in `SSL_CERT_FILE` that has no public CA. Throws if there is none.
 */
export function privateCas(system: readonly X509Certificate[], own: readonly X509Certificate[]): X509Certificate[] {
  const publicSubjects = new Set(rootCertificates.map((pem) => new X509Certificate(pem).subject));
  const unlisted = system.filter(({ subject }) => !publicSubjects.has(subject));
  if (process.env["SSL_CERT_FILE"] && unlisted.length === system.length) return unlisted;

  // Node's list does not have every public CA that a system trusts.
  const added = new Set(addedCas().map(({ fingerprint256 }) => fingerprint256));
  const hasIssued = (ca: X509Certificate) => own.some((one) => one.checkIssued(ca) && one.verify(ca.publicKey));
  const found = unlisted.filter((ca) => added.has(ca.fingerprint256) || hasIssued(ca));
  if (found.length > 0) return found;

  throw new Error(
    "client certificates are required, but the system trusts no private CA that could issue them: " +
      "set --trusted-ca-file, or for peers --peer-trusted-ca-file",
  );
}

function addedCas(): X509Certificate[] {
  return localFolders.filter(existsSync).flatMap((folder) =>
    readdirSync(folder, { recursive: true, encoding: "utf8" }).flatMap((name) => {
      try {
        return readCertificates(`${folder}/${name}`, { isLenient: true });
      } catch {
        // A folder, or a file without certificates.
        return [];
      }
    }),
  );
}
