/** `etcdutl cert revoke`: puts all certificates of a member or user on the members' revocation lists. */
import { type Command, switchFlag } from "../../cli/index.ts";
import { commandError } from "../../ports/index.ts";
import type { UtlSession } from "../utl-session.ts";
import { changeFolder } from "./catch-up.ts";
import { writeTrust } from "./cluster-cas.ts";
import type { ClusterDraft } from "./cluster-draft.ts";
import { caKindOf, caKinds, certificatesOf, type Holder, membersOf, serversOf } from "./cluster-record.ts";
import { checkText, copyText } from "./copy-text.ts";
import { findHolder, foldersNamed } from "./find-holder.ts";
import { issueCertificates } from "./holder-files.ts";
import { revokeEnrollment } from "./revocations.ts";

/** Defines the command `etcdutl cert revoke`. */
export const revokeCommand: Command<UtlSession> = {
  use: "revoke DIR NAME",
  short: "Revokes all certificates of a user or member",
  long: `Members reject the certificates, and close their connections, once they have the new revocation lists.
Remove a member from the cluster before you revoke it. "admin" is always replaced, so that root can still log in.`,
  argumentCount: 2,
  flags: [
    switchFlag("replace", "Keep the user or member, with new keys and certificates"),
    switchFlag("force", "Revoke a NAME that DIR does not list, because DIR was restored from an earlier backup"),
  ],
  run: (session) => changeFolder(session, { use: (draft) => revoke(session, draft) }),
};

async function revoke(session: UtlSession, draft: ClusterDraft): Promise<void> {
  const { args, flags, shell } = session;
  const { record, nowMs } = draft;
  const [, name = ""] = args;
  const isListed = record.holders.some(({ folder }) => foldersNamed(name).includes(folder));
  if (!isListed && flags.isOn("force")) return revokeUnlisted(session, draft, name);

  const holder = findHolder(record, name, ". If it was added after the backup that this folder is from, add --force");
  const isReplaced = flags.isOn("replace") || holder.folder === "admin";
  if (!isReplaced && membersOf(record).every((member) => member === holder))
    throw commandError(`${holder.name} is the only member: add --replace to give it new keys`);

  // Revoke up to now, because a restored folder does not know of the holder's later enrollments.
  const enrolledMs = Math.max(nowMs, holder.enrolledMs ?? 0);
  revokeEnrollment(draft, { folder: holder.folder, enrolledMs }, certificatesOf(holder).map(caKindOf));
  if (isReplaced) await issueCertificates(draft, { holder, keepsKeys: false });
  else record.holders = record.holders.filter((other) => other !== holder);

  const changed = [...new Set([...serversOf(record), ...(isReplaced ? [holder] : [])])];
  await writeTrust(draft, changed);
  draft.commit();

  const outcome = isReplaced ? "It has new keys and certificates." : `You can delete ${draft.shown(holder.folder)}.`;
  shell.out(`Revoked the certificates of ${holder.folder}. ${outcome}\n\n${copyText(draft, changed)}`);
  shell.out(`\n${checkText(draft)}`);
  shell.out(`\n${disconnectAdvice(holder, isReplaced)}\n`);
}

async function revokeUnlisted({ shell }: UtlSession, draft: ClusterDraft, name: string): Promise<void> {
  for (const folder of foldersNamed(name))
    revokeEnrollment(draft, { folder, enrolledMs: draft.nowMs }, folder.startsWith("users/") ? ["client"] : caKinds);

  const servers = serversOf(draft.record);
  await writeTrust(draft, servers);
  draft.commit();

  const limit = "A certificate from etcdutl 1.2 is not covered: for that, rotate the CAs.";
  shell.out(`Revoked the certificates of ${name}. ${limit}\n\n${copyText(draft, servers)}\n${checkText(draft)}`);
}

function disconnectAdvice(holder: Holder, isReplaced: boolean): string {
  const isDeletable = holder.kind === "user" && !holder.isBrowser && holder.name !== "root" && !isReplaced;
  const closing = "Each member closes the open connections of these certificates once it has the new files.";
  return isDeletable
    ? `${closing}\nTo deny their reads and writes at once: etcdctl user delete ${holder.name}`
    : closing;
}
