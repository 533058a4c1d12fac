/**
 * Turns accepted sockets into TLS connections: handshake with a deadline, certificates as fresh as their files, and the
 * checks of a client's certificate that TLS itself does not make (revocation, host names, common names, the address it is
 * shown from). Whoever fails is gone before anything else sees the connection.
 *
 * Node's own TLS server is not used: it trusts none but self-signed authorities, whatever it is told.
 */
import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import type { CertificateNames } from "../../peer/index.ts";
import type { Clock, Logger, Timer } from "../../ports/index.ts";
import { RejectionLog } from "./rejection-log.ts";
import { tlsFailure } from "./tls-failure.ts";
import { alternativeNamesOf, commonNameIn, verifiedCertificate } from "./tls-identity.ts";
import type { TlsMaterial } from "./tls-material.ts";

/** The keys of a listener, and where its secure connections go. */
export interface TlsAcceptorOptions {
  readonly material: TlsMaterial;
  readonly clock: Clock;
  readonly log: Logger;
  /** Names the listener in logs: `client` or `peer`. */
  readonly side: "client" | "peer";
  /** Gets every connection that passed, and the one it wraps; `alpnProtocol` tells what was agreed on. */
  readonly onConnection: (socket: TLSSocket, raw: Socket) => void;
  /** Why a certificate with these names is not to be shown from an address; absent: it may be shown from anywhere. */
  readonly checkAddress?: ((names: CertificateNames, remoteAddress: string) => Promise<string | undefined>) | undefined;
  readonly alpnProtocols?: readonly string[];
  readonly handshakeTimeoutMs?: number;
}

const shakeTimeoutMs = 10_000;

/** A connection whose handshake is under way. A socket forgets where it came from when it closes. */
interface Arrival {
  readonly socket: TLSSocket;
  readonly raw: Socket;
  readonly address: string;
  readonly port: number;
}

/** Where Node keeps OpenSSL's verdict on the client's certificate; only its own servers pass it on. */
interface Verified {
  readonly _handle: { verifyError(): NodeJS.ErrnoException | null | undefined };
}

export class TlsAcceptor {
  readonly #options: TlsAcceptorOptions;
  /** Of the handshakes under way. */
  readonly #deadlines = new Map<Socket, Timer>();
  readonly #rejections: RejectionLog;

  constructor(options: TlsAcceptorOptions) {
    this.#options = options;
    this.#rejections = new RejectionLog(options);
  }

  /** Takes over a fresh connection. */
  accept(raw: Socket): void {
    const { material, clock, alpnProtocols, handshakeTimeoutMs } = this.#options;
    material.refresh();
    const socket = new TLSSocket(raw, {
      isServer: true,
      secureContext: material.context,
      requestCert: material.requiresClientCertificate,
      // Refuses none but those who show nothing, and tells them so; what is shown is judged after the handshake.
      rejectUnauthorized: material.requiresClientCertificate,
      // In our order of preference, which is that of Go's servers.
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
      // From now on Node tells what breaks the encryption this way alone, and leaves the connection as it is.
      socket.on("_tlsError", (error: Error) => socket.destroy(error));
      void this.#admit(arrival);
    });
  }

  /** Count of handshakes that are under way. */
  get pendingCount(): number {
    return this.#deadlines.size;
  }

  #settle(raw: Socket): void {
    this.#deadlines.get(raw)?.cancel();
    this.#deadlines.delete(raw);
  }

  /** The deadline of the handshake covers the look-ups of names too. */
  async #admit(arrival: Arrival): Promise<void> {
    const { socket, raw, address } = arrival;
    const { material, checkAddress } = this.#options;
    let refusal: string | undefined;
    if (material.requiresClientCertificate) {
      const error = (socket as unknown as Verified)._handle.verifyError();
      refusal = material.refuse(socket, { error, purpose: "client" });
    }
    const certificate = checkAddress && address !== "" ? verifiedCertificate(socket) : undefined;
    if (refusal === undefined && certificate !== undefined)
      refusal = await checkAddress?.(alternativeNamesOf(certificate), address);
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
    // The names by which an operator knows whose certificate was refused.
    const certificate = socket.getPeerCertificate();
    const isShown = certificate && Object.keys(certificate).length > 0;
    const names = isShown ? alternativeNamesOf(certificate) : undefined;
    const fields = {
      "remote-addr": address === "" ? "" : `${host}:${port}`,
      "server-name": (socket as { servername?: string | false }).servername || "",
      ...(isShown && { "common-name": commonNameIn(certificate) }),
      ...(names && { "ip-addresses": names.addresses, "dns-names": names.hosts }),
      error: reason,
    };
    // A client that just leaves is no news.
    if (error.code === "ECONNRESET") log.debug(message, fields);
    else this.#rejections.warn(message, { source: address, reason }, fields);
    socket.destroy();
  }
}
