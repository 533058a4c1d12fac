/** A member in the model of the certificate folder: the files on its host, what it has loaded, and whom it admits. */
import { type PortTls, RevokedSerials } from "@etcd-ts/server";
import { type CaKind, caKinds } from "../cluster-record.ts";
import { certificatesIn, type FakeCertificate, serialsIn } from "./fake-pki.ts";

/** A member that reloads its files as the server does. */
export class ModelMember {
  readonly name: string;
  isUp = true;
  /** The file that arrived with an owner or mode that keeps the member from reading it. */
  unreadable: string | undefined;
  /** For the oracle: the revocations, by number, that the files on the host stem from, and those that it has loaded. */
  readonly revocations = { copied: new Set<number>(), loaded: new Set<number>() };
  readonly #disk = new Map<string, string>();
  readonly #loaded = new Map<string, string>();
  readonly #memory: Record<CaKind, string[]> = { client: [], peer: [] };

  constructor(name: string) {
    this.name = name;
  }

  /** Replaces a file of the host's `tls` folder. */
  receive(file: string, content: string): void {
    this.#disk.set(file, content);
    if (this.unreadable === file) this.unreadable = undefined;
  }

  /** Loads the files that are readable, as a running member does before a connection. */
  reload(): void {
    for (const [file, content] of this.#disk) if (file !== this.unreadable) this.#loaded.set(file, content);

    for (const kind of caKinds) this.#memory[kind] = this.#revoked(kind).toList();
    if (!this.unreadable?.endsWith(".crl")) for (const one of this.revocations.copied) this.revocations.loaded.add(one);
  }

  /** Stops and starts the member. It stays down if it cannot read a file. */
  restart(): void {
    this.isUp = this.unreadable === undefined;
    if (this.isUp) this.reload();
  }

  /** Drops the remembered revocations. Only a planted defect does that. */
  forget(): void {
    for (const kind of caKinds) this.#memory[kind] = [];
  }

  /** Returns the certificate that a port presents. */
  certificate(kind: CaKind): FakeCertificate {
    return certificatesIn(this.#loaded.get(kind === "peer" ? "peer.crt" : "server.crt") ?? "")[0]!;
  }

  /** Returns whether a port accepts a certificate. */
  admits(kind: CaKind, certificate: FakeCertificate, nowMs: number): boolean {
    const isRevoked = this.#revoked(kind).covers(certificate.serial);
    return !isRevoked && verify(certificate, this.#cas(kind), nowMs) === "valid";
  }

  /** Returns what the member reports about a port. */
  report(kind: CaKind): PortTls {
    const revoked = this.#revoked(kind).toList();
    const listed = new RevokedSerials(this.#listed(kind));
    return {
      certificate: this.certificate(kind),
      cas: this.#cas(kind),
      hasAllowlist: false,
      crlFile: `/${kind}.crl`,
      revoked,
      missingFromCrl: revoked.filter((serial) => !listed.covers(serial)).length,
      errors: this.unreadable?.startsWith(kind) ? { crl: `EACCES ${this.unreadable}` } : {},
    };
  }

  #cas(kind: CaKind): FakeCertificate[] {
    return certificatesIn(this.#loaded.get(`${kind}-ca.crt`) ?? "");
  }

  #listed(kind: CaKind): string[] {
    return serialsIn(this.#loaded.get(`${kind}.crl`) ?? "");
  }

  #revoked(kind: CaKind): RevokedSerials {
    return new RevokedSerials([...this.#listed(kind), ...this.#memory[kind]]);
  }
}

/** Returns the result of verifying a certificate against some CAs. */
export function verify(
  certificate: FakeCertificate,
  cas: readonly FakeCertificate[],
  nowMs: number,
): "valid" | "invalid" | "unknown CA" {
  const issuer = cas.find(({ keyId }) => keyId === certificate.issuerKey);
  if (issuer === undefined) return "unknown CA";
  return Math.min(issuer.expiresMs, certificate.expiresMs) > nowMs ? "valid" : "invalid";
}
