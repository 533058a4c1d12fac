/**
 * Peer TLS, for both listeners and outgoing connections. As in etcd, a member with a self-signed certificate
 * (`--peer-auto-tls`) encrypts without verifying, because it has no way to trust the other members' certificates.
 */

import { Agent, type AgentOptions } from "node:https";
import type { ConnectionOptions, TLSSocket } from "node:tls";
import { connectVerified } from "@etcd-ts/wire/node";
import type { TlsConfig } from "../../ports/index.ts";
import { RevocationSweep } from "./tls-context.ts";
import { openTlsMaterial, TlsMaterial, type TlsMaterialOptions } from "./tls-material.ts";

export class PeerTlsMaterial {
  /** TLS material for the peer listeners. */
  readonly server: TlsMaterial;
  /** TLS material for outgoing connections. */
  readonly client: TlsMaterial;
  readonly #verifies: boolean;
  readonly #sweep: RevocationSweep;

  /** `client` differs from `server` if a separate client certificate is configured for outgoing connections. */
  constructor(options: { readonly server: TlsMaterial; readonly client: TlsMaterial; readonly verifies: boolean }) {
    this.server = options.server;
    this.client = options.client;
    this.#verifies = options.verifies;
    this.#sweep = new RevocationSweep(options.client);
  }

  /**
   * Connects to a peer, first reloading any changed certificate files. If the peer fails verification, no application
   * data is sent and the socket is destroyed with etcd's error text.
   */
  connect(options: ConnectionOptions): TLSSocket {
    const { secureContext } = this.client.current();

    return connectVerified({ ...options, secureContext }, (socket, verdict) => {
      // As in etcd, both ends of a peer connection check the names in the certificate.
      const context = this.client.current();
      const refusal = this.#verifies ? context.refuse(socket, verdict) : undefined;
      if (refusal === undefined) this.#sweep.add(socket, context);
      return refusal === undefined ? undefined : new Error(refusal);
    });
  }
}

/** An HTTPS agent that connects through `PeerTlsMaterial`. */
export class PeerTlsAgent extends Agent {
  readonly #tls: Pick<PeerTlsMaterial, "connect">;

  constructor(tls: Pick<PeerTlsMaterial, "connect">, options: AgentOptions) {
    super(options);
    this.#tls = tls;
  }

  override createConnection(options: ConnectionOptions): TLSSocket {
    return this.#tls.connect(options);
  }
}

/** Loads the TLS material for the `--peer-…` flags; undefined if peer TLS is off. Throws on an invalid file. */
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

/** TLS configuration for peer connections. */
export interface PeerTlsConfig extends TlsConfig {
  /** Whether to skip checking a peer's source address against the SANs of its certificate. */
  readonly skipClientSanVerification: boolean;
}
