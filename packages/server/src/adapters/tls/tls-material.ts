/**
 * TLS keys and certificates for clients or for peers, reloaded when their files change. A renewed certificate, CA
 * bundle or CRL applies to new connections without a restart. An unusable file does not block reloading the others.
 */

import { constants, randomBytes, type X509Certificate } from "node:crypto";
import type { SecureContextOptions } from "node:tls";
import { type KeyPair, readCertificates, readKeyPair, systemAuthoritiesFile, WatchedFiles } from "@etcd-ts/wire/node";
import { RevokedSerials } from "../../lib/revoked-serials.ts";
import type { Clock, Logger, PortTls, TlsConfig, TlsFileKind } from "../../ports/index.ts";
import { absolutePath } from "../absolute-path.ts";
import { checkClientVerification } from "./client-verification.ts";
import { bundleExpiryMs, chainExpiryMs, describeCertificate } from "./describe-certificates.ts";
import { privateCas } from "./private-cas.ts";
import { RejectionLog } from "./rejection-log.ts";
import { type RevocationList, readRevocationLists } from "./revocation-list.ts";
import { RevocationMemory } from "./revocation-memory.ts";
import { isRunningOut, selfSignedCertificate } from "./self-signed-cert.ts";
import { TlsContext } from "./tls-context.ts";

/**
 * TLS configuration for clients or for peers. The `TlsMaterial` constructor needs `certFile` and `keyFile` to be set.
 */
export interface TlsMaterialOptions {
  readonly config: TlsConfig;
  readonly clock: Clock;
  readonly log: Logger;
  /** Renews the certificate and key shortly before they expire. If omitted, renewal is up to the operator. */
  readonly renew?: (() => Promise<unknown>) | undefined;
  /** Whether outgoing connections verify the server, which needs CAs even if client certificates are not required. */
  readonly dials?: boolean;
}

/** Minimum interval between checks for changed files, regardless of the connection rate. */
const checkEveryMs = 1000;
/**
 * The TLS 1.3 cipher suites, which are always enabled, as in Go. `--cipher-suites` selects only among those of TLS 1.2.
 */
