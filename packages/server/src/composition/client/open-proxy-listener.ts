/**
 * The client listener of a proxy. It has the same TLS behavior as a member's: certificate reloading, client certificate
 * checks, and logging of rejected connections.
 */
import { ClientListener, ConnectionLimit, openTlsMaterial, type TlsStatus } from "../../adapters/index.ts";
import { openSslCipherName } from "../../config/index.ts";
import type { Clock, Logger, TlsConfig } from "../../ports/index.ts";
import type { ClientTargets } from "./client-listeners.ts";

/** The TLS flags of a proxy. With neither a certificate nor `autoTls`, connections are plaintext. */
export interface ProxyTls
  extends Pick<
    TlsConfig,
    "certFile" | "keyFile" | "trustedCaFile" | "crlFile" | "autoTls" | "selfSignedValidityYears" | "fixturesDir"
  > {
  /** Cipher suites by their Go names; empty for the defaults. */
  readonly cipherSuites: readonly string[];
  readonly minVersion: "TLS1.2" | "TLS1.3";
  readonly maxVersion: "TLS1.2" | "TLS1.3";
}

/** Listen address, TLS configuration and connection handlers of a proxy. */
export interface ProxyListenerOptions {
  readonly host: string;
  readonly port: number;
  /** The path of a Unix socket to listen on instead of `host` and `port`. */
  readonly path?: string;
  readonly tls: ProxyTls;
  /** Receives the TLS material, if the listener uses TLS. */
  readonly tlsStatus?: TlsStatus;
  readonly targets: ClientTargets;
  readonly clock: Clock;
  readonly log: Logger;
}

const versions = { "TLS1.2": "TLSv1.2", "TLS1.3": "TLSv1.3" } as const;

/** Starts listening. Rejects if the address cannot be bound, a TLS file is unusable, or a cipher suite is unknown. */
export async function openProxyListener(options: ProxyListenerOptions): Promise<ClientListener> {
  const { host, port, path, tls: flags, targets, clock, log } = options;
  const unknown = flags.cipherSuites.find((name) => openSslCipherName(name) === undefined);
  const usesTls = flags.certFile !== "" || flags.autoTls;
  if (usesTls && unknown !== undefined) throw new Error(`unexpected TLS cipher suite ${JSON.stringify(unknown)}`);
  const config: TlsConfig = {
    ...flags,
    clientCertFile: "",
    clientKeyFile: "",
    clientCertAuth: false,
    allowedHostnames: [],
    allowedCommonNames: [],
    cipherSuites: flags.cipherSuites.flatMap((name) => openSslCipherName(name) || []),
    minVersion: versions[flags.minVersion],
    maxVersion: versions[flags.maxVersion],
  };
  const tls = await openTlsMaterial({ config, hosts: [host], clock, log });
  if (tls !== undefined) options.tlsStatus?.add("client", tls);

  const limit = new ConnectionLimit();
  return ClientListener.open({
    where: path === undefined ? { host, port } : { path },
    targets,
    tls,
    limit,
    clock,
    log,
  });
}
