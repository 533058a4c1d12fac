/**
 * Brings a folder that was restored from a backup up to date. The evidence is in the members' folders, which are newer
 * if only `ca/` was restored, or in what the running members report.
 */

import { commandError } from "../../ports/index.ts";
import type { UtlSession } from "../utl-session.ts";
import { extendCas, writeTrust } from "./cluster-cas.ts";
import { type ClusterDraft, type DraftUse, withDraft } from "./cluster-draft.ts";
import {
  addRevocations,
  type CaKind,
  caKindOf,
  caKinds,
  certificatesOf,
  type Holder,
  membersOf,
  revokedSerials,
  serversOf,
  trustedGenerations,
} from "./cluster-record.ts";
import { copyText } from "./copy-text.ts";
import { issueCertificates } from "./holder-files.ts";
import { revokeEnrollment, unrecorded } from "./revocations.ts";

/** The facts about the cluster that come from outside the cluster record. */
export interface Evidence {
  /** Returns the serial numbers that are known to be revoked on one kind of port. */
  revoked(kind: CaKind): readonly string[];
  /** The names in the running cluster's member list. */
  readonly memberNames?: readonly string[];
}

/** The changes that `adoptRevocations` has made. */
export interface Adoption {
  readonly text: string;
  /** The members and users that have new files. */
  readonly changed: readonly Holder[];
}

/**
 * Like `withDraft`, for a command that changes the folder. It cannot undo what the members' folders already contain.
 */
export function changeFolder(session: UtlSession, { create, use }: DraftUse): Promise<void> {
  return withDraft(session, {
    ...(create && { create }),
    use: async (draft) => {
      refuseOlderCas(draft);
      const adopted = await adoptRevocations(draft, { revoked: (kind) => revokedInFiles(draft, kind) });

      await use(draft);
      if (adopted !== undefined) session.shell.err(`\nWarning: ${adopted.text}${copyText(draft, adopted.changed)}`);
    },
  });
}

/** Returns the serial numbers in the revocation lists of one kind in the members' folders. */
export function revokedInFiles(draft: ClusterDraft, kind: CaKind): string[] {
  const lists = membersOf(draft.record).map(({ folder }) => draft.read(`${folder}/tls/${kind}.crl`) ?? "");
  return [...new Set(lists)].flatMap((list) => draft.pki.revokedIn(list));
}

/** Throws if a member's folder has a CA of a later rotation than the cluster record. */
export function refuseOlderCas(draft: ClusterDraft): void {
  const newest = Math.max(...trustedGenerations(draft.record));

  for (const { folder } of membersOf(draft.record)) {
    const cas = draft.pki.describe(draft.read(`${folder}/tls/peer-ca.crt`) ?? "");
    if (cas.some(({ subject }) => Number(/CN=etcd peer CA (\d+)$/.exec(subject)?.[1]) > newest))
      throw commandError(
        `${draft.shown(`${folder}/tls`)} has a CA that ${draft.shown("ca")} lacks, because that is from before a ` +
          'rotation: restore a newer backup of it, or see "Replace a lost CA folder" in docs/certificates.md',
      );
  }
}

/**
 * Adds the revocations that the record lacks, and removes or re-enrolls the members and users that they concern.
 * Returns undefined if it lacks none.
 */
export async function adoptRevocations(draft: ClusterDraft, evidence: Evidence): Promise<Adoption | undefined> {
  const { record, nowMs } = draft;
  const missing = caKinds.map((kind) => ({ kind, serials: unrecorded(draft, kind, evidence.revoked(kind)) }));
  if (missing.every(({ serials }) => serials.length === 0)) return undefined;
  for (const { kind, serials } of missing) addRevocations(record, { kind, serials, revokedMs: nowMs });

  const lines = [`${draft.shown("ca")} lacked revocations that were made after its backup. It has them now.`];
  const replaced: Holder[] = [];
  for (const holder of record.holders.filter((one) => hasRevokedCertificate(draft, one))) {
    const { folder, enrolledMs = 0 } = holder;
    revokeEnrollment(draft, { folder, enrolledMs }, certificatesOf(holder).map(caKindOf));

    if (wasReplaced(draft, { holder, evidence })) {
      await extendCas(draft, nowMs + holder.validityMs);
      await issueCertificates(draft, { holder, keepsKeys: false });
      replaced.push(holder);
      lines.push(`  ${folder} had been revoked, and has new keys and certificates.`);
    } else {
      record.holders = record.holders.filter((other) => other !== holder);
      lines.push(`  ${folder} had been revoked, and is no longer listed. You can delete ${draft.shown(folder)}.`);
    }
  }

  const changed = [...new Set([...serversOf(record), ...replaced])];
  await writeTrust(draft, changed);
  return { text: `${lines.join("\n")}\n`, changed };
}

/** Returns whether a revocation covers one of a holder's certificates that the record lists as not revoked. */
function hasRevokedCertificate({ record }: ClusterDraft, { folder }: Holder): boolean {
  return record.issued.some(
    (one) =>
      one.folder === folder &&
      one.revokedMs === undefined &&
      revokedSerials(record, caKindOf(one.name)).covers(one.serial),
  );
}

/** Returns whether a revoked member or user is known to have stayed, with new keys. */
function wasReplaced(draft: ClusterDraft, { holder, evidence }: { holder: Holder; evidence: Evidence }): boolean {
  if (holder.folder === "admin") return true;

  const isOnlyMember = membersOf(draft.record).every((member) => member === holder);
  if (holder.kind === "member" && (isOnlyMember || evidence.memberNames?.includes(holder.name))) return true;

  return certificatesOf(holder).every((name) => {
    const [inFolder] = draft.pki.describe(draft.read(`${holder.folder}/tls/${name}.crt`) ?? "");
    return inFolder !== undefined && !revokedSerials(draft.record, caKindOf(name)).covers(inFolder.serial);
  });
}
