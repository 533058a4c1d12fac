/** The certificate authorities (CAs) in `DIR/ca`, and the files through which members and users trust them. */
import { type Credentials, commandError, type Period } from "../../ports/index.ts";
import type { ClusterDraft } from "./cluster-draft.ts";
import { type CaKind, caKindOf, caKinds, type Holder, knownGenerations, trustedGenerations } from "./cluster-record.ts";

/** Identifies one CA of a cluster. */
export interface CaId {
  readonly kind: CaKind;
  readonly generation: number;
}

/** The number of milliseconds in a day. */
export const dayMs = 86_400_000;
const caValidityMs = 3650 * dayMs;
/** The time by which certificates are backdated, so that a machine whose clock is behind accepts them at once. */
const backdatingMs = dayMs;

/**
 * Returns the validity period of a certificate that is issued now. The expiry is rounded up, because X.509 stores whole
 * seconds.
 */
export function periodOf({ nowMs }: ClusterDraft, validityMs: number): Period {
  return { notBeforeMs: nowMs - backdatingMs, notAfterMs: Math.ceil((nowMs + validityMs) / 1000) * 1000 };
}

/** Returns the paths of a CA's certificate and key. */
export function caPaths({ kind, generation }: CaId): Credentials {
  return { cert: `ca/${kind}-ca-${generation}.crt`, key: `ca/${kind}-ca-${generation}.key` };
}

/** Returns a CA's certificate and key. Throws if they are missing or damaged. */
export function readCa(draft: ClusterDraft, id: CaId): Credentials {
  const paths = caPaths(id);
  const ca = { cert: draft.readRequired(paths.cert), key: draft.readRequired(paths.key) };
  if (!draft.pki.isPair(ca))
    throw commandError(
      `${draft.shown(paths.key)} is not the key of ${draft.shown(paths.cert)}: restore both from your copy`,
    );
  return ca;
}

/** Creates the client CA and the peer CA of a generation. */
export async function createCas(draft: ClusterDraft, generation: number): Promise<void> {
  for (const kind of caKinds) {
    const key = draft.pki.createKey();
    draft.write(caPaths({ kind, generation }).key, key);
    await signCa(draft, { id: { kind, generation }, key });
  }
}

/**
 * Renews the trusted CAs that expire before `untilMs`, and returns whether there were any. A renewed CA keeps its key
 * and subject, so either of its certificates verifies everything that it has issued, and the files can be distributed
 * in any order.
 */
export async function extendCas(draft: ClusterDraft, untilMs: number): Promise<boolean> {
  let isExtended = false;
  for (const id of trustedCas(draft)) {
    const { cert, key } = readCa(draft, id);
    if (draft.pki.expiryOf(cert) >= untilMs) continue;
    await signCa(draft, { id, key });
    isExtended = true;
  }
  return isExtended;
}

/** Returns the CAs that are trusted now. */
export function trustedCas({ record }: ClusterDraft): CaId[] {
  return trustedGenerations(record).flatMap((generation) => caKinds.map((kind) => ({ kind, generation })));
}

async function signCa(draft: ClusterDraft, { id, key }: { id: CaId; key: string }): Promise<void> {
  const cert = await draft.pki.createCa({
    ...periodOf(draft, caValidityMs),
    key,
    organization: draft.record.settings.name,
    commonName: `etcd ${id.kind} CA ${id.generation}`,
  });
  draft.write(caPaths(id).cert, cert);
}

/** Returns the certificates of the trusted CAs of one kind, as one PEM file. */
export function caBundle(draft: ClusterDraft, kind: CaKind): string {
  return trustedGenerations(draft.record)
    .map((generation) => readCa(draft, { kind, generation }).cert)
    .join("");
}

/**
 * Writes the trusted CA certificates into the folder of each given member or user. Servers also get the revocation
 * lists.
 */
export async function writeTrust(draft: ClusterDraft, holders: readonly Holder[]): Promise<void> {
  for (const kind of caKinds) {
    const bundle = caBundle(draft, kind);
    const lists = await revocationLists(draft, kind);

    for (const holder of holders) {
      if (holder.kind === "member") {
        draft.write(`${holder.folder}/tls/${kind}-ca.crt`, bundle);
        draft.write(`${holder.folder}/tls/${kind}.crl`, lists);
      } else if (kind === "client") {
        draft.write(`${holder.folder}/tls/ca.crt`, bundle);
        if (holder.proxyHosts !== undefined) draft.write(`${holder.folder}/tls/client.crl`, lists);
      }
    }
  }
}

/** Returns one CRL for each CA of a kind, as one PEM file. */
async function revocationLists(draft: ClusterDraft, kind: CaKind): Promise<string> {
  // The old CA's list stays until the rotation ends, because a member may get this file before it stops trusting that
  // CA.
  let lists = "";
  for (const generation of knownGenerations(draft.record)) {
    // Also list each revoked certificate by itself, for programs that compare whole serial numbers.
    const issued = draft.record.issued
      .filter((issued) => issued.generation === generation && caKindOf(issued.name) === kind)
      .flatMap(({ serial, revokedMs }) => (revokedMs === undefined ? [] : [{ serial, revokedMs }]));
    const revoked = [...new Map([...draft.record.revoked[kind], ...issued].map((one) => [one.serial, one])).values()];
    lists += await draft.pki.createCrl({ revoked, nowMs: draft.nowMs }, readCa(draft, { kind, generation }));
  }
  return lists;
}
