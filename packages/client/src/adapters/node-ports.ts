/**
 * The ports of a client that runs in Node: real sockets, TLS, time and chance.
 */
import { checkServerIdentity } from "node:tls";
import { connect } from "@etcd-ts/wire/node";
import type { ClientPorts, Target, Transport } from "../ports/index.ts";
import { LongTimerClock, timerMaxMs } from "./long-timer-clock.ts";

/** How to know a member, and how to be known to it. Certificates and keys are PEM. */
export interface TlsOptions {
  /** Authorities that may have signed the members' certificates; default: those Node comes with. */
  readonly ca?: string | Uint8Array | readonly (string | Uint8Array)[];
  /** Our own certificate, for members that ask for one. */
  readonly cert?: string | Uint8Array;
  readonly key?: string | Uint8Array;
  readonly passphrase?: string;
  /** The name that a member's certificate must have; default: the host of its endpoint. */
  readonly serverName?: string;
  /** Accepts any certificate: only where nobody can listen in between. */
  readonly insecureSkipVerify?: boolean;
}

/** Returns the ports of this process. */
export function nodePorts(tls: TlsOptions = {}): ClientPorts {
  return { clock: new LongTimerClock(), transport: new SocketTransport(tls), random: Math.random };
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
      timeoutMs: Math.min(Math.ceil(timeoutMs), timerMaxMs),
      ...(isSecure ? { tls: this.#secured(host) } : {}),
    });
  }

  #secured(host: string): NonNullable<Parameters<typeof connect>[0]["tls"]> {
    const { ca, cert, key, passphrase, serverName, insecureSkipVerify } = this.#tls;
    const name = serverName ?? (host === "" ? "localhost" : host);
    // Server Name Indication has no place for addresses (RFC 6066 section 3); they are checked all the same.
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
