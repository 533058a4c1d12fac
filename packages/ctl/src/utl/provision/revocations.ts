/**
 * The serial numbers and revocations of a cluster's folder. A serial number names its holder and that holder's
 * enrollment, so a revocation also covers certificates that the folder has no record of. See `RevokedSerials`.
 */
import { composeSerial, RevokedSerials } from "@etcd-ts/server";
import type { ClusterDraft } from "./cluster-draft.ts";
import { addRevocations, type CaKind, caKindOf, caKinds, revokedSerials } from "./cluster-record.ts";

/** One enrollment of the member or user with a folder. */
interface Enrollment {
  readonly folder: string;
  readonly enrolledMs: number;
}

/** Returns a new serial number for a certificate of an enrollment. */
export function newSerial({ pki }: ClusterDraft, { folder, enrolledMs }: Enrollment): string {
  return composeSerial({ holderId: pki.holderIdOf(folder), enrolledMs, random: pki.randomHex(7) });
}

/** Returns the earliest enrollment time of a member or user that no known revocation covers. */
export function firstValidEnrollmentMs({ pki, record }: ClusterDraft, folder: string): number {
  const holderId = pki.holderIdOf(folder);
  return 1 + Math.max(...caKinds.map((kind) => revokedSerials(record, kind).revokedUntilMs(holderId)));
}

/** Revokes an enrollment and all earlier ones of its holder, on the ports of the given kinds. */
export function revokeEnrollment(draft: ClusterDraft, enrollment: Enrollment, kinds: readonly CaKind[]): void {
  const { record, nowMs } = draft;
  const issued = record.issued.filter(({ folder }) => folder === enrollment.folder);
  for (const one of issued) one.revokedMs ??= nowMs;

  for (const kind of kinds) {
    // Release 1.2 issued random serial numbers, which only their own entries revoke.
    const own = issued.filter(({ name }) => caKindOf(name) === kind).map(({ serial }) => serial);
    addRevocations(record, { kind, serials: [newSerial(draft, enrollment), ...own], revokedMs: nowMs });
  }
}

/** Returns the serial numbers among `serials` that the folder's revocations of one kind do not cover. */
export function unrecorded({ record }: ClusterDraft, kind: CaKind, serials: readonly string[]): string[] {
  const recorded = revokedSerials(record, kind);
  return serials.filter((serial) => !recorded.covers(serial));
}

/** Returns the folder's revocations of one kind that `serials` do not cover. */
export function unenforced({ record }: ClusterDraft, kind: CaKind, serials: readonly string[]): string[] {
  const enforced = new RevokedSerials(serials);
  return revokedSerials(record, kind)
    .toList()
    .filter((serial) => !enforced.covers(serial));
}
