/**
 * Keys and certificates of one side (clients or peers), read from files and read again when a file changes: a renewed
 * certificate, CA bundle or revocation list counts from the next connection on, without a restart. A file that cannot
 * be used holds up none of the others.
 */
import { constants, type X509Certificate } from "node:crypto";
import { checkServerIdentity, createSecureContext, type SecureContext, type TLSSocket } from "node:tls";
import type { Clock, Logger, TlsConfig } from "../../ports/index.ts";
import { type CertificatePurpose, isDirectlyIssued } from "./go-compatible-verification.ts";
import { RejectionLog } from "./rejection-log.ts";
import { readRevokedSerials, serialOf } from "./revocation-list.ts";
import { isRunningOut, selfSignedCertificate } from "./self-signed-cert.ts";
import { systemAuthoritiesFile } from "./system-cas.ts";
import { type TlsError, verificationFailure } from "./tls-failure.ts";
import { type KeyPair, readCertificates, readKeyPair } from "./tls-files.ts";
import { bearsAllowedName } from "./tls-identity.ts";
import { WatchedFiles } from "./watched-files.ts";

/** The TLS flags of one side; `certFile` and `keyFile` must be set. */
export interface TlsMaterialOptions {
  readonly config: TlsConfig;
  readonly clock: Clock;
  readonly log: Logger;
  /** Replaces the certificate and its key when it is about to run out; absent: that is the operator's affair. */
  readonly renew?: (() => Promise<unknown>) | undefined;
  /** Whether those who are connected to are verified too, which needs authorities even where clients show nothing. */
  readonly dials?: boolean;
}

/** The outcome of a handshake, as far as the other side's certificate goes. */
export interface Verdict {
  /** The fault that OpenSSL found, by Node's name; absent when it found none. */
  readonly error: TlsError | null | undefined;
  readonly purpose: CertificatePurpose;
  /** The name or address it was connected to by, which its certificate has to carry. */
  readonly host?: string;
}

/** Files are looked at no more often than this, however fast connections come. */
const checkEveryMs = 1000;
/** Go always offers these three; `--cipher-suites` chooses among the older ones only. */
const tls13Suites = ["TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256"];
/** Those of Go when nobody chooses: all are forward secret, those without authenticated encryption come last. */
const tls12Suites = [
  "ECDHE-ECDSA-AES128-GCM-SHA256",
  "ECDHE-RSA-AES128-GCM-SHA256",
  "ECDHE-ECDSA-AES256-GCM-SHA384",
  "ECDHE-RSA-AES256-GCM-SHA384",
  "ECDHE-ECDSA-CHACHA20-POLY1305",
  "ECDHE-RSA-CHACHA20-POLY1305",
  "ECDHE-ECDSA-AES128-SHA",
  "ECDHE-RSA-AES128-SHA",
  "ECDHE-ECDSA-AES256-SHA",
  "ECDHE-RSA-AES256-SHA",
];

export class TlsMaterial {
  readonly #options: TlsMaterialOptions;
  readonly #troubles: RejectionLog;
  readonly #own: WatchedFiles<KeyPair>;
  /** Undefined: those that come with Node. */
  readonly #authorities: WatchedFiles<readonly X509Certificate[]> | undefined;
  readonly #revoked: WatchedFiles<ReadonlySet<string>>;
  #context: SecureContext;
  #checkedMs: number;
  #isRenewing = false;
  /** End of the last certificate that was told to have expired. */
  #toldEnd: string | undefined;

