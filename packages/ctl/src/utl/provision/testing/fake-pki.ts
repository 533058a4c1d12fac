/**
 * A `Pki` without cryptography, for the model of the certificate folder. Each certificate or list is one line of JSON.
 */
import { type CertificateFacts, serialOf } from "@etcd-ts/server";
import type { CaRequest, CertificateRequest, Credentials, Pki } from "../../../ports/index.ts";

/** A certificate of `FakePki`. A key is its own key ID. */
export interface FakeCertificate extends CertificateFacts {
  readonly issuerKey: string;
  readonly hosts: readonly string[];
}

/** Returns the certificates in a file's content. */
export function certificatesIn(text: string): FakeCertificate[] {
  return linesIn(text);
}

/** Returns the serial numbers of the revocation lists in a file's content. */
export function serialsIn(text: string): string[] {
  return linesIn<string[]>(text).flat();
}

function linesIn<Line>(text: string): Line[] {
  return text
    .split("\n")
    .filter((line) => line !== "")
    .map((line) => JSON.parse(line) as Line);
}

/** Creates keys and random numbers from a counter, so that a run is reproducible. */
export class FakePki implements Pki {
  readonly #holderIds = new Map<string, string>();
  #count = 0;

  createKey(): string {
    return `key ${++this.#count}`;
  }

  randomHex(byteCount: number): string {
    return (++this.#count).toString(16).padStart(2 * byteCount, "0");
  }

  holderIdOf(folder: string): string {
    const id = this.#holderIds.get(folder) ?? this.randomHex(6);
    this.#holderIds.set(folder, id);
    return id;
  }

  async createCa({ key, commonName, notAfterMs }: CaRequest): Promise<string> {
    const identity = { subject: `CN=${commonName}`, serial: serialOf(this.randomHex(4)), keyId: key };
    return lineOf({ ...identity, expiresMs: notAfterMs, issuerKey: key, hosts: [] });
  }

  async issue({ name, serial, key, notAfterMs, hosts }: CertificateRequest, ca: Credentials): Promise<string> {
    const identity = { subject: name, serial: serialOf(serial), keyId: key };
    return lineOf({ ...identity, expiresMs: notAfterMs, issuerKey: ca.key, hosts });
  }

  async createCrl({ revoked }: Parameters<Pki["createCrl"]>[0]): Promise<string> {
    return `${JSON.stringify(revoked.map(({ serial }) => serialOf(serial)))}\n`;
  }

  expiryOf(cert: string): number {
    return certificatesIn(cert)[0]?.expiresMs ?? 0;
  }

  describe(certs: string): CertificateFacts[] {
    return certificatesIn(certs);
  }

  revokedIn(lists: string): string[] {
    return serialsIn(lists);
  }

  isPair({ cert, key }: Credentials): boolean {
    return certificatesIn(cert)[0]?.keyId === key;
  }
}

function lineOf(certificate: FakeCertificate): string {
  return `${JSON.stringify(certificate)}\n`;
}
