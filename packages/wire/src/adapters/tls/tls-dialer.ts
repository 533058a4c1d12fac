/**
 * Opens TLS connections that verify servers by the same rules as a member. Certificate files are reloaded when they
 * change.
 */
import type { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import type { RequestOptions } from "node:https";
import { isIP } from "node:net";
import type { ConnectionOptions, SecureContext, SecureContextOptions, TLSSocket } from "node:tls";
import { nodeCrypto, nodeTls } from "../load-tls.ts";
import { systemPath } from "../system-path.ts";
import { blameOnRejection, validityProblem } from "./own-expiry.ts";
import { systemAndNodeAuthorities } from "./system-cas.ts";
import { type KeyPair, readCertificates, readKeyPair, usableCertificates } from "./tls-files.ts";
import { connectVerified, verifyRemote } from "./verify-remote.ts";
import { WatchedFiles } from "./watched-files.ts";

type Pem = string | Uint8Array;

/** The certificates of a `TlsDialer`, as PEM values or as files, and how it verifies servers. */
export interface TlsDialerOptions {
  /** Trusted CAs. Default: Node's CA store. */
  readonly ca?: Pem | readonly Pem[];
  readonly cert?: Pem;
  readonly key?: Pem;
  readonly passphrase?: string;
  /**
   * Path of a CA file to use instead of `ca`. An empty string, the value of an unset flag, selects the system's and
   * Node's CAs.
   */
  readonly caFile?: string;
  /** Files to use instead of `cert` and `key`. An empty string means no file. */
  readonly certFile?: string;
  readonly keyFile?: string;
  /** Name to verify in the server's certificate, also sent as SNI. Default: the host that is dialed. */
  readonly serverName?: string;
  readonly insecureSkipVerify?: boolean;
  /** Called whenever `certFile` is read. Throws to refuse the certificate. */
  readonly checkOwnCertificate?: (certificate: X509Certificate) => void;
  /** Called when a changed file is unusable. Its previous content stays in effect. */
  readonly onReloadFailure?: (error: Error) => void;
}

interface Context {
  readonly secureContext: SecureContext;
  readonly authorities: () => readonly X509Certificate[];
  /** The client's own certificate, followed by its issuers; empty if it has none. */
  readonly ownChain: readonly X509Certificate[];
}

/** Opens verified TLS connections with one set of certificates. */
export class TlsDialer {
  readonly #options: TlsDialerOptions;
  readonly #own: WatchedFiles<KeyPair> | undefined;
  readonly #trusted: WatchedFiles<readonly X509Certificate[]> | undefined;
  /** The cached TLS context. It is created on first use, and again after a certificate file changes. */
  #context: Context | undefined;

  /** Reads the files. Throws if one cannot be read, or if the certificate and key are unusable. */
  constructor(options: TlsDialerOptions) {
    const { caFile = "", certFile = "", keyFile = "", checkOwnCertificate } = options;
    this.#options = options;
    if ((certFile === "") !== (keyFile === ""))
      throw new Error(`KeyFile and CertFile must both be present[key: ${keyFile}, cert: ${certFile}]`);

    const readOwn = () => {
      const pair = readKeyPair({ certFile, keyFile });
      checkOwnCertificate?.(pair.chain[0]!);
      return pair;
    };
    if (certFile !== "") this.#own = new WatchedFiles([certFile, keyFile], readOwn);

    // As in Go, an empty CA file is accepted at startup, and no server is trusted. On reload an empty file is refused,
    // because it is assumed to be partly written.
    const readTrusted = () =>
      this.#trusted === undefined ? usableCertificates(readFileSync(systemPath(caFile))) : readCertificates(caFile);
    if (caFile !== "") this.#trusted = new WatchedFiles([caFile], readTrusted);
  }

  /**
   * Opens a TLS connection and verifies the server's certificate. Throws if OpenSSL refuses the client's own
   * certificate or key.
   */
  connect(options: ConnectionOptions): TLSSocket {
    const { serverName, insecureSkipVerify, certFile = "" } = this.#options;
    const { secureContext, authorities, ownChain } = this.#currentContext();
    const host = serverName || options.host || "localhost";
    // SNI does not allow IP addresses or a final dot (RFC 6066 section 3). The certificate is still verified.
    const servername = isIP(host) === 0 ? host.replace(/\.$/, "") : "";

    const connection = connectVerified({ ...options, secureContext, servername }, (socket, verdict) => {
      if (insecureSkipVerify === true || process.env["NODE_TLS_REJECT_UNAUTHORIZED"] === "0") return undefined;

      const remote = verifyRemote(socket, { ...verdict, host, authorities, wallMs: Date.now() });
      return "names" in remote ? undefined : remote;
    });

    const problem = validityProblem(ownChain, certFile);
    if (problem !== undefined) blameOnRejection(connection, problem);
    return connection;
  }

  /** Throws if OpenSSL refuses the client's own certificate or key. */
  check(): void {
    this.#currentContext();
  }

  /** Returns when the client's own certificate chain expires, in Unix milliseconds. Returns infinity if it has none. */
  ownExpiryMs(): number {
    return Math.min(...this.#currentContext().ownChain.map(({ validTo }) => Date.parse(validTo)));
  }

  /** Returns the options with which `https.request` connects through this dialer. */
  requestOptions(): RequestOptions {
    // Set `agent` to undefined, because with any other value, even `false`, Node would ignore `createConnection`.
    return {
      agent: undefined,
      defaultPort: 443,
      createConnection: (where) => this.connect(where as ConnectionOptions),
    };
  }

  #currentContext(): Context {
    for (const files of [this.#own, this.#trusted]) {
      try {
        if (files?.refresh()) this.#context = undefined;
      } catch (error) {
        this.#options.onReloadFailure?.(error as Error);
      }
    }

    this.#context ??= this.#createContext();
    return this.#context;
  }

  #createContext(): Context {
    const ca = this.#authorities()?.map((pem) => Buffer.from(pem));
    const secureContext = nodeTls().createSecureContext({
      ...this.#identity(),
      ca,
      // As in Go, every trusted certificate is a trust anchor, even an intermediate one, and 1,024-bit RSA keys are
      // allowed.
      allowPartialTrustChain: true,
      ciphers: hasOwnCipherList() ? undefined : `${nodeTls().DEFAULT_CIPHERS}:@SECLEVEL=1`,
    });

    let parsed: readonly X509Certificate[] | undefined;
    const authorities = () => {
      parsed ??= ca?.flatMap(usableCertificates) ?? [];
      return parsed;
    };

    const ownChain = this.#own?.value.chain ?? usableCertificates(Buffer.from(this.#options.cert ?? ""));
    return { secureContext, authorities, ownChain };
  }

  /** Returns the trusted CAs in PEM, or undefined to use Node's default CA store. */
  #authorities(): readonly Pem[] | undefined {
    const { ca, caFile, insecureSkipVerify } = this.#options;
    if (this.#trusted !== undefined) return this.#trusted.value.map(String);
    if (caFile === "") return insecureSkipVerify === true ? [] : systemAndNodeAuthorities();
    return ca === undefined ? undefined : [ca].flat();
  }

  #identity(): SecureContextOptions {
    if (this.#own !== undefined) {
      const { chain, key } = this.#own.value;
      return { cert: chain.join(""), key: key.export({ type: "pkcs8", format: "pem" }) };
    }

    const { cert, key, passphrase } = this.#options;
    return { cert: cert && Buffer.from(cert), key: key && Buffer.from(key), passphrase };
  }
}

/** Returns true if the process has a non-default cipher list, for example from Node's `--tls-cipher-list`. */
function hasOwnCipherList(): boolean {
  return nodeTls().DEFAULT_CIPHERS !== nodeCrypto().constants.defaultCoreCipherList;
}