  /** Reads everything; throws when a file is missing or does not fit the others. */
  constructor(options: TlsMaterialOptions) {
    const { config, clock, dials = false } = options;
    const { certFile, keyFile, crlFile } = config;
    this.#options = options;
    this.#troubles = new RejectionLog(options);
    this.#own = new WatchedFiles([certFile, keyFile], () => readKeyPair(config));
    const verifies = dials || this.requiresClientCertificate;
    const isLenient = config.trustedCaFile === "";
    const trusted = verifies ? config.trustedCaFile || systemAuthoritiesFile() : "";
    if (trusted !== undefined)
      this.#authorities = new WatchedFiles(filesOf(trusted), () =>
        trusted === "" ? [] : readCertificates(trusted, { isLenient }),
      );
    this.#revoked = new WatchedFiles(filesOf(crlFile), () =>
      crlFile === "" ? new Set() : readRevokedSerials(crlFile),
    );
    this.#context = this.#createContext();
    this.#checkedMs = clock.nowMs();
    this.#tellEnd();
  }

  /** Whether clients must show a certificate; a CA to verify them with means they must, as in etcd. */
  get requiresClientCertificate(): boolean {
    const { clientCertAuth, trustedCaFile } = this.#options.config;
    return clientCertAuth || trustedCaFile !== "";
  }

  /** Keys and certificates for connections of either direction; replaced, never changed, when the files change. */
  get context(): SecureContext {
    return this.#context;
  }

  /**
   * Why the certificate that the other side has shown is refused, in the words of etcd's log. A connection where it is not counts as
   * authorized from now on.
   */
  refuse(socket: TLSSocket, verdict: Verdict): string | undefined {
    try {
      const refusal = this.#judge(socket, verdict);
      socket.authorized = refusal === undefined;
      return refusal;
    } catch (error) {
      // Node throws at names and keys that it cannot read, and strangers may show what they like.
      return `tls: failed to verify certificate: ${(error as Error).message}`;
    }
  }

  #judge(socket: TLSSocket, { error, purpose, host }: Verdict): string | undefined {
    const { config, clock } = this.#options;
    const names = socket.getPeerCertificate();
    if (!names || Object.keys(names).length === 0) return "tls: no certificate was presented";
    const revoked = this.#revoked.value;
    // Asked for last, and only where it matters: before Node 24 a client gets it once, and hears nothing of certificates after it.
    const certificate = error || revoked.size > 0 ? socket.getPeerX509Certificate() : undefined;
    const refused = { certificate, code: error?.code, purpose, wallMs: clock.wallMs() };
    if (error && !isDirectlyIssued(this.#authorities?.value ?? [], refused)) return verificationFailure(error);
    const foreign = host === undefined ? undefined : checkServerIdentity(host, names);
    if (foreign !== undefined) return foreign.message;
    if (!bearsAllowedName(names, config)) return "client certificate authentication failed";
    // What leads to the authority may be revoked as well.
    for (let one = certificate; one !== undefined; one = one.issuerCertificate) {
      const serial = serialOf(one.serialNumber);
      if (revoked.has(serial)) return `transport: certificate serial ${serial} revoked`;
    }
    return undefined;
  }

  /** Looks whether the files have changed, at most once a second, and says whether `context` is a new one. */
  refresh(): boolean {
    const { clock } = this.#options;
    const nowMs = clock.nowMs();
    if (nowMs - this.#checkedMs < checkEveryMs) return false;
    this.#checkedMs = nowMs;
    if (isRunningOut(this.#own.value.chain[0]!, clock)) void this.#renew();
    const isReloaded = this.#reload();
    this.#tellEnd();
    return isReloaded;
  }

  /** Only clients notice that a certificate has ended, so it is told here, once for each. */
  #tellEnd(): void {
    const { config, clock, log } = this.#options;
    const { validTo } = this.#own.value.chain[0]!;
    if (Date.parse(validTo) >= clock.wallMs() || validTo === this.#toldEnd) return;
    this.#toldEnd = validTo;
    log.warn("the certificate has expired", { "cert-file": config.certFile, "not-after": validTo });
  }

  #reload(): boolean {
    const { config, log } = this.#options;
    let isReloaded = false;
    for (const files of [this.#own, this.#authorities, this.#revoked]) {
      try {
        if (!files?.refresh()) continue;
        // After a new revocation list as well: nobody takes up a session from before it.
        this.#context = this.#createContext();
        isReloaded = true;
      } catch (error) {
        this.#warn("failed to reload certificates; keeping the previous ones", error as Error);
      }
    }
    if (isReloaded) log.info("reloaded certificates", { "cert-file": config.certFile });
    return isReloaded;
  }

  async #renew(): Promise<void> {
    const { renew } = this.#options;
    if (renew === undefined || this.#isRenewing) return;
    this.#isRenewing = true;
    try {
      await renew();
      this.#reload();
    } catch (error) {
      this.#warn("failed to renew the self-signed certificate", error as Error);
    }
    this.#isRenewing = false;
  }

  #warn(message: string, error: Error): void {
    const { certFile, keyFile } = this.#options.config;
    const fields = { "cert-file": certFile, "key-file": keyFile, error };
    this.#troubles.warn(message, { source: certFile, reason: error.message }, fields);
  }

  #createContext(): SecureContext {
    const { config } = this.#options;
    const { chain, key } = this.#own.value;
    return createSecureContext({
      cert: chain.join(""),
      key: key.export({ type: "pkcs8", format: "pem" }),
      ...(this.#authorities === undefined ? {} : { ca: this.#authorities.value.map(String) }),
      // Every certificate in the file is an anchor, as in Go, not only those that signed themselves.
      allowPartialTrustChain: true,
      minVersion: config.minVersion,
      maxVersion: config.maxVersion,
      ciphers: cipherList(config.cipherSuites),
      honorCipherOrder: true,
      // Whoever was admitted cannot become somebody else by another handshake on the same connection; Go has none either.
      secureOptions: constants.SSL_OP_NO_RENEGOTIATION,
      // Clients with a certificate that take up an earlier session are refused without one.
      sessionIdContext: "etcd",
    });
  }
}

function filesOf(file: string): string[] {
  return file === "" ? [] : [file];
}

/** OpenSSL's list of suites; the names were checked when the flags were read. The level is that of Go: RSA keys from 1,024 bits. */
function cipherList(names: readonly string[]): string {
  const older = names.length === 0 ? tls12Suites : names.filter((name) => !name.startsWith("TLS_"));
  return [...tls13Suites, ...older, ...(older.length === 0 ? [] : ["@SECLEVEL=1"])].join(":");
}

/**
 * The material a side's flags ask for: the given certificate, else the member's own under `--auto-tls`, else `undefined`:
 * no TLS. `hosts` are those the side listens on, without ports. Throws as the constructor does.
 */
export async function openTlsMaterial(
  options: TlsMaterialOptions & { readonly hosts: readonly string[] },
): Promise<TlsMaterial | undefined> {
  const { config, hosts, clock, log } = options;
  if (config.certFile !== "" && config.autoTls) log.warn("ignoring auto TLS since certs given");
  checkClientPair(config);
  if (config.certFile !== "") return new TlsMaterial(options);
  if (!config.autoTls) return undefined;
  const own = { dir: config.fixturesDir, hosts, validityYears: config.selfSignedValidityYears, clock, log };
  const renew = () => selfSignedCertificate(own);
  return new TlsMaterial({ ...options, config: { ...config, ...(await renew()) }, renew });
}

/** Throws when what a member shows as a client itself is not there or does not fit: at the start, as etcd does. */
function checkClientPair({ clientCertFile: certFile, clientKeyFile: keyFile }: TlsConfig): void {
  if ((certFile === "") !== (keyFile === ""))
    throw new Error(
      `ClientKeyFile and ClientCertFile must both be present or both absent: key: ${keyFile}, cert: ${certFile}`,
    );
  if (certFile !== "") readKeyPair({ certFile, keyFile });
}
