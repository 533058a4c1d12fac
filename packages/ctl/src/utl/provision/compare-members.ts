/**
 * Compares a cluster's folder with what its members report. No finding means that every member of the cluster admits
 * exactly the certificates that the folder's CAs have signed and that are not revoked, and will after a restart.
 */
import { type CertificateFacts, certificateWarningMsDefault, type PortTls, serialOf } from "@etcd-ts/server";
import { goQuote } from "../../text/index.ts";
import { revokedInFiles } from "./catch-up.ts";
import { caBundle, caPaths, readCa, trustedCas } from "./cluster-cas.ts";
import type { ClusterDraft } from "./cluster-draft.ts";
import {
  type CaKind,
  type CertificateName,
  caKinds,
  certificatesOf,
  clusterNameOf,
  type Issued,
  knownGenerations,
  type Member,
} from "./cluster-record.ts";
import { serverHostsOf } from "./holder-files.ts";
import { clientUrlOf, parseHost, peerUrlOf } from "./hosts.ts";
import { type Sighting, strangersIn } from "./member-probes.ts";
import { unenforced, unrecorded } from "./revocations.ts";

/** The kind of a finding, which decides the step that resolves it. */
export type Cause =
  /** The folder has revocations to catch up on. */
  | "folder behind"
  /** A member uses a CA whose key the folder lacks. */
  | "foreign CA"
  /** A certificate expires, or the folder has no record of the one in use. */
  | "renew"
  /** A member lacks the folder's current files. */
  | "copy"
  /** The message has its own remedy. */
  | "other"
  /** A member could not be checked. */
  | "unknown";

/** One disagreement, or one thing that could not be checked. */
export interface Finding {
  readonly cause: Cause;
  readonly message: string;
  /** The member that it concerns, if it concerns one. */
  readonly member?: Member;
  /** The names in the member's certificate that a renewal would drop. */
  readonly lostSans?: readonly string[];
}

/** Returns all findings about the folder and the members, without duplicates. */
export function compareMembers(draft: ClusterDraft, sightings: readonly Sighting[]): Finding[] {
  const ofMembers = sightings.flatMap((sighting) =>
    Array.from(checkMember(draft, sighting), (finding) => ({ ...finding, member: sighting.member })),
  );
  const findings = [...checkFolder(draft), ...ofMembers, ...checkMemberLists(draft, sightings)];
  return [...new Map(findings.map((finding) => [finding.message, finding])).values()];
}

function* checkFolder(draft: ClusterDraft): Iterable<Finding> {
  if (caKinds.some((kind) => unrecorded(draft, kind, revokedInFiles(draft, kind)).length > 0))
    yield { cause: "folder behind", message: `the members' folders have revocations that ${draft.shown("ca")} lacks` };

  for (const id of trustedCas(draft)) {
    const expiresMs = draft.pki.expiryOf(readCa(draft, id).cert);
    yield* checkExpiry(draft, { path: caPaths(id).cert, expiresMs, warningMs: certificateWarningMsDefault });
  }

  for (const holder of draft.record.holders) {
    // A short-lived certificate is reported only in the last quarter of its validity.
    const warningMs = Math.min(certificateWarningMsDefault, holder.validityMs / 4);
    for (const name of certificatesOf(holder)) {
      const expiresMs = issuedTo(draft, holder.folder, name).at(-1)?.expiresMs ?? 0;
      yield* checkExpiry(draft, { path: `${holder.folder}/tls/${name}.crt`, expiresMs, warningMs });
    }
  }
}

function* checkExpiry(
  draft: ClusterDraft,
  { path, expiresMs, warningMs }: { path: string; expiresMs: number; warningMs: number },
): Iterable<Finding> {
  const leftMs = expiresMs - draft.nowMs;
  if (leftMs >= warningMs) return;
  yield {
    cause: "renew",
    message: `${draft.shown(path)} ${leftMs > 0 ? "expires" : "expired"} on ${dateOf(expiresMs)}`,
  };
}

