/**
 * `DIR/ca/cluster.json`: the members and users of a cluster, and the certificates that they were issued. It lets `etcdutl cert` work after
 * their folders have been moved to other machines. It holds no secret.
 */

/** The path of the cluster record, relative to the cluster's folder. */
export const recordPath = "ca/cluster.json";

/** The kind of a CA. The client CA signs the certificates of client ports and users, and the peer CA signs those of peer ports. */
export type CaKind = "client" | "peer";

/** Both kinds of CA, which are created and rotated together. */
export const caKinds: readonly CaKind[] = ["client", "peer"];

/** The base name of a certificate and its key in a `tls` folder. */
export type CertificateName = "server" | "peer" | "client";

/** A member's name, host and ports. */
export interface MemberAddress {
  readonly name: string;
  /** A DNS name, or an IP address without brackets. */
  readonly host: string;
  readonly clientPort: number;
  readonly peerPort: number;
  /** Port of the metrics listener, or 0 if there is none. */
  readonly metricsPort: number;
}

/** A member of the cluster. Its folder is named after it. */
export interface Member extends MemberAddress {
  readonly kind: "member";
  readonly folder: string;
  /** Additional host names and addresses at which clients reach the member. */
  readonly sans: readonly string[];
  /** The number of initial members, or 0 for a member that was added later. */
  readonly bootstrapExpect: number;
  validityMs: number;
}

/** A user of the cluster, who has a client certificate. */
export interface User {
  readonly kind: "user";
  readonly folder: string;
  readonly name: string;
  /** Whether the certificate is for a browser. Such a certificate has no common name, and so does not log in as any user. */
  readonly isBrowser: boolean;
  validityMs: number;
}

/** A member or user, each of which has a folder with certificates. */
export type Holder = Member | User;

/**
 * A certificate that was issued. It stays in the cluster record at least until it expires, so that it can be revoked after a renewal
 * has replaced it.
 */
export interface Issued {
  readonly folder: string;
  readonly name: CertificateName;
  readonly serial: string;
  /** The generation of the CA that signed this certificate. */
  readonly generation: number;
  readonly expiresMs: number;
  revokedMs?: number;
}

/** The settings that all members share. An empty URL turns its feature off. */
export interface ClusterSettings {
  readonly name: string;
  readonly witnessUrl: string;
  readonly backupUrl: string;
  readonly compactionRetention: string;
  readonly skipsPeerSanVerification: boolean;
}

/** The steps of a CA rotation, in order. `none` means that no rotation is in progress. */
export const rotationSteps = ["none", "trust", "clients", "members", "retire"] as const;

/** The last step of a CA rotation whose files were written. */
export type RotationStep = (typeof rotationSteps)[number];

/** The whole content of `ca/cluster.json`. */
export interface ClusterRecord {
  readonly format: 1;
  readonly settings: ClusterSettings;
  /**
   * The generation of the current client and peer CAs. A rotation creates CAs of the next generation, and increments this field
   * when it ends.
   */
  generation: number;
  rotation: RotationStep;
  holders: Holder[];
  issued: Issued[];
}

/** Returns the members of the cluster, in the order of their creation. */
export function membersOf({ holders }: ClusterRecord): Member[] {
  return holders.filter((holder) => holder.kind === "member");
}

/** Returns the users in the cluster record, with the administrator first. */
export function usersOf({ holders }: ClusterRecord): User[] {
  return holders.filter((holder) => holder.kind === "user");
}

/** Returns the generations of the CAs that are trusted now, oldest first. */
export function trustedGenerations({ generation, rotation }: ClusterRecord): number[] {
  if (rotation === "none") return [generation];
  return rotation === "retire" ? [generation + 1] : [generation, generation + 1];
}

/**
 * Returns the generation of the CA that currently signs the certificates of a member or user. A rotation moves users to the new CA
 * before members.
 */
export function issuingGeneration({ generation, rotation }: ClusterRecord, { kind }: Holder): number {
  const firstStep = kind === "user" ? "clients" : "members";
  return rotationSteps.indexOf(rotation) >= rotationSteps.indexOf(firstStep) ? generation + 1 : generation;
}

/** Returns the kind of CA that signs a certificate. */
export function caKindOf(name: CertificateName): CaKind {
  return name === "peer" ? "peer" : "client";
}

/** Returns the names of the certificates that a member or user has. */
export function certificatesOf({ kind }: Holder): CertificateName[] {
  return kind === "member" ? ["server", "peer"] : ["client"];
}

/** Parses the text of `cluster.json`. Returns undefined if it is corrupt or has an unknown format. */
export function parseRecord(text: string): ClusterRecord | undefined {
  try {
    const record = JSON.parse(text) as ClusterRecord;
    const isComplete =
      typeof record.settings.name === "string" &&
      Number.isInteger(record.generation) &&
      rotationSteps.includes(record.rotation) &&
      Array.isArray(record.issued) &&
      membersOf(record).length > 0;
    return record.format === 1 && isComplete ? record : undefined;
  } catch {
    return undefined;
  }
}