const tls13Suites = ["TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256"];
/** Go's default TLS 1.2 suites. All provide forward secrecy, and non-AEAD suites come last. */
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
  /** The trusted CAs. If undefined, Node's built-in list is used. */
  readonly #authorities: WatchedFiles<readonly X509Certificate[]> | undefined;
  readonly #lists: WatchedFiles<readonly RevocationList[]>;
  readonly #memory: RevocationMemory;
  /** Why each kind of file failed in the last reload. */
  readonly #errors: Partial<Record<TlsFileKind, string>> = {};
  /** The kinds of file whose content has been read, but is not in use yet. */
  readonly #pending = new Set<TlsFileKind>();
  #context: TlsContext;
  /** The certificate chain that `#context` presents. */
  #chain: readonly X509Certificate[];
  /** The part of `inUse` that changes only with the context. It is computed on demand. */
  #facts: Omit<PortTls, "errors"> | undefined;
  #checkedMs: number;
  #isRenewing = false;
  /** Expiry date of the last certificate that was logged as expired. */
  #loggedExpiry: string | undefined;

  /** Reads all files. Throws if one is missing, invalid or inconsistent with the others. */
  constructor(options: TlsMaterialOptions) {
    const { config, clock, dials = false } = options;
    const { certFile, keyFile, crlFile } = config;
    this.#options = options;
    this.#troubles = new RejectionLog(options);
    this.#own = new WatchedFiles([certFile, keyFile], () => readKeyPair(config));
    const verifies = dials || this.requiresClientCertificate;
    const isLenient = config.trustedCaFile === "";
    const trusted = verifies ? config.trustedCaFile || systemAuthoritiesFile() : "";
    // A public CA is of use only together with a list of the names that may connect.
    const isNarrowed = isLenient && this.requiresClientCertificate && !hasAllowlist(config);
    if (trusted !== undefined || isNarrowed)
      this.#authorities = new WatchedFiles(filesOf(trusted ?? ""), () => {
        const all = trusted ? readCertificates(trusted, { isLenient }) : [];
        return isNarrowed ? privateCas(all, this.#own.value.chain) : all;
      });

    this.#lists = new WatchedFiles(filesOf(crlFile), () => (crlFile === "" ? [] : readRevocationLists(crlFile)));
    this.#memory = new RevocationMemory(config.fixturesDir);
    this.#remember();
    this.#chain = this.#own.value.chain;
    this.#context = this.#createContext(this.#contextOptions());
    this.#checkedMs = clock.nowMs();
    this.#logExpiry();
  }

  /** Whether clients must present a certificate. As in etcd, configuring a trusted CA implies this. */
  get requiresClientCertificate(): boolean {
    const { clientCertAuth, trustedCaFile } = this.#options.config;
    return clientCertAuth || trustedCaFile !== "";
  }

  /** The current certificate chain and key. */
  get keyPair(): KeyPair {
    return this.#own.value;
  }

  /** Whether the certificate is self-signed and renewed automatically. */
  get isSelfRenewing(): boolean {
    return this.#options.renew !== undefined;
  }

  /** Whether remote certificates are verified against a configured CA file. */
  get hasCaFile(): boolean {
    return this.#options.config.trustedCaFile !== "";
  }

  /** Returns when the certificate and its trusted CA expire, in Unix milliseconds, after a `refresh`. */
  expiries(): { readonly certificateMs: number; readonly caMs: number } {
    const cas = this.current().snapshot.authorities;
    return { certificateMs: chainExpiryMs(this.#chain), caMs: this.hasCaFile ? bundleExpiryMs(cas, this.#chain) : 0 };
  }

  /** Returns what new connections use, after a `refresh`. */
  inUse(): PortTls {
    this.refresh();
    this.#facts ??= this.#describe();
    return { ...this.#facts, errors: { ...this.#errors } };
  }

  #describe(): Omit<PortTls, "errors"> {
    const { config } = this.#options;
    const { authorities, revoked, revokedByOthers } = this.#context.snapshot;
    const listed = new RevokedSerials(this.#lists.value.flatMap(({ serials }) => serials));

    return {
      certificate: describeCertificate(this.#chain[0]!),
      cas: this.hasCaFile ? authorities.map(describeCertificate) : [],
      hasAllowlist: hasAllowlist(config),
      crlFile: absolutePath(config.crlFile),
      revoked: [...new Set([...revoked, ...revokedByOthers])].sort(),
      missingFromCrl: revoked.filter((serial) => !listed.covers(serial)).length,
    };
  }

  /** Returns the context for a new incoming or outgoing connection, after a `refresh`. */
  current(): TlsContext {
    this.refresh();
    return this.#context;
  }

  /** Reloads changed files, checking at most once per second. Returns true if the context was replaced. */
  refresh(): boolean {
    const { clock } = this.#options;
    const nowMs = clock.nowMs();
    if (nowMs - this.#checkedMs < checkEveryMs) return false;
    this.#checkedMs = nowMs;
    if (isRunningOut(this.#own.value.chain[0]!, clock)) void this.#renew();
    const isReloaded = this.reload();
    this.#logExpiry();
    return isReloaded;
  }

  /** Logs once per certificate that it has expired. Otherwise only clients would notice. */
  #logExpiry(): void {
    const { config, clock, log } = this.#options;
    const { validTo } = this.#own.value.chain[0]!;
    if (Date.parse(validTo) >= clock.wallMs() || validTo === this.#loggedExpiry) return;
    this.#loggedExpiry = validTo;
    log.warn("the certificate has expired", { "cert-file": config.certFile, "not-after": validTo });
  }

  /** Reloads changed files now, and returns true if the context was replaced. */
  reload(): boolean {
    const { config, log } = this.#options;
    if (this.#errors.memory !== undefined) this.#retryMemory();

    const reloaded = [
      this.#reloadFiles("certificate", this.#own),
      this.#reloadFiles("ca", this.#authorities),
      this.#reloadFiles("crl", this.#lists),
    ];
    if (!reloaded.includes(true)) return false;

    this.#facts = undefined;
    log.info("reloaded certificates", { "cert-file": config.certFile });
    return true;
  }

  #reloadFiles(kind: TlsFileKind, files: WatchedFiles<unknown> | undefined): boolean {
    try {
      delete this.#errors[kind];
      if (files?.refresh()) this.#pending.add(kind);
      if (!this.#pending.has(kind)) return false;

      // A new CRL must apply even if OpenSSL refuses the current key or certificate.
      if (kind === "crl") this.#remember();
      this.#context = this.#createContext(kind === "crl" ? this.#context.snapshot.options : this.#contextOptions());
      if (kind !== "crl") this.#chain = this.#own.value.chain;

      this.#pending.delete(kind);
      return true;
    } catch (error) {
      this.#errors[kind] = (error as Error).message;
      this.#warn("failed to reload certificates; keeping the previous ones", error as Error);
      return false;
    }
  }

  /** Tries again to store the revocations. Once that works, the context also gets those that the file already had. */
  #retryMemory(): void {
    this.#remember();
    if (this.#errors.memory === undefined) this.#pending.add("crl");
  }

  /** Remembers the permanent revocations of the current lists. If they cannot be stored, they still apply. */
  #remember(): void {
    try {
      delete this.#errors.memory;
      this.#memory.remember(this.#lists.value);
    } catch (error) {
      this.#errors.memory = (error as Error).message;
      this.#warn("failed to store the revocations", error as Error);
    }
  }

  async #renew(): Promise<void> {
    const { renew } = this.#options;
    if (renew === undefined || this.#isRenewing) return;
    this.#isRenewing = true;
    try {
      await renew();
      this.reload();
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

  #createContext(options: SecureContextOptions): TlsContext {
    const { config, clock } = this.#options;
    const otherLists = this.#lists.value.filter(({ isPermanent }) => !isPermanent);
    const snapshot = {
      // All threads share a context's ticket keys. Each new context gets new keys, so that no session outlives a change
      // of the CRL.
      options: { ...options, ticketKeys: randomBytes(48) },
      requiresClientCertificate: this.requiresClientCertificate,
      authorities: this.#authorities?.value ?? [],
      hasCrlFile: config.crlFile !== "",
      revoked: this.#memory.serials,
      revokedByOthers: new Set(otherLists.flatMap(({ serials }) => serials)),
      usesSpiffe: config.usesSpiffe,
      allowedHostnames: config.allowedHostnames,
      allowedCommonNames: config.allowedCommonNames,
      allowedUris: config.allowedUris,
    };
    return new TlsContext(snapshot, clock);
  }

  #contextOptions(): SecureContextOptions {
    const { config } = this.#options;
    const { chain, key } = this.#own.value;
    return {
      cert: chain.join(""),
      key: key.export({ type: "pkcs8", format: "pem" }),
      ...(this.#authorities === undefined ? {} : { ca: this.#authorities.value.map(String) }),
      // As in Go, every certificate in the CA file is a trust anchor, not only self-signed ones.
      allowPartialTrustChain: true,
      minVersion: config.minVersion,
      maxVersion: config.maxVersion,
      ciphers: cipherList(config.cipherSuites),
      honorCipherOrder: true,
      // Renegotiation would let a verified client change its identity. Go does not support it either.
      secureOptions: constants.SSL_OP_NO_RENEGOTIATION,
      // Without a session ID context, session resumption fails for clients with a certificate.
      sessionIdContext: "etcd",
    };
  }
}

/** Returns whether only listed names may connect. Without a CA file, all of the system's CAs then count. */
export function hasAllowlist({ allowedHostnames, allowedCommonNames, allowedUris = [] }: TlsConfig): boolean {
  return allowedHostnames.length + allowedCommonNames.length + allowedUris.length > 0;
}

function filesOf(file: string): string[] {
  return file === "" ? [] : [file];
}

/**
 * Returns the OpenSSL cipher list for names validated during flag parsing. Security level 1 matches Go, which allows
 * 1,024-bit RSA keys.
 */
function cipherList(names: readonly string[]): string {
  const older = names.length === 0 ? tls12Suites : names.filter((name) => !name.startsWith("TLS_"));
  return [...tls13Suites, ...older, ...(older.length === 0 ? [] : ["@SECLEVEL=1"])].join(":");
}

/**
 * Loads the configured certificate, or a self-signed one with `--auto-tls`. Resolves to undefined if TLS is off.
 * `hosts` are the listen hosts, without ports. Throws as the `TlsMaterial` constructor does, and if client certificates
 * are required but cannot be verified.
 */
export async function openTlsMaterial(
  options: TlsMaterialOptions & { readonly hosts: readonly string[] },
): Promise<TlsMaterial | undefined> {
  const material = await loadMaterial(options);
  if (material?.requiresClientCertificate === true) await checkClientVerification(material.keyPair);
  return material;
}

async function loadMaterial(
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

/**
 * Throws if only one of the member's client certificate and key is configured, or if they do not match. As in etcd,
 * this is checked at startup.
 */
function checkClientPair({ clientCertFile: certFile, clientKeyFile: keyFile }: TlsConfig): void {
  if ((certFile === "") !== (keyFile === ""))
    throw new Error(
      `ClientKeyFile and ClientCertFile must both be present or both absent: key: ${keyFile}, cert: ${certFile}`,
    );
  if (certFile !== "") readKeyPair({ certFile, keyFile });
}