function* checkMember(draft: ClusterDraft, sighting: Sighting): Iterable<Finding> {
  const { member, ports, report, memberList } = sighting;
  for (const kind of caKinds) yield* checkHandshake(draft, sighting, kind);
  if (!ports.peer.ok) return;

  if (report === undefined) {
    yield { cause: "unknown", message: `${member.name}: it does not report which CAs and revocations it uses` };
    return;
  }
  if (memberList === undefined) yield { cause: "unknown", message: `${member.name} has not joined the cluster yet` };

  const { clusterName } = report;
  if (clusterName !== undefined && clusterName !== clusterNameOf(draft.record)) {
    const fact =
      `${member.name} has the cluster name ${goQuote(clusterName)}, ` +
      `so a member from ${draft.shown()} could not join`;
    const command = `etcdutl init ${draft.shown()} --cluster-name NAME`;
    const remedy = `If the cluster was restored under that name, run: ${command}`;
    yield { cause: "other", message: `${fact}. ${remedy}` };
  }

  for (const kind of caKinds) {
    const tls = report[kind];
    if (tls === undefined)
      yield { cause: "unknown", message: `${member.name} has not opened its ${kind} port with TLS` };
    else yield* checkPort(draft, { member, kind, tls });
  }
  yield* checkSans(draft, sighting);
}

/** Finds the names that a member was given after the backup that the folder is from. */
function* checkSans(draft: ClusterDraft, { member, ports, report }: Sighting): Iterable<Finding> {
  const serial = report?.client?.certificate.serial;
  // A recorded certificate has other names only if the operator has removed them since.
  const isRecorded = issuedTo(draft, member.folder, "server").some((one) => serialOf(one.serial) === serial);
  if (isRecorded || !ports.client.ok) return;

  const hosts = (ports.client.hosts ?? []).flatMap((host) => parseHost(host) ?? []);
  const lostSans = hosts.filter((host) => !serverHostsOf(member).includes(host));
  if (lostSans.length === 0) return;

  const message = `${member.name} is also certified as ${lostSans.join(", ")}, which ${draft.shown("ca")} lacks`;
  yield { cause: "renew", message, lostSans };
}

function* checkHandshake(draft: ClusterDraft, { member, ports }: Sighting, kind: CaKind): Iterable<Finding> {
  const result = ports[kind];
  if (result.ok) return;

  const port = `${member.name} at ${kind === "peer" ? peerUrlOf(member) : clientUrlOf(member)}`;
  if (result.rejection === "unknown CA")
    yield { cause: "foreign CA", message: `${port} has a certificate of a CA that ${draft.shown("ca")} lacks` };
  else if (result.rejection !== undefined)
    yield { cause: "copy", message: `${port} has an invalid certificate: ${result.error}` };
  else if (result.isClosed)
    yield { cause: "unknown", message: `${port} closes the connection, so it may not trust the folder's CA` };
  else yield { cause: "unknown", message: `${port} is unreachable: ${result.error}` };
}

interface Port {
  readonly member: Member;
  readonly kind: CaKind;
  readonly tls: PortTls;
}

function* checkPort(draft: ClusterDraft, port: Port): Iterable<Finding> {
  const { member, kind, tls } = port;
  const subject = `the ${kind} port of ${member.name}`;

  for (const error of Object.values(tls.errors))
    yield { cause: "other", message: `${subject} cannot use a file: ${error}. Correct it, or its owner and mode` };
  if (tls.hasAllowlist)
    yield { cause: "unknown", message: `${subject} has a list of allowed names, which may reject valid certificates` };

  yield* checkOwnCertificate(draft, port, subject);
  yield* checkCas(draft, port, subject);
  yield* checkRevocations(draft, port, subject);
}

function* checkOwnCertificate(draft: ClusterDraft, { member, kind, tls }: Port, subject: string): Iterable<Finding> {
  const issued = issuedTo(draft, member.folder, kind === "peer" ? "peer" : "server");
  const at = issued.findIndex(({ serial }) => serialOf(serial) === tls.certificate.serial);

  if (at < 0) {
    yield { cause: "renew", message: `${subject} uses a certificate that ${draft.shown("ca")} has no record of` };
  } else if (at < issued.length - 1) {
    const expiry = dateOf(tls.certificate.expiresMs);
    yield { cause: "copy", message: `${subject} still uses an earlier certificate, which expires on ${expiry}` };
  }
}

