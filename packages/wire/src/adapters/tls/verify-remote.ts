/**
 * Verifies the certificate of the other end of a TLS connection, for members, proxies, tools and the client library
 * alike.
 */
import type { X509Certificate } from "node:crypto";
import { isIPv6, SocketAddress } from "node:net";
import type { ConnectionOptions, PeerCertificate, TLSSocket } from "node:tls";
import { nodeTls } from "../load-tls.ts";
import { withReason } from "../net/index.ts";
import { certificateOf } from "../node-byte-stream.ts";
import { type CertificatePurpose, hasTrustedPath } from "./go-compatible-verification.ts";
import { type TlsError, tlsFailure, verificationFailure } from "./tls-failure.ts";

/**
 * OpenSSL's verification result for the remote certificate, and the purpose for which the certificate must be valid.
 */
export interface Verdict {
  /** OpenSSL's verification error, with Node's code; null or undefined on success. */
  readonly error: TlsError | null | undefined;
  readonly purpose: CertificatePurpose;
  /** The host name or IP address that was dialed, which the certificate must match. */
  readonly host?: string;
}

interface Verification extends Verdict {
  /** Returns the trusted CAs. Called only if OpenSSL has rejected the certificate. */
  readonly authorities: () => readonly X509Certificate[];
  readonly wallMs: number;
  /** Whether the result must include the certificate chain. If not, `Verified.chain` may be empty. */
  readonly needsChain?: boolean;
}

interface Verified {
  readonly names: PeerCertificate;
  /** The certificates that were presented, leaf first. */
  readonly chain: readonly X509Certificate[];
}

/**
 * Returns the remote certificate if it is trusted, and otherwise an error with Node's error code. Throws if Node cannot
 * parse the certificate. Do not test the result with `instanceof Error`, which is false for Node's own errors in a `vm`
 * context such as Jest's.
 */
export function verifyRemote(socket: TLSSocket, verification: Verification): Verified | Error {
  const { error, purpose, host, authorities, wallMs, needsChain = false } = verification;
  const names = socket.getPeerCertificate();
  if (!names || Object.keys(names).length === 0) return new Error("tls: no certificate was presented");

  const chain = error || needsChain ? takeChain(socket) : [];
  if (error && !hasTrustedPath(authorities(), { chain, code: error.code, purpose, wallMs }))
    return Object.assign(new Error(verificationFailure(error)), { code: error.code });

  // Like etcd before 3.5, Node also accepts the common name of a certificate without DNS names.
  const mismatch =
    host === undefined || hasAlternativeName(names, host) ? undefined : nodeTls().checkServerIdentity(host, names);
  return mismatch ?? { names, chain };
}

/**
 * Returns the peer's certificate chain. Before Node 24, this works only once on a client socket: later calls of its
 * certificate getters return nothing.
 */
function takeChain(socket: TLSSocket): X509Certificate[] {
  const chain: X509Certificate[] = [];
  for (let one = socket.getPeerX509Certificate(); one !== undefined; one = one.issuerCertificate) chain.push(one);
  return chain;
}

/** Returns true if a subject alternative name (SAN) of the certificate matches a host name or IP address. */
export function hasAlternativeName(certificate: PeerCertificate, host: string): boolean {
  // Compare IPv6 addresses here, because `checkServerIdentity` matches none in some releases of Node 22, 24 and 26.
  if (isIPv6(host)) {
    const { ipAddresses } = certificateOf(undefined, certificate.subjectaltname);
    return ipAddresses.some((address) => isIPv6(address) && canonicalIpv6(address) === canonicalIpv6(host));
  }

  const withoutSubject = { ...certificate, subject: {} } as PeerCertificate;
  if (nodeTls().checkServerIdentity(host, withoutSubject) === undefined) return true;

  // Go, unlike Node, allows a wildcard before a single label, such as `*.etcd` for the pods of a Kubernetes service.
  const [, domain] = /^[^.]+\.([^.]+)\.?$/.exec(host.toLowerCase()) ?? [];
  if (domain === undefined) return false;

  const { dnsNames } = certificateOf(undefined, certificate.subjectaltname);
  return dnsNames.some((name) => name.toLowerCase() === `*.${domain}`);
}

/** Returns the shortest spelling of an IPv6 address, without its zone. */
function canonicalIpv6(address: string): string {
  return new SocketAddress({ address: address.replace(/%.*/, ""), family: "ipv6" }).address;
}

/**
 * Connects over TLS, and calls `refuse` in place of Node's own checks. If `refuse` returns or throws an error, the
 * socket is destroyed with that error, and no application data is sent. `secureConnect` is emitted either way.
 */
export function connectVerified(
  options: ConnectionOptions,
  refuse: (socket: TLSSocket, verdict: Verdict) => Error | undefined,
): TLSSocket {
  const socket = nodeTls().connect({ ...options, rejectUnauthorized: false, checkServerIdentity: () => undefined });
  socket.on("error", (error) => {
    error.message = tlsFailure(withReason(error));
  });

  socket.once("secureConnect", () => {
    // Despite its declared type, `authorizationError` is the error code as a string.
    const code = String(socket.authorizationError);
    const error = socket.authorized ? undefined : { code, message: code };
    const host = options.servername || options.host || "localhost";

    try {
      const refusal = refuse(socket, { error, purpose: "server", host });
      if (refusal !== undefined) socket.destroy(refusal);
    } catch (thrown) {
      socket.destroy(thrown as Error);
    }
  });
  return socket;
}
