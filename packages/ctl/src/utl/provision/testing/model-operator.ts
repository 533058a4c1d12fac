/**
 * An operator in the model of the certificate folder, and the oracle that knows which certificates are valid. The
 * oracle tracks private keys, and does not use the serial numbers by which the commands and members decide.
 */
import assert from "node:assert/strict";
import type { CaKind } from "../cluster-record.ts";
import { certificatesIn, type FakeCertificate } from "./fake-pki.ts";
import { ModelMember, verify } from "./model-member.ts";
import { type Defect, ModelSite } from "./model-site.ts";

/** A certificate that has been in the folder, and that somebody may therefore hold. */
interface Held {
  readonly folder: string;
  readonly kind: CaKind;
  readonly certificate: FakeCertificate;
}

interface Backup {
  readonly files: ReadonlyMap<string, string>;
  readonly known: ReadonlySet<number>;
}

const adviceRoundsMax = 12;

/** Performs an operator's actions and mistakes on a `ModelSite`, and verifies each check that says OK. */
export class ModelOperator {
  readonly site: ModelSite;
  /** How often a check has said OK after a revocation. */
  okCount = 0;
  readonly #held = new Map<string, Held>();
  /** Each revocation: whom it concerns, and the keys that they had been given until then. */
  readonly #revocations: { readonly folder: string; readonly keys: ReadonlySet<string> }[] = [];
  /** The revocations, by number, of which the folder has a trace. */
  #known = new Set<number>();
  readonly #backups: Backup[] = [];

  constructor(defect: Defect) {
    this.site = new ModelSite(defect);
  }

