/** The Node.js implementation of the client's ports: sockets, TLS, the clock and the random source. */
import { checkServerIdentity } from "node:tls";
import { connect, NodeClock } from "@etcd-ts/wire/node";
import type { ClientPorts, Target, Transport } from "../ports/index.ts";

/** TLS settings: server certificate verification and the client certificate. Certificates and keys are PEM. */
export interface TlsOptions {
  /** Trusted certificate authorities (CAs) for the members' certificates. Default: Node's CA store. */
  readonly ca?: string | Uint8Array | readonly (string | Uint8Array)[];
  /** Client certificate for mutual TLS (mTLS); requires `key`. */
  readonly cert?: string | Uint8Array;
  readonly key?: string | Uint8Array;
  readonly passphrase?: string;
  /** Name to verify in the member's certificate, also sent as SNI. Default: the endpoint's host. */
  readonly serverName?: string;
  /** Disables verification of the server certificate, which allows man-in-the-middle attacks. */
  readonly insecureSkipVerify?: boolean;
}

/** Returns the default ports: real sockets, the system clock and `Math.random`. */
export function nodePorts(tls: TlsOptions = {}): ClientPorts {
  return { clock: new NodeClock(), transport: new SocketTransport(tls), random: Math.random };
}

class SocketTransport implements Transport {
  readonly #tls: TlsOptions;

  constructor(tls: TlsOptions) {
    this.#tls = tls;
  }

  connect(target: Target, timeoutMs: number): ReturnType<typeof connect> {
    const { host, port, path, isSecure } = target;
    const place = path === undefined ? { host, port } : { path };
    return connect({
      ...place,
      timeoutMs,
      ...(isSecure ? { tls: this.#secured(host) } : {}),
    });
  }

  #secured(host: string): NonNullable<Parameters<typeof connect>[0]["tls"]> {
    const { ca, cert, key, passphrase, serverName, insecureSkipVerify } = this.#tls;
    const name = serverName ?? (host === "" ? "localhost" : host);
    // SNI does not allow IP addresses (RFC 6066 section 3). The certificate is still verified against the address.
    const isAddress = /^[0-9.]+$|:/.test(name);
    return {
      ...(ca === undefined ? {} : { ca: (Array.isArray(ca) ? ca : [ca]).map(toPem) }),
      ...(cert === undefined ? {} : { cert: toPem(cert) }),
      ...(key === undefined ? {} : { key: toPem(key) }),
      ...(passphrase === undefined ? {} : { passphrase }),
      ...(isAddress ? {} : { servername: name }),
      checkServerIdentity: (_host, certificate) => checkServerIdentity(name, certificate),
      ...(insecureSkipVerify === true ? { rejectUnauthorized: false } : {}),
    };
  }
}

function toPem(bytes: string | Uint8Array): string | Buffer {
  return typeof bytes === "string" ? bytes : Buffer.from(bytes);
}
