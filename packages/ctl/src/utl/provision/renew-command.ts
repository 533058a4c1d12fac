/** `etcdutl cert renew`: reissues certificates. It uses no network, so it works even after all certificates have expired. */
import type { Command } from "../../cli/index.ts";
import type { UtlSession } from "../utl-session.ts";
import { extendCas, writeTrust } from "./cluster-cas.ts";
import { type ClusterDraft, withDraft } from "./cluster-draft.ts";
import { copyText } from "./copy-text.ts";
import { findHolder } from "./find-holder.ts";
import { issueCertificates } from "./holder-files.ts";
import { readValidityMs, validityFlag } from "./validity-flag.ts";

/** Defines the command `etcdutl cert renew`. */
export const renewCommand: Command<UtlSession> = {
  use: "renew DIR [NAME...]",
  short: "Renews the certificates of all members and users, or of the named ones",
  long: `Works before and after expiry. The old certificates stay valid until they expire, so you can copy the new ones in any order.
A CA that would expire before the new certificates is renewed too.`,
  flags: [{ ...validityFlag, preset: "", usage: `${validityFlag.usage} (default: as long as before)` }],
  run: (session) => withDraft(session, { use: (draft) => renew(session, draft) }),
};

async function renew(session: UtlSession, draft: ClusterDraft): Promise<void> {
  const { record, nowMs } = draft;
  const names = session.args.slice(1);
  const renewed = names.length === 0 ? record.holders : [...new Set(names.map((name) => findHolder(record, name)))];
  if (session.flags.isSet(validityFlag.name)) for (const holder of renewed) holder.validityMs = readValidityMs(session);

  const isCaRenewed = await extendCas(draft, nowMs + Math.max(...renewed.map(({ validityMs }) => validityMs)));
  for (const holder of renewed) await issueCertificates(draft, { holder, keepsKeys: true });
  const changed = isCaRenewed ? record.holders : renewed;
  await writeTrust(draft, changed);
  draft.commit();

  const subjects = [...renewed.map(({ folder }) => folder), ...(isCaRenewed ? ["the CAs"] : [])];
  session.shell.out(`Renewed the certificates of ${subjects.join(", ")}.\n\n${copyText(draft, changed)}`);
}
