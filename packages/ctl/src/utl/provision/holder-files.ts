/** Writes the folder of a member or user: its certificates, and its `etcd.yaml` or `env`. */
import { type CertificateRequest, commandError } from "../../ports/index.ts";
import { dayMs, periodOf, readCa, writeTrust } from "./cluster-cas.ts";
import type { ClusterDraft } from "./cluster-draft.ts";
import {
  type CertificateName,
  caKindOf,
  certificatesOf,
  type Holder,
  type Issued,
  issuingGeneration,
  type Member,
} from "./cluster-record.ts";
import { memberConfig } from "./member-config.ts";
import { firstValidEnrollmentMs, newSerial } from "./revocations.ts";
import { userEnvironment } from "./user-environment.ts";

/** The path of the backup's encryption key, of which each member gets a copy. */
export const backupKeyPath = "ca/backup.key";

/** How long an expired certificate stays in the cluster record, in case this machine's clock is ahead. */
const expiredRetentionMs = 365 * dayMs;
const loopbackAddresses = ["127.0.0.1", "::1"];

/** Adds members or users to the cluster record, and writes their folders. Throws if one of the folders exists. */
export async function addHolders(draft: ClusterDraft, holders: readonly Holder[]): Promise<void> {
  for (const { folder } of holders) draft.requireAbsent(folder);
  for (const holder of holders) holder.enrolledMs = draft.nowMs;
  draft.record.holders.push(...holders);

  for (const holder of holders) await issueCertificates(draft, { holder, keepsKeys: false });
  await writeTrust(draft, holders);
}

/**
 * Writes new certificates into the folder of a member or user, and any of its other files that are missing. With
 * `keepsKeys`, the new certificates use the existing private keys, so that a program that reads the files during the
 * change always finds a matching pair. A member's certificates are also valid for `formerHosts`.
 */
export async function issueCertificates(
  draft: ClusterDraft,
  { holder, keepsKeys, formerHosts = [] }: { holder: Holder; keepsKeys: boolean; formerHosts?: readonly string[] },
): Promise<void> {
  const { pki, record, nowMs } = draft;
  const period = periodOf(draft, holder.validityMs);

  // A holder that is listed although the record revokes it has been replaced, or added again.
  const enrolledMs = Math.max(holder.enrolledMs ?? 0, firstValidEnrollmentMs(draft, holder.folder));
  holder.enrolledMs = enrolledMs;

  for (const name of certificatesOf(holder)) {
    const generation = issuingGeneration(record, name);
    const ca = readCa(draft, { kind: caKindOf(name), generation });
    if (pki.expiryOf(ca.cert) <= nowMs)
      throw commandError(`the CA has expired: first run "etcdutl cert renew ${draft.shown()}"`);

    const path = `${holder.folder}/tls/${name}`;
    const old = { cert: draft.read(`${path}.crt`) ?? "", key: draft.read(`${path}.key`) ?? "" };
    const key = keepsKeys && pki.isPair(old) ? old.key : pki.createKey();
    const serial = newSerial(draft, { folder: holder.folder, enrolledMs });
    const request = {
      ...identityOf(holder, name, formerHosts),
      ...period,
      key,
      serial,
      organization: record.settings.name,
    };
    draft.write(`${path}.key`, key);
    draft.write(`${path}.crt`, await pki.issue(request, ca));

    const isObsolete = (issued: Issued) =>
      issued.folder === holder.folder && issued.name === name && issued.expiresMs + expiredRetentionMs < nowMs;
    record.issued = record.issued.filter((issued) => !isObsolete(issued));
    record.issued.push({ folder: holder.folder, name, serial, generation, expiresMs: period.notAfterMs });
  }

  writeMissingSettings(draft, holder);
}

type Identity = Pick<CertificateRequest, "name" | "hasCommonName" | "hosts" | "usages">;

/**
 * Returns the subject, hosts and key usages of a certificate. The client port's certificate is valid only for servers,
 * so it cannot log in. The peer port's certificate is also valid for clients, but is signed by a CA that client ports
 * do not trust.
 */
function identityOf(holder: Holder, certificate: CertificateName, formerHosts: readonly string[]): Identity {
  if (holder.kind === "user" && certificate === "server") {
    const hosts = [...new Set([...(holder.proxyHosts ?? []), ...loopbackAddresses, "localhost"])];
    return { name: `proxy ${holder.name}`, hasCommonName: false, hosts, usages: ["server"] };
  }
  if (holder.kind === "user")
    return { name: holder.name, hasCommonName: !holder.isBrowser, hosts: [], usages: ["client"] };

  // The common name contains a space, so that it cannot be mistaken for a user name or a host name.
  const subject = { name: `member ${holder.name}`, hasCommonName: true };
  // Include the loopback addresses, because connections from a member on the same machine, or through an SSH tunnel,
  // come from them.
  const hosts = [holder.host, ...formerHosts, ...loopbackAddresses];
  return certificate === "peer"
    ? { ...subject, hosts: [...new Set(hosts)], usages: ["server", "client"] }
    : { ...subject, hosts: [...new Set([...hosts, "localhost", ...holder.sans])], usages: ["server"] };
}

/** Returns the names and addresses that a renewal puts into the certificate of a member's client port. */
export function serverHostsOf(member: Member): readonly string[] {
  return identityOf(member, "server", []).hosts;
}

function writeMissingSettings(draft: ClusterDraft, holder: Holder): void {
  const writeMissing = (name: string, content: () => string): void => {
    const path = `${holder.folder}/${name}`;
    if (draft.read(path) === undefined) draft.write(path, content());
  };

  if (holder.kind === "user") {
    if (holder.proxyHosts === undefined) writeMissing("env", () => userEnvironment(draft.record, holder));
    return;
  }
  writeMissing("etcd.yaml", () => memberConfig(draft.record, holder));
  if (draft.record.settings.backupUrl !== "") writeMissing("backup.key", () => draft.readRequired(backupKeyPath));
}
