/** `etcdutl cert revoke`: puts all certificates of a member or user on the members' revocation lists. */
import type { Command } from "../../cli/index.ts";
import type { UtlSession } from "../utl-session.ts";
import { writeTrust } from "./cluster-cas.ts";
import { type ClusterDraft, withDraft } from "./cluster-draft.ts";
import { type Holder, membersOf } from "./cluster-record.ts";
import { copyText } from "./copy-text.ts";
import { findHolder } from "./find-holder.ts";
import { issueCertificates } from "./holder-files.ts";
import { refusal } from "./refusal.ts";

/** Defines the command `etcdutl cert revoke`. */
export const revokeCommand: Command<UtlSession> = {
  use: "revoke DIR NAME",
  short: "Revokes all certificates of a user or member",
  long: `Members reject the certificates on new connections once they have the new revocation lists.
Remove a member from the cluster before you revoke it. "admin" is always replaced, so that root can still log in.`,
  argumentCount: 2,
  flags: [
    {
      name: "replace",
      kind: "bool",
      preset: "false",
      usage: "Keep the user or member, with new keys and certificates",
    },
  ],
  run: (session) => withDraft(session, { use: (draft) => revoke(session, draft) }),
};

async function revoke({ args, flags, shell }: UtlSession, draft: ClusterDraft): Promise<void> {
  const { record } = draft;
  const holder = findHolder(record, args[1] ?? "");
  const isReplaced = flags.isOn("replace") || holder.folder === "admin";
  if (!isReplaced && membersOf(record).every((member) => member === holder))
    throw refusal(`${holder.name} is the only member: add --replace to give it new keys`);

  for (const issued of record.issued) if (issued.folder === holder.folder) issued.revokedMs ??= draft.nowMs;
  if (isReplaced) await issueCertificates(draft, { holder, keepsKeys: false });
  else record.holders = record.holders.filter((other) => other !== holder);

  const changed = record.holders.filter((other) => other === holder || other.kind === "member");
  await writeTrust(draft, changed);
  draft.commit();

  const outcome = isReplaced ? "It has new keys and certificates." : `You can delete ${draft.shown(holder.folder)}.`;
  shell.out(`Revoked the certificates of ${holder.folder}. ${outcome}\n\n${copyText(draft, changed)}`);
  shell.out(`\nOpen connections are not closed. ${disconnectAdvice(holder, isReplaced)}\n`);
}

function disconnectAdvice(holder: Holder, isReplaced: boolean): string {
  const isDeletable = holder.kind === "user" && !holder.isBrowser && holder.name !== "root" && !isReplaced;
  const restart = "To close them, restart the members one at a time.";
  return isDeletable
    ? `${restart}\nTo deny their further requests at once: etcdctl user delete ${holder.name}`
    : restart;
}
