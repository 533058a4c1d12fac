/** The Node.js implementation of the client's ports: sockets, TLS, the clock and the random source. */
import { NodeClock, SocketTransport, TlsDialer } from "@etcd-ts/wire/node";
import type { ClientPorts } from "../ports/index.ts";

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

/** Returns the default ports: real sockets, the system clock and Node's random sources. */
export function nodePorts(tls: TlsOptions = {}): ClientPorts {
  const transport = new SocketTransport(new TlsDialer(tls));
  const randomId = () => process.getBuiltinModule("node:crypto").randomUUID();
  return { clock: new NodeClock(), transport, random: Math.random, randomId, dateMs: () => Date.now() };
}
