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
  /** The allowed URI SANs. If the list is not empty, a certificate must have exactly one URI SAN, which must be in the list. */
  readonly allowedUris?: readonly string[] | undefined;
  /** Whether to generate a self-signed certificate if none is configured. */
  readonly autoTls: boolean;
  readonly selfSignedValidityYears: number;
  /** Cipher suites by their OpenSSL names; empty for the defaults. */
  readonly cipherSuites: readonly string[];
  readonly minVersion: TlsVersion;
  readonly maxVersion: TlsVersion;
  /** Directory for generated self-signed certificates. */
  readonly fixturesDir: string;
}
