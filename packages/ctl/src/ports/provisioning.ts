/**
 * The platform interfaces of `etcdutl init` and `etcdutl cert`: X.509, the cluster's folder, and TLS probes. All keys
 * and certificates are PEM.
 */
import type { CertificateFacts } from "@etcd-ts/server";

/** The validity period of a certificate, in Unix milliseconds. */
export interface Period {
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
}

/** A certificate with its private key. */
export interface Credentials {
  readonly cert: string;
  readonly key: string;
}

/** The contents of a certificate authority's (CA's) self-signed certificate. */
export interface CaRequest extends Period {
  readonly key: string;
  readonly organization: string;
  readonly commonName: string;
}

/** The contents of a certificate that is not a CA. */
export interface CertificateRequest extends Period {
  readonly key: string;
  /** The serial number, in hexadecimal. It must be positive when it is read as an ASN.1 integer. */
  readonly serial: string;
  readonly organization: string;
  /** The subject's common name (CN) if `hasCommonName` is true, and otherwise its organizational unit (OU). */
  readonly name: string;
  readonly hasCommonName: boolean;
  /** The subject alternative names (SANs): DNS names and IP addresses. */
  readonly hosts: readonly string[];
  readonly usages: readonly ("server" | "client")[];
}

/** One entry of a certificate revocation list (CRL). */
export interface Revocation {
  readonly serial: string;
  readonly revokedMs: number;
}

/** Creates keys, certificates and revocation lists. */
export interface Pki {
  createKey(): string;
  /** Returns cryptographically random bytes in hexadecimal. */
  randomHex(byteCount: number): string;
  /** Returns 12 hexadecimal digits of the SHA-256 of a member's or user's folder name. Serial numbers contain them. */
  holderIdOf(folder: string): string;
  createCa(request: CaRequest): Promise<string>;
  issue(request: CertificateRequest, ca: Credentials): Promise<string>;
  createCrl(
    list: { readonly revoked: readonly Revocation[]; readonly nowMs: number },
    ca: Credentials,
  ): Promise<string>;
  /** Returns when a certificate expires, in Unix milliseconds. */
  expiryOf(cert: string): number;
  /** Returns the facts about the certificates in a file's content; none if it is damaged. */
  describe(certs: string): CertificateFacts[];
  /** Returns the serial numbers in the revocation lists of a file's content; none if it is damaged. */
  revokedIn(lists: string): string[];
  /** Returns whether the certificate and the private key can be parsed, and match each other. */
  isPair(credentials: Credentials): boolean;
}

/** The folder that `etcdutl init` writes, locked against other commands until `close`. Paths are relative to it. */
export interface ClusterFolder {
  /** Returns the content of a file, or undefined if it does not exist. */
  read(path: string): string | undefined;
  exists(path: string): boolean;
  /**
   * Writes files that only their owner can read. Each file and each new folder appears atomically. If the process dies,
   * either nothing has changed or the next `openFolder` writes the rest.
   */
  commit(files: ReadonlyMap<string, string>): void;
  remove(path: string): void;
  close(): void;
}

/** One HTTPS GET with mutual TLS, on a connection of its own. */
export interface Probe extends Credentials {
  readonly url: string;
  readonly ca: string;
}

/**
 * The response to a probe, or why there was none. `isClosed` means that the server accepted the TCP connection and then
 * ended it. `rejection` is set if the probe rejected the server's certificate.
 */
export type ProbeResult =
  | {
      readonly ok: true;
      readonly status: number;
      readonly text: string;
      /** The DNS names and IP addresses in the server's certificate. */
      readonly hosts?: readonly string[];
    }
  | {
      readonly ok: false;
      readonly error: string;
      readonly isClosed: boolean;
      readonly rejection?: "unknown CA" | "invalid" | undefined;
    };

/** The cryptography, file and network access that `etcdutl init` and `etcdutl cert` need. */
export interface Provisioning {
  readonly pki: Pki;
  /**
   * Opens a cluster's folder. If it does not exist, the first `commit` creates it. With `isReadOnly`, it need not be
   * writable.
   */
  openFolder(dir: string, options?: { readonly isReadOnly?: boolean | undefined }): Promise<ClusterFolder>;
  probe(probe: Probe): Promise<ProbeResult>;
  /** Throws unless the URL can name a backup archive or a witness. */
  checkStoreUrl(url: string): void;
}
