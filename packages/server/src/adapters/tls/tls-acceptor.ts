/**
 * Upgrades accepted sockets to TLS, with a handshake timeout and certificate reloading. Also performs the client
 * certificate checks that TLS does not: revocation, allowed host names and common names, and source address. A
 * connection that fails is closed before any handler sees it. Node's TLS server is not used because, regardless of
 * options, it accepts only self-signed CAs as trust anchors.
 */
import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import { tlsFailure } from "@etcd-ts/wire/node";
import type { CertificateNames } from "../../peer/index.ts";
import type { Clock, Logger, Timer } from "../../ports/index.ts";
import { verificationErrorOf } from "./client-verification.ts";
import { RejectionLog } from "./rejection-log.ts";
import { RevocationSweep, type TlsContext } from "./tls-context.ts";
import { alternativeNamesOf, commonNameIn, urisIn, verifiedCertificate } from "./tls-identity.ts";

/** TLS material, certificate checks and connection handler of a `TlsAcceptor`. */
export interface TlsAcceptorOptions {
  readonly material: { current(): TlsContext };
  readonly clock: Clock;
  readonly log: Logger;
  /** Names the listener in logs: `client` or `peer`. */
  readonly side: "client" | "peer";
  /** Receives each verified TLS socket and its underlying socket. `alpnProtocol` holds the negotiated protocol. */
  readonly onConnection: (socket: TLSSocket, raw: Socket) => void;
  /**
   * Checks the certificate's SANs against the source address. Resolves to the reason for a mismatch, or to undefined if
   * they match. If omitted, any address is allowed.
   */
  readonly checkAddress?: ((names: CertificateNames, remoteAddress: string) => Promise<string | undefined>) | undefined;
  readonly alpnProtocols?: readonly string[];
  readonly handshakeTimeoutMs?: number;
}

const shakeTimeoutMs = 10_000;

/** A connection in handshake. The remote address is saved because a closed socket no longer reports it. */
interface Arrival {
  readonly socket: TLSSocket;
  readonly raw: Socket;
  readonly address: string;
  readonly port: number;
}

export class TlsAcceptor {
  readonly #options: TlsAcceptorOptions;
  /** Timeout timers of the handshakes in progress. */
  readonly #deadlines = new Map<Socket, Timer>();
  readonly #rejections: RejectionLog;
  readonly #sweep: RevocationSweep;

  constructor(options: TlsAcceptorOptions) {
    this.#options = options;
    this.#rejections = new RejectionLog(options);
    this.#sweep = new RevocationSweep(options.material);
  }

  /** Starts the TLS handshake on a newly accepted connection. */
  accept(raw: Socket): void {
    const { material, clock, alpnProtocols, handshakeTimeoutMs } = this.#options;
    const { secureContext, snapshot } = material.current();
    const socket = new TLSSocket(raw, {
      isServer: true,
      secureContext,
      requestCert: snapshot.requiresClientCertificate,
      // This option rejects (with a TLS alert) only clients that present no certificate. Certificates are verified
      // after the handshake.
      rejectUnauthorized: snapshot.requiresClientCertificate,
      // The protocols are listed in order of preference, which is the same as in Go's servers.
      ALPNProtocols: [...(alpnProtocols ?? ["h2", "http/1.1"])],
    });
    const arrival = { socket, raw, address: raw.remoteAddress ?? "", port: raw.remotePort ?? 0 };
    const timer = clock.setTimer(handshakeTimeoutMs ?? shakeTimeoutMs, () => raw.destroy());
    this.#deadlines.set(raw, timer);
    raw.on("close", () => this.#settle(raw));
    raw.on("error", () => {});
    const onFailure = (error: Error) => this.#reject(arrival, error);
    socket.once("error", onFailure);
    socket.once("secure", () => {
      socket.removeListener("error", onFailure);
      socket.on("error", () => {});
      // After the handshake, Node reports TLS errors only through this event and leaves the connection open.
      socket.on("_tlsError", (error: Error) => socket.destroy(error));
      void this.#admit(arrival);
    });
  }

  /** Number of handshakes in progress. */
  get pendingCount(): number {
    return this.#deadlines.size;
  }

  #settle(raw: Socket): void {
    this.#deadlines.get(raw)?.cancel();
    this.#deadlines.delete(raw);
  }

  /**
   * Verifies the client, then passes the connection on or rejects it. A check that throws rejects the connection. The
   * handshake timeout also covers the DNS lookups.
   */
  async #admit(arrival: Arrival): Promise<void> {
    const { socket, raw, address } = arrival;
    const { material, checkAddress } = this.#options;
    let refusal: string | undefined;
    try {
      const context = material.current();
      if (context.snapshot.requiresClientCertificate)
        refusal = context.refuse(socket, { error: verificationErrorOf(socket), purpose: "client" });
      if (refusal === undefined) this.#sweep.add(socket, context);
      const certificate = checkAddress && address !== "" ? verifiedCertificate(socket) : undefined;
      if (refusal === undefined && certificate !== undefined)
        refusal = await checkAddress?.(alternativeNamesOf(certificate), address);
    } catch (error) {
      refusal = `tls: failed to verify certificate: ${(error as Error).message}`;
    }
    if (socket.destroyed) return;
    this.#settle(raw);
    if (refusal === undefined) this.#options.onConnection(socket, raw);
    else this.#reject(arrival, new Error(refusal));
  }

  #reject({ socket, address, port }: Arrival, error: NodeJS.ErrnoException): void {
    const { log, side } = this.#options;
    const message = `rejected connection on ${side} endpoint`;
    const host = address.includes(":") ? `[${address}]` : address;
    const reason = tlsFailure(error);
    // Log the certificate's names, so that an operator can identify the rejected client.
    const certificate = socket.getPeerCertificate();
    const isShown = certificate && Object.keys(certificate).length > 0;
    const names = isShown ? alternativeNamesOf(certificate) : undefined;
    const uris = isShown ? urisIn(certificate) : [];
    const fields = {
      "remote-addr": address === "" ? "" : `${host}:${port}`,
      "server-name": (socket as { servername?: string | false }).servername || "",
      ...(isShown && { "common-name": commonNameIn(certificate) }),
      ...(names && { "ip-addresses": names.addresses, "dns-names": names.hosts }),
      ...(uris.length > 0 && { uris }),
      error: reason,
    };
    // A client that merely disconnects does not warrant a warning.
    if (error.code === "ECONNRESET") log.debug(message, fields);
    else this.#rejections.warn(message, { source: address, reason }, fields);
    socket.destroy();
  }
}
