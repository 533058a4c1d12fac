/** The identity of a TLS client, by its verified certificate. */
import { checkServerIdentity, type PeerCertificate, type TLSSocket } from "node:tls";
import type { CertificateNames } from "../../peer/index.ts";

/** The certificate's common name; empty without a verified certificate. */
export function commonNameOf(socket: TLSSocket): string {
  const certificate = verifiedCertificate(socket);
  return certificate === undefined ? "" : commonNameIn(certificate);
}

/** Returns a certificate's common name, or an empty text. Of several the last counts, as in Go; Node lists them in subject order. */
export function commonNameIn(certificate: PeerCertificate): string {
  const names: unknown = certificate.subject?.CN;
  const name: unknown = Array.isArray(names) ? names.at(-1) : names;
  return typeof name === "string" ? name : "";
}

/** The names of which a certificate must carry one, of each kind that is not empty. */
export interface AllowedNames {
  readonly allowedHostnames: readonly string[];
  readonly allowedCommonNames: readonly string[];
}

/** Whether a verified certificate carries the names that are asked for. */
export function bearsAllowedName(
  certificate: PeerCertificate,
  { allowedHostnames, allowedCommonNames }: AllowedNames,
): boolean {
  // Without alternative names Node would fall back to the common name; Go does not.
  const carries = (name: string) =>
    certificate.subjectaltname !== undefined && checkServerIdentity(name, certificate) === undefined;
  return (
    (allowedHostnames.length === 0 || allowedHostnames.some(carries)) &&
    (allowedCommonNames.length === 0 || allowedCommonNames.includes(commonNameIn(certificate)))
  );
}

/** The certificate's alternative names. Node tells them in one line: `DNS:a, IP Address:10.0.0.1, URI:"with, a comma"`. */
export function alternativeNamesOf({ subjectaltname = "" }: PeerCertificate): CertificateNames {
  const names = subjectaltname.match(/[^:,]+:("(?:[^"\\]|\\.)*"|[^,]*)/g) ?? [];
  const ofKind = (kind: string) =>
    names.filter((name) => name.trimStart().startsWith(kind)).map((name) => name.trimStart().slice(kind.length));
  return { addresses: ofKind("IP Address:"), hosts: ofKind("DNS:") };
}

/** The client's own certificate, when the handshake has verified one. */
export function verifiedCertificate(socket: TLSSocket): PeerCertificate | undefined {
  if (!socket.authorized) return undefined;
  const certificate = socket.getPeerCertificate();
  return certificate && Object.keys(certificate).length > 0 ? certificate : undefined;
}
