/**
 * An immutable snapshot of the TLS keys and certificates, and the checks of remote certificates against it.
 * `tls-material.ts` reads the files.
 */
import type { X509Certificate } from "node:crypto";
import { createSecureContext, type SecureContext, type SecureContextOptions, type TLSSocket } from "node:tls";
import { maySign, type Verdict, verifyRemote } from "@etcd-ts/wire/node";
import { RevokedSerials, serialOf } from "../../lib/revoked-serials.ts";
import type { Clock, Timer } from "../../ports/index.ts";
import { type AllowedNames, bearsAllowedName, namesNoHost, urisIn } from "./tls-identity.ts";

/** The complete state of a `TlsContext`, in a form that can be sent to another thread. */
export interface TlsSnapshot extends AllowedNames {
  readonly options: SecureContextOptions;
  readonly requiresClientCertificate: boolean;
  readonly authorities: readonly X509Certificate[];
  /** Whether more revocations may follow. */
  readonly hasCrlFile: boolean;
  /** The revocations by CAs of `etcdutl init`, as `RevokedSerials.toList` returns them. */
  readonly revoked: readonly string[];
  /** The serial numbers that other CAs have revoked. Each revokes only itself. */
  readonly revokedByOthers: ReadonlySet<string>;
  /** Whether a SPIFFE ID logs in. */
  readonly usesSpiffe?: boolean | undefined;
}

/** The time between two looks at the CRL while connections are open. */
export const crlPollMs = 1_000;
/** The serial numbers of the chain that each connection has presented. Node yields that chain only once. */
const serialsOf = new WeakMap<TLSSocket, readonly string[]>();

/**
 * An OpenSSL context together with the rules for remote certificates. It is immutable, and is replaced when a TLS file
 * changes.
 */
export class TlsContext {
  readonly snapshot: TlsSnapshot;
  readonly secureContext: SecureContext;
  readonly clock: Clock;
  readonly #revoked: RevokedSerials;

  /** Throws if OpenSSL refuses the key or a certificate. */
  constructor(snapshot: TlsSnapshot, clock: Clock) {
    this.snapshot = snapshot;
    this.clock = clock;
    this.#revoked = new RevokedSerials(snapshot.revoked);
    // A `Buffer` that was posted to another thread arrives as a plain `Uint8Array`, so convert it back.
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

  #judge(socket: TLSSocket, verdict: Verdict): string | undefined {
    const { authorities, revoked, hasCrlFile, allowedUris = [], usesSpiffe = false } = this.snapshot;
    const trust = { authorities: () => authorities, wallMs: this.clock.wallMs() };
    // A certificate that names no host cannot match the one that was dialed. Its URI, which is checked below,
    // identifies it instead.
    const { error, purpose } = verdict;
    const isKnownByUri = allowedUris.length > 0 && namesNoHost(socket.getPeerCertificate());
    const wanted = isKnownByUri ? { error, purpose } : verdict;

    const remote = verifyRemote(socket, { ...wanted, ...trust, needsChain: hasCrlFile || revoked.length > 0 });
    if (!("names" in remote)) return remote.message;

    if (!bearsAllowedName(remote.names, this.snapshot)) return "client certificate authentication failed";

    // The X.509-SVID standard requires this check, because the SPIFFE ID of a CA names no workload.
    const hasSpiffeId = (usesSpiffe || allowedUris.length > 0) && urisIn(remote.names).some(isSpiffeUri);
    if (hasSpiffeId && maySign(remote.names)) return "tls: a certificate with a SPIFFE ID must not be a CA";

    // Issuers in the chain may be revoked too.
    serialsOf.set(
      socket,
      remote.chain.map(({ serialNumber }) => serialOf(serialNumber)),
    );
    return this.revocationOf(socket);
  }

  /** Returns etcd's error text if the certificate that `refuse` has seen on a socket is revoked. */
  revocationOf(socket: TLSSocket): string | undefined {
    const isRevoked = (serial: string) => this.snapshot.revokedByOthers.has(serial) || this.#revoked.covers(serial);
    const serial = serialsOf.get(socket)?.find(isRevoked);
    return serial && `transport: certificate serial ${serial} revoked`;
  }
}

/** Closes the open connections whose certificate a new CRL revokes. */
export class RevocationSweep {
  readonly #material: { current(): TlsContext };
  /** The connections, and the context that has last accepted each. */
  readonly #open = new Map<TLSSocket, TlsContext>();
  #timer: Timer | undefined;

  constructor(material: { current(): TlsContext }) {
    this.#material = material;
  }

  /** Watches a connection that `context` has accepted, until it closes. */
  add(socket: TLSSocket, context: TlsContext): void {
    if (!context.snapshot.hasCrlFile || socket.destroyed) return;

    this.#open.set(socket, context);
    this.#timer ??= context.clock.setTimer(crlPollMs, () => this.#sweep());
    socket.once("close", () => {
      this.#open.delete(socket);
      if (this.#open.size > 0) return;
      this.#timer?.cancel();
      this.#timer = undefined;
    });
  }

  #sweep(): void {
    const context = this.#material.current();
    this.#timer = context.clock.setTimer(crlPollMs, () => this.#sweep());

    for (const [socket, earlier] of this.#open) {
      if (earlier === context) continue;
      this.#open.set(socket, context);
      const revocation = context.revocationOf(socket);
      if (revocation !== undefined) socket.destroy(new Error(revocation));
    }
  }
}

function isSpiffeUri(uri: string): boolean {
  return /^spiffe:/i.test(uri);
}
