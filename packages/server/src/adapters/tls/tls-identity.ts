/** Extracts and checks the identity of a TLS client from its verified certificate. */
import type { PeerCertificate, TLSSocket } from "node:tls";
import type { TlsPeer } from "@etcd-ts/wire";
import { certificateOf, hasAlternativeName } from "@etcd-ts/wire/node";
import type { CertificateNames } from "../../peer/index.ts";
import type { HttpTls } from "../../ports/index.ts";

/** Returns a certificate's common name, or an empty string. Of several, the last in subject order is used, as in Go. */
export function commonNameIn(certificate: PeerCertificate): string {
  const names: unknown = certificate.subject?.CN;
  const name: unknown = Array.isArray(names) ? names.at(-1) : names;
  return typeof name === "string" ? name : "";
}

/** Returns a certificate's subject alternative names (SANs) of type URI. */
export function urisIn({ subjectaltname }: PeerCertificate): readonly string[] {
  return certificateOf(undefined, subjectaltname).uris;
}

/**
 * Returns the identity of an HTTP client from the result of its TLS handshake. The identity is empty unless the
 * certificate was verified.
 */
export function httpTlsOf({ isVerified, certificate }: TlsPeer): HttpTls {
  if (!isVerified || certificate === undefined) return { clientCommonName: "" };
  return { clientCommonName: certificate.commonName, clientUris: certificate.uris };
}

/**
 * Returns the identity in the client certificate of a socket that this thread owns, in the same form as `httpTlsOf`.
 */
export function httpTlsOfSocket(socket: TLSSocket): HttpTls {
  const certificate = verifiedCertificate(socket);
  if (certificate === undefined) return { clientCommonName: "" };
  return { clientCommonName: commonNameIn(certificate), clientUris: urisIn(certificate) };
}

/** Allowlists for a certificate, which must match one entry of each non-empty list. */
export interface AllowedNames {
  readonly allowedHostnames: readonly string[];
  readonly allowedCommonNames: readonly string[];
  readonly allowedUris?: readonly string[] | undefined;
}

/** Returns true if a verified certificate satisfies all allowlists. */
export function bearsAllowedName(
  certificate: PeerCertificate,
  { allowedHostnames, allowedCommonNames, allowedUris = [] }: AllowedNames,
): boolean {
  const carries = (name: string) => hasAlternativeName(certificate, name);
  return (
    (allowedHostnames.length === 0 || allowedHostnames.some(carries)) &&
    (allowedCommonNames.length === 0 || allowedCommonNames.includes(commonNameIn(certificate))) &&
    (allowedUris.length === 0 || hasAllowedUri(certificate, allowedUris))
  );
}

/**
 * Returns whether a certificate has exactly one URI SAN, and that URI is in `allowedUris`. SPIFFE requires rejecting a
 * certificate with several.
 */
function hasAllowedUri(certificate: PeerCertificate, allowedUris: readonly string[]): boolean {
  const uris = urisIn(certificate);
  return uris.length === 1 && uris.every((uri) => allowedUris.includes(uri));
}

/** Returns whether a certificate names no host and no address, as is usual for a workload's certificate. */
export function namesNoHost(certificate: PeerCertificate): boolean {
  const { addresses, hosts } = alternativeNamesOf(certificate);
  return addresses.length === 0 && hosts.length === 0;
}

/**
 * Parses the DNS and IP subject alternative names (SANs). Node returns all SANs as one string, and quotes a value that
 * has a comma: `DNS:a, IP Address:10.0.0.1, URI:"with, a comma"`.
 */
export function alternativeNamesOf({ subjectaltname = "" }: PeerCertificate): CertificateNames {
  const names = subjectaltname.match(/[^:,]+:("(?:[^"\\]|\\.)*"|[^,]*)/g) ?? [];
  const ofKind = (kind: string) =>
    names.filter((name) => name.trimStart().startsWith(kind)).map((name) => name.trimStart().slice(kind.length));
  return { addresses: ofKind("IP Address:"), hosts: ofKind("DNS:") };
}

/** Returns the client's leaf certificate if it has been verified. */
export function verifiedCertificate(socket: TLSSocket): PeerCertificate | undefined {
  if (!socket.authorized) return undefined;
  const certificate = socket.getPeerCertificate();
  return certificate && Object.keys(certificate).length > 0 ? certificate : undefined;
}
