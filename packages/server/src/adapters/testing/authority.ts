/** Certificate authorities (CAs) for tests. They issue and revoke certificates in process, without external tools. */
import "reflect-metadata";
import { KeyObject, webcrypto } from "node:crypto";
import * as x509 from "@peculiar/x509";

const algorithm = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };
/** The `notBefore` date of test certificates. */
export const longAgo = new Date("2020-01-01");
/** The default `notAfter` date of test certificates. */
export const farAhead = new Date("2099-01-01");

/** A certificate with its key, in PEM. */
export interface Issued {
  readonly cert: string;
  readonly key: string;
}

/** Certificate fields other than the subject name. */
export interface IssueOptions {
  /** The serial number in hexadecimal; random unless given. */
  readonly serial?: string;
  readonly notAfter?: Date;
  /** Host names and IP addresses for the subject alternative names (SANs). If empty, the extension is omitted. */
  readonly hosts?: readonly string[];
  readonly extensions?: readonly x509.Extension[];
}

/** Options of a CA, whose own certificate has no SANs. */
export interface AuthorityOptions extends Omit<IssueOptions, "hosts"> {
  /** Whether issued certificates carry an authority key identifier, which distinguishes CAs with the same name. */
  readonly namesKey?: boolean;
}

/** A root or intermediate CA for tests. */
export class Authority {
  readonly #keys: webcrypto.CryptoKeyPair;
  readonly #certificate: x509.X509Certificate;
  readonly #namesKey: boolean;

  private constructor(keys: webcrypto.CryptoKeyPair, certificate: x509.X509Certificate, namesKey: boolean) {
    this.#keys = keys;
    this.#certificate = certificate;
    this.#namesKey = namesKey;
  }

  /** Creates a self-signed root CA. */
  static async create(name: string, options: AuthorityOptions = {}): Promise<Authority> {
    const keys = await makeKeys();
    const certificate = await x509.X509CertificateGenerator.createSelfSigned({
      ...basics(options),
      name,
      keys,
      extensions: [...signs(), ...(options.extensions ?? [])],
    });
    return new Authority(keys, certificate, options.namesKey ?? false);
  }

  /** The CA's own certificate, in PEM. */
  get cert(): string {
    return `${this.#certificate.toString("pem")}\n`;
  }

  /** Creates an intermediate CA signed by this one. */
  async delegate(name: string, options: AuthorityOptions = {}): Promise<Authority> {
    const keys = await makeKeys();
    const certificate = await this.#sign(name, {
      ...options,
      keys,
      extensions: [...signs(), ...(options.extensions ?? [])],
    });
    return new Authority(keys, certificate, options.namesKey ?? false);
  }

  /** Issues a certificate for a client, a server or both. */
  async issue(name: string, options: IssueOptions = {}): Promise<Issued> {
    const keys = await makeKeys();
    const names = (options.hosts ?? []).map(
      (value) => ({ type: /^[\d.]+$|:/.test(value) ? "ip" : "dns", value }) as const,
    );
    const alternatives = names.length === 0 ? [] : [new x509.SubjectAlternativeNameExtension(names)];
    const extensions = [...alternatives, ...(options.extensions ?? [])];
    const certificate = await this.#sign(name, { ...options, keys, extensions });
    const key = KeyObject.from(keys.privateKey as webcrypto.CryptoKey).export({ type: "pkcs8", format: "pem" });
    return { cert: `${certificate.toString("pem")}\n`, key: key.toString() };
  }

  /** Returns a certificate revocation list (CRL) in DER. Pass a past `nextUpdate` to get an expired list. */
  async revoke(serials: readonly string[], nextUpdate = farAhead): Promise<Uint8Array> {
    const list = await x509.X509CrlGenerator.create({
      issuer: this.#certificate.subject,
      thisUpdate: longAgo,
      nextUpdate,
      signingKey: this.#keys.privateKey,
      signingAlgorithm: algorithm,
      entries: serials.map((serialNumber) => ({ serialNumber, revocationDate: longAgo })),
    });
    return new Uint8Array(list.rawData);
  }

  async #sign(
    name: string,
    options: IssueOptions & { readonly keys: webcrypto.CryptoKeyPair },
  ): Promise<x509.X509Certificate> {
    const ownKey = this.#namesKey ? [await x509.AuthorityKeyIdentifierExtension.create(this.#keys.publicKey)] : [];
    return x509.X509CertificateGenerator.create({
      ...basics(options),
      subject: name,
      issuer: this.#certificate.subject,
      publicKey: options.keys.publicKey,
      signingKey: this.#keys.privateKey,
      extensions: [...ownKey, ...(options.extensions ?? [])],
    });
  }
}

function basics({ serial, notAfter = farAhead }: IssueOptions) {
  const numbered = serial === undefined ? {} : { serialNumber: serial };
  return { ...numbered, notBefore: longAgo, notAfter, signingAlgorithm: algorithm };
}

function signs(): x509.Extension[] {
  const usages = x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign;
  return [new x509.BasicConstraintsExtension(true, undefined, true), new x509.KeyUsagesExtension(usages)];
}

async function makeKeys(): Promise<webcrypto.CryptoKeyPair> {
  return (await webcrypto.subtle.generateKey(algorithm, true, ["sign", "verify"])) as webcrypto.CryptoKeyPair;
}
