/** One version of the TLS keys and certificates, and the checks of remote certificates against it. `tls-material.ts` reads the files. */
import type { X509Certificate } from "node:crypto";
import {
  checkServerIdentity,
  createSecureContext,
  type SecureContext,
  type SecureContextOptions,
  type TLSSocket,
} from "node:tls";
import type { Clock } from "../../ports/index.ts";
import { type CertificatePurpose, isDirectlyIssued } from "./go-compatible-verification.ts";
import { serialOf } from "./revocation-list.ts";
import { type TlsError, verificationFailure } from "./tls-failure.ts";
import { type AllowedNames, bearsAllowedName } from "./tls-identity.ts";

/** All that a `TlsContext` consists of, in a form that can be sent to another thread. */
export interface TlsSnapshot extends AllowedNames {
  readonly options: SecureContextOptions;
  readonly requiresClientCertificate: boolean;
  readonly authorities: readonly X509Certificate[];
  /** Serial numbers from the CRL. */
  readonly revoked: ReadonlySet<string>;
}

/** OpenSSL's verification result for the remote certificate, and what to verify it for. */
export interface Verdict {
  /** OpenSSL's verification error, with Node's code; null or undefined on success. */
  readonly error: TlsError | null | undefined;
  readonly purpose: CertificatePurpose;
  /** The host name or IP address that was dialed, which the certificate must match. */
  readonly host?: string;
}

/** Immutable: it is replaced when a file changes. */
export class TlsContext {
  readonly snapshot: TlsSnapshot;
  readonly secureContext: SecureContext;
  readonly #clock: Clock;

  /** Throws if OpenSSL refuses the key or a certificate. */
  constructor(snapshot: TlsSnapshot, clock: Clock) {
    this.snapshot = snapshot;
    this.#clock = clock;
    // Between threads a `Buffer` becomes a plain array.
    const ticketKeys = snapshot.options.ticketKeys && Buffer.from(snapshot.options.ticketKeys);
    this.secureContext = createSecureContext({ ...snapshot.options, ticketKeys });
  }

  /**
   * Verifies the remote certificate. Returns etcd's error text if it is rejected; otherwise marks the socket as
   * authorized and returns undefined.
   */
  refuse(socket: TLSSocket, verdict: Verdict): string | undefined {
    try {
      const refusal = this.#judge(socket, verdict);
      socket.authorized = refusal === undefined;
      return refusal;
    } catch (error) {
      // Node throws on names and keys that it cannot parse, and the certificate is untrusted input.
      return `tls: failed to verify certificate: ${(error as Error).message}`;
    }
  }

  #judge(socket: TLSSocket, { error, purpose, host }: Verdict): string | undefined {
    const names = socket.getPeerCertificate();
    if (!names || Object.keys(names).length === 0) return "tls: no certificate was presented";
    const { revoked } = this.snapshot;
    // Call this last and only if needed: before Node 24 it works once on a client socket, and later certificate getters
    // return nothing.
    const certificate = error || revoked.size > 0 ? socket.getPeerX509Certificate() : undefined;
    const refused = { certificate, code: error?.code, purpose, wallMs: this.#clock.wallMs() };
    if (error && !isDirectlyIssued(this.snapshot.authorities, refused)) return verificationFailure(error);
    const foreign = host === undefined ? undefined : checkServerIdentity(host, names);
    if (foreign !== undefined) return foreign.message;
    if (!bearsAllowedName(names, this.snapshot)) return "client certificate authentication failed";
    // Issuers in the chain may be revoked too.
    for (let one = certificate; one !== undefined; one = one.issuerCertificate) {
      const serial = serialOf(one.serialNumber);
      if (revoked.has(serial)) return `transport: certificate serial ${serial} revoked`;
    }
    return undefined;
  }
}