function* checkCas(draft: ClusterDraft, { kind, tls }: Port, subject: string): Iterable<Finding> {
  const { pki, record } = draft;
  const known = knownGenerations(record).flatMap((generation) =>
    pki.describe(readCa(draft, { kind, generation }).cert),
  );
  const foreign = tls.cas.filter(({ keyId }) => !known.some((ca) => ca.keyId === keyId));
  for (const ca of foreign)
    yield { cause: "foreign CA", message: `${subject} trusts a CA that ${draft.shown("ca")} lacks: ${ca.subject}` };

  const idsOf = (cas: readonly CertificateFacts[]) => String(cas.map(({ keyId, serial }) => keyId + serial).sort());
  if (tls.cas.length === 0)
    yield { cause: "other", message: `${subject} has no trusted CA file: set trusted-ca-file in its etcd.yaml` };
  else if (foreign.length === 0 && idsOf(tls.cas) !== idsOf(pki.describe(caBundle(draft, kind))))
    yield { cause: "copy", message: `${subject} does not have the current CA file` };
}

function* checkRevocations(draft: ClusterDraft, { kind, tls }: Port, subject: string): Iterable<Finding> {
  if (tls.crlFile === "") {
    yield { cause: "other", message: `${subject} has no revocation list: set crl-file in its etcd.yaml` };
    return;
  }

  if (unrecorded(draft, kind, tls.revoked).length > 0)
    yield { cause: "folder behind", message: `${subject} enforces revocations that ${draft.shown("ca")} lacks` };

  const lacking = unenforced(draft, kind, tls.revoked);
  if (lacking.length > 0)
    yield { cause: "copy", message: `${subject} still admits ${holdersOf(draft, lacking)}: it reads ${tls.crlFile}` };
  else if (tls.missingFromCrl > 0)
    yield { cause: "copy", message: `${subject} has an outdated revocation list in ${tls.crlFile}` };
}

/** Describes whose certificates some revocations concern. */
function holdersOf({ pki, record }: ClusterDraft, serials: readonly string[]): string {
  const isConcerned = ({ folder, serial }: Issued) =>
    serials.some((one) => one === serialOf(serial) || one.includes(pki.holderIdOf(folder)));
  const folders = new Set(record.issued.filter(isConcerned).map(({ folder }) => folder));
  return folders.size === 0 ? "revoked certificates" : `the revoked certificates of ${[...folders].join(", ")}`;
}

function* checkMemberLists(draft: ClusterDraft, sightings: readonly Sighting[]): Iterable<Finding> {
  const listed = sightings.flatMap(({ memberList }) => memberList ?? []);
  if (listed.length === 0) return;

  for (const name of strangersIn(draft, listed)) {
    const remedy = 'remove it from the cluster, or add it with "etcdutl init"';
    yield {
      cause: "other",
      message: `the cluster has a member ${goQuote(name)} that ${draft.shown()} lacks: ${remedy}`,
    };
  }

  for (const { member, ports } of sightings) {
    const { name } = member;
    const entry = listed.find((one) => one.name === name || one.peerUrls.includes(peerUrlOf(member)));
    if (entry === undefined) {
      const remedy = `Start it, or run: etcdutl cert revoke ${draft.shown()} ./${name}`;
      yield { cause: "other", message: `${name} has valid certificates, but is not in the cluster. ${remedy}` };
    } else if (!ports.peer.ok && !entry.peerUrls.includes(peerUrlOf(member))) {
      const remedy = `Move it, or run: etcdutl cert renew ${draft.shown()} ${name}=HOST`;
      yield { cause: "other", message: `the cluster knows ${name} at ${entry.peerUrls.join(",")}. ${remedy}` };
    }
  }
}

/** Returns the certificates with one file name that a holder was issued, oldest first. */
function issuedTo({ record }: ClusterDraft, folder: string, name: CertificateName): Issued[] {
  return record.issued.filter((one) => one.folder === folder && one.name === name);
}

function dateOf(timeMs: number): string {
  return new Date(timeMs).toISOString().slice(0, 10);
}
