/**
 * The self-signed certificate for `--auto-tls`: ECDSA P-256, for the hosts the member listens on. It is stored as
 * `cert.pem` and `key.pem` at the same location as in etcd, and reused across restarts until a day before it expires.
 * It provides encryption, but authenticates the member only to clients that trust this exact certificate.
 */
import { KeyObject, randomBytes, webcrypto, type X509Certificate } from "node:crypto";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { readKeyPair } from "@etcd-ts/wire/node";
import type { Clock, Logger } from "../../ports/index.ts";

/** Directory, host names and validity of a self-signed certificate. */
export interface SelfSignedOptions {
  readonly dir: string;
  /** Host names and IP addresses, without ports. */
  readonly hosts: readonly string[];
  readonly validityYears: number;
  readonly clock: Clock;
  readonly log: Logger;
}

/** The paths of a certificate and its key, as given to `--cert-file` and `--key-file`. */
export interface CertificateFiles {
  readonly certFile: string;
  readonly keyFile: string;
}

const dayMs = 24 * 3_600_000;
const yearMs = 365 * dayMs;
/** The latest date that a certificate can name, which stands for no expiry (RFC 5280, section 4.1.2.5). */
const lastDateMs = Date.UTC(9999, 11, 31, 23, 59, 59);
const algorithm = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };

/** Returns true if a certificate has expired or expires within a day, and so needs renewal. */
export function isRunningOut({ validTo }: X509Certificate, clock: Clock): boolean {
  return Date.parse(validTo) - clock.wallMs() < dayMs;
}

/**
 * Returns the paths of the self-signed certificate and key. Generates them if they are missing, unusable or about to
 * expire.
 */
export async function selfSignedCertificate(options: SelfSignedOptions): Promise<CertificateFiles> {
  const { dir, hosts, validityYears, clock, log } = options;
  const files = { certFile: join(dir, "cert.pem"), keyFile: join(dir, "key.pem") };

  // Load the generator even if the current certificate is usable, because an upgrade may remove the installation before
  // the renewal is due.
  await loadGenerator();
  if (isUsable(files, options)) return files;

  const notBefore = new Date(clock.wallMs());
  const notAfter = new Date(Math.min(clock.wallMs() + validityYears * yearMs, lastDateMs));
  log.warn("automatically generate certificates", { "certificate-validity-bound-not-after": notAfter });
  const { cert, key } = await generate({ hosts, notBefore, notAfter });
  mkdirSync(dir, { recursive: true, mode: 0o700 });
  writeFileSync(files.keyFile, key, { mode: 0o600 });
  writeFileSync(files.certFile, cert);
  log.info("created cert file", { path: files.certFile });
  log.info("created key file", { path: files.keyFile });
  return files;
}

function isUsable(files: CertificateFiles, { clock, log }: SelfSignedOptions): boolean {
  if (!existsSync(files.certFile) || !existsSync(files.keyFile)) return false;
  try {
    const certificate = readKeyPair(files).chain[0]!;
    if (!isRunningOut(certificate, clock)) return true;
    log.info("the self-signed certificate is about to expire; generating a new one", {
      path: files.certFile,
      "not-after": certificate.validTo,
    });
  } catch (error) {
    // A crash may have occurred between writing the two files.
    log.warn("the self-signed certificate cannot be used", { path: files.certFile, error });
  }
  return false;
}

let generator: typeof import("@peculiar/x509") | undefined;

/** Loads `@peculiar/x509`, which only auto TLS needs, after the `reflect-metadata` polyfill that it requires. */
async function loadGenerator(): Promise<typeof import("@peculiar/x509")> {
  if (generator === undefined) {
    await import("reflect-metadata");
    generator = await import("@peculiar/x509");
  }
  return generator;
}

async function generate(options: {
  hosts: readonly string[];
  notBefore: Date;
  notAfter: Date;
}): Promise<{ cert: string; key: string }> {
  const x509 = await loadGenerator();
  const keys = (await webcrypto.subtle.generateKey(algorithm, true, ["sign", "verify"])) as webcrypto.CryptoKeyPair;
  const { KeyUsageFlags: usage, ExtendedKeyUsage: purpose } = x509;
  const names = options.hosts.map((host) => {
    const isAddress = host.includes(":") || /^\d+\.\d+\.\d+\.\d+$/.test(host);
    return { type: isAddress ? "ip" : "dns", value: host } as const;
  });
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    serialNumber: `00${randomBytes(16).toString("hex")}`,
    name: "O=etcd",
    notBefore: options.notBefore,
    notAfter: options.notAfter,
    keys,
    signingAlgorithm: algorithm,
    extensions: [
      new x509.BasicConstraintsExtension(true, undefined, true),
      new x509.KeyUsagesExtension(usage.digitalSignature | usage.keyCertSign | usage.cRLSign, true),
      new x509.ExtendedKeyUsageExtension([purpose.serverAuth, purpose.clientAuth]),
      new x509.SubjectAlternativeNameExtension(names),
    ],
  });
  const key = KeyObject.from(keys.privateKey as webcrypto.CryptoKey).export({ type: "sec1", format: "pem" });
  return { cert: certificate.toString("pem"), key: key.toString() };
}