  /** Runs a command, which may be refused. */
  async run(line: string): Promise<{ code: number; output: string }> {
    const result = await this.site.run(line);

    for (const [path, content] of this.site.files) {
      const [, folder, name] = /^(.*)\/tls\/(client|peer)\.crt$/.exec(path) ?? [];
      if (folder === undefined || this.#held.has(content)) continue;
      this.#held.set(content, { folder, kind: name as CaKind, certificate: certificatesIn(content)[0]! });
    }
    return result;
  }

  /** Adds members to the folder, installs them, and starts them. */
  async add(...names: readonly string[]): Promise<void> {
    for (const name of names) if (!this.#isListed(name)) this.site.delete(name);
    if ((await this.run(`init DIR ${names.map((name) => `${name}=${name}`).join(" ")}`)).code !== 0) return;

    for (const name of names) {
      if (!this.site.members.has(name)) this.site.members.set(name, new ModelMember(name));
      this.copy(name);
    }
  }

  async issue(name: string): Promise<void> {
    if (!this.#isListed(`users/${name}`)) this.site.delete(`users/${name}`);
    await this.run(`cert issue DIR ${name}`);
  }

  async revoke(folder: string, flag = "--force"): Promise<void> {
    const keys = new Set([...this.#held.values()].filter((one) => one.folder === folder).map(keyOf));
    if ((await this.run(`cert revoke DIR ./${folder} ${flag}`)).code !== 0) return;

    this.#known.add(this.#revocations.length);
    this.#revocations.push({ folder, keys });
  }

  /** Copies a member's `tls` folder to its host, except for the files that `isMissed` selects. */
  copy(name: string, isMissed = (_file: string) => false): void {
    const member = this.site.members.get(name);
    if (member === undefined || !this.#isListed(name)) return;

    for (const [path, content] of this.site.files) {
      const file = path.slice(`${name}/tls/`.length);
      if (path.startsWith(`${name}/tls/`) && !isMissed(file)) member.receive(file, content);
    }
    member.revocations.copied = new Set(isMissed("client.crl") || isMissed("peer.crl") ? [] : this.#known);
  }

  copyToAll(): void {
    for (const member of this.site.members.values()) {
      this.copy(member.name);
      this.site.reload(member);
    }
  }

  backUp(): void {
    this.#backups.push({ files: new Map(this.site.files), known: new Set(this.#known) });
  }

  /** Restores one of the backups: the whole folder, or only `ca/`, which leaves the members' revocation lists. */
  restore(choice: number, part: "all" | "ca"): void {
    const { files, known } = this.#backups[choice % this.#backups.length]!;
    if (part === "all") {
      this.site.files = new Map(files);
      this.#known = new Set(known);
      return;
    }

    this.site.delete("ca");
    for (const [path, content] of files) if (path.startsWith("ca/")) this.site.files.set(path, content);
  }

  /** Runs the check, and throws if it says OK although a member does not admit exactly the valid certificates. */
  async check(): Promise<{ code: number; output: string }> {
    const result = await this.run("cert check DIR");
    if (result.code !== 0) return result;

    for (const member of this.site.members.values()) {
      assert.ok(member.isUp, `OK, but ${member.name} could not be checked`);
      this.#expectExact(member);

      member.restart();
      assert.ok(member.isUp, `OK, but ${member.name} cannot restart`);
      this.#expectExact(member);
    }
    if (this.#revocations.length > 0) this.okCount++;
    return result;
  }

  #expectExact(member: ModelMember): void {
    const { files, record, members, nowMs } = this.site;

    // A revocation is lost only if the folder was restored before any of the present members had loaded it.
    const loaded = [...members.values()].flatMap(({ revocations }) => [...revocations.loaded]);
    const revokedKeys = new Set([...this.#known, ...loaded].flatMap((one) => [...this.#revocations[one]!.keys]));

    for (const [content, held] of this.#held) {
      const { folder, kind, certificate } = held;
      const trusted = this.#trustedCas(kind);
      const isInvalid = revokedKeys.has(keyOf(held)) || verify(certificate, trusted, nowMs) !== "valid";
      const isCurrent = this.#isListed(folder) && files.get(`${folder}/tls/${kind}.crt`) === content;
      const isRecorded = record.issued.some(({ serial }) => serial === certificate.serial);
      const isNeverRevoked = this.#revocations.every((one) => one.folder !== folder);

      const subject = `OK, but ${member.name} is wrong about ${folder} (${certificate.serial})`;
      const isAdmitted = member.admits(kind, certificate, nowMs);
      if (isInvalid) assert.ok(!isAdmitted, `${subject}: it admits an invalid certificate`);
      else if (isNeverRevoked || (isCurrent && isRecorded)) assert.ok(isAdmitted, `${subject}: it rejects a valid one`);
    }
  }

  /** Returns the CAs that must be trusted in the folder's present step of a rotation. */
  #trustedCas(kind: CaKind): FakeCertificate[] {
    const { generation, rotation } = this.site.record;
    const generations = [
      ...(rotation === "retire" ? [] : [generation]),
      ...(rotation === "none" ? [] : [generation + 1]),
    ];
    return generations.flatMap((one) => certificatesIn(this.site.files.get(`ca/${kind}-ca-${one}.crt`) ?? ""));
  }

  /** Starts and upgrades all members, then follows the check's advice. Throws unless the check then says OK. */
  async repair(): Promise<void> {
    for (const member of this.site.members.values()) {
      member.unreadable = undefined;
      member.restart();
    }

    for (let round = 0; ; round++) {
      const { code, output } = await this.check();
      if (code === 0) return;

      assert.ok(round < adviceRoundsMax, `the advice does not lead to OK:\n${output}`);
      await this.#follow(output);
    }
  }

  async #follow(advice: string): Promise<void> {
    const [, stranger] = /has a member "(\w+)" that/.exec(advice) ?? [];
    const [, absent] = /(\w+) has valid certificates, but is not in the cluster/.exec(advice) ?? [];
    const [, command] = /etcdutl (cert check DIR --update-folder|cert renew DIR)$/m.exec(advice) ?? [];

    const { output } = command === undefined ? { output: advice } : await this.run(command);
    if (output.includes("Replace a lost CA folder")) await this.#replaceFolder();
    else if (stranger !== undefined) await this.add(stranger);
    else if (absent !== undefined) await this.revoke(absent);

    if (!output.includes("Copy nothing yet")) this.copyToAll();
  }

  /** Follows the manual's steps for a lost CA folder. */
  async #replaceFolder(): Promise<void> {
    this.site.files = new Map();
    this.#known = new Set();
    this.#backups.length = 0;
    await this.add(...this.site.members.keys());
    this.backUp();
  }

  #isListed(folder: string): boolean {
    return this.site.files.size > 0 && this.site.record.holders.some((holder) => holder.folder === folder);
  }
}

function keyOf({ certificate }: Held): string {
  return certificate.keyId;
}
