/** The TLS settings for client or peer connections, as parsed from the flags. */

/** TLS versions by OpenSSL's names. */
export type TlsVersion = "TLSv1.2" | "TLSv1.3";

/** TLS settings for clients or for peers. Without `certFile` or `autoTls`, nothing is served over TLS. */
export interface TlsConfig {
  readonly certFile: string;
  readonly keyFile: string;
  /** Client certificate for outgoing connections; if empty, `certFile` is used. */
  readonly clientCertFile: string;
  readonly clientKeyFile: string;
  readonly trustedCaFile: string;
  readonly crlFile: string;
  readonly clientCertAuth: boolean;
  readonly allowedHostnames: readonly string[];
  readonly allowedCommonNames: readonly string[];
  /**
   * The allowed URI SANs. If the list is not empty, a certificate must have exactly one URI SAN, which must be in the
   * list.
   */
  readonly allowedUris?: readonly string[] | undefined;
  /** Whether a SPIFFE ID among the URI SANs logs in. */
  readonly usesSpiffe?: boolean | undefined;
  /** Whether to generate a self-signed certificate if none is configured. */
  readonly autoTls: boolean;
  readonly selfSignedValidityYears: number;
  /** Cipher suites by their OpenSSL names; empty for the defaults. */
  readonly cipherSuites: readonly string[];
  readonly minVersion: TlsVersion;
  readonly maxVersion: TlsVersion;
  /** Directory for generated self-signed certificates, and for the revocations that a member remembers. */
  readonly fixturesDir: string;
}

/** The facts by which a certificate is compared with another. */
export interface CertificateFacts {
  readonly subject: string;
  /** The serial number, in lower-case hexadecimal without leading zeros. */
  readonly serial: string;
  /** A digest of the public key. */
  readonly keyId: string;
  readonly expiresMs: number;
}

/** The TLS material that a port uses for new connections, which can differ from its files. It has no secrets. */
export interface PortTls {
  readonly certificate: CertificateFacts;
  /**
   * The CAs of the trusted CA file. Empty without that file, in which case the port does not verify or uses the
   * system's CAs.
   */
  readonly cas: readonly CertificateFacts[];
  /** Whether a list of allowed names rejects some certificates that the CAs have signed. */
  readonly hasAllowlist: boolean;
  /** The absolute path of the revocation list; empty if there is none. */
  readonly crlFile: string;
  /** The revocations in force, as `RevokedSerials.toList` returns them. */
  readonly revoked: readonly string[];
  /** How many of those the member only remembers, because `crlFile` no longer has them. */
  readonly missingFromCrl: number;
  /** Why a file cannot be loaded, for each kind of file. The port then keeps what it loaded before. */
  readonly errors: Readonly<Partial<Record<TlsFileKind, string>>>;
}

/** A kind of file that a port reloads. `memory` is the file in which a member stores the revocations it has loaded. */
export type TlsFileKind = "certificate" | "ca" | "crl" | "memory";

/** The JSON body at `tlsReportPath`. A port is absent if it has no TLS or is not open yet. */
export interface TlsReport {
  /** The name of the cluster, from `--initial-cluster-token`. */
  readonly clusterName?: string | undefined;
  readonly client?: PortTls | undefined;
  readonly peer?: PortTls | undefined;
}

/** The route of the peer port at which a member serves its `TlsReport`, for `etcdutl cert check`. */
export const tlsReportPath = "/raft/tls";
