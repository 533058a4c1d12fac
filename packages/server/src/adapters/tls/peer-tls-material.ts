/**
 * TLS between members: what a listener serves with, and how a member connects to another. A member that made its own
 * certificate (`--peer-auto-tls`) encrypts without verifying, as in etcd: nobody could know the others' certificates.
 */
import { Agent, type AgentOptions } from "node:https";
import { type ConnectionOptions, connect, type TLSSocket } from "node:tls";
import type { TlsConfig } from "../../ports/index.ts";
import { tlsFailure } from "./tls-failure.ts";
import { openTlsMaterial, TlsMaterial, type TlsMaterialOptions } from "./tls-material.ts";

export class PeerTlsMaterial {
  /** Material for the listeners of peers. */
  readonly server: TlsMaterial;
  readonly #client: TlsMaterial;
  readonly #verifies: boolean;

  /** `client` differs from `server` where members connect with a certificate of its own. */
  constructor(options: { readonly server: TlsMaterial; readonly client: TlsMaterial; readonly verifies: boolean }) {
    this.server = options.server;
    this.#client = options.client;
    this.#verifies = options.verifies;
  }

  /**
   * Connects to a member; files that have changed count from now on. A member that is none by its certificate gets nothing of what
   * is written: the connection ends with the reason, in the words of etcd's log.
   */
  connect(options: ConnectionOptions): TLSSocket {
    this.#client.refresh();
    // What Node refuses is looked at a second time here.
    const ours = {
      secureContext: this.#client.context,
      rejectUnauthorized: false,
      checkServerIdentity: () => undefined,
    };
    const socket = connect({ ...options, ...ours });
    socket.on("error", (error) => {
      error.message = tlsFailure(error);
    });
    socket.once("secureConnect", () => {
      // Whatever the types say, this is the name of the error.
      const code = socket.authorizationError as unknown as string | null;
      const error = code === null ? undefined : { code, message: code };
      const host = options.servername || options.host || "localhost";
      // The names of members are looked at on both sides, as in etcd.
      const refusal = this.#verifies ? this.#client.refuse(socket, { error, purpose: "server", host }) : undefined;
      if (refusal !== undefined) socket.destroy(new Error(refusal));
    });
    return socket;
  }
}

/** Connects requests to other members over their TLS. */
export class PeerTlsAgent extends Agent {
  readonly #tls: PeerTlsMaterial;

  constructor(tls: PeerTlsMaterial, options: AgentOptions) {
    super(options);
    this.#tls = tls;
  }

  override createConnection(options: ConnectionOptions): TLSSocket {
    return this.#tls.connect(options);
  }
}

/** The material that the `--peer-…` flags ask for; undefined without any. Throws when a file does not fit. */
export async function openPeerTls(
  options: Omit<TlsMaterialOptions, "config"> & { readonly config: PeerTlsConfig; readonly hosts: readonly string[] },
): Promise<PeerTlsMaterial | undefined> {
  const { config, clock, log } = options;
  const verifies = config.certFile !== "";
  const server = await openTlsMaterial({ ...options, dials: verifies });
  if (server === undefined) return undefined;
  const { clientCertFile: certFile, clientKeyFile: keyFile } = config;
  const own = { config: { ...config, certFile, keyFile }, dials: verifies, clock, log };
  return new PeerTlsMaterial({ server, client: certFile === "" ? server : new TlsMaterial(own), verifies });
}

/** TLS of the peer side. */
export interface PeerTlsConfig extends TlsConfig {
  /** Whether a member's certificate may be shown from any address. */
  readonly skipClientSanVerification: boolean;
}
