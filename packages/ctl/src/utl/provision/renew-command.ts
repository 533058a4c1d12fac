/**
 * `etcdutl cert renew`: reissues certificates, also with other names or addresses. It uses no network, so it works even
 * after all certificates have expired.
 */
import { type Command, listFlag } from "../../cli/index.ts";
import { commandError } from "../../ports/index.ts";
import type { UtlSession } from "../utl-session.ts";
import { changeFolder } from "./catch-up.ts";
import { extendCas, writeTrust } from "./cluster-cas.ts";
import type { ClusterDraft } from "./cluster-draft.ts";
import { type Holder, membersOf } from "./cluster-record.ts";
import { checkText, copyText } from "./copy-text.ts";
import { findHolder } from "./find-holder.ts";
import { issueCertificates } from "./holder-files.ts";
import { clientUrlOf } from "./hosts.ts";
import { checkHosts, parseMember, parseSan } from "./plan-members.ts";
import { type Move, rewriteAddresses } from "./rewrite-settings.ts";
import { readValidityMs, validityFlag } from "./validity-flag.ts";

/** Defines the command `etcdutl cert renew`. */
export const renewCommand: Command<UtlSession> = {
  use: "renew DIR [NAME[=HOST]...]",
  short: "Renews the certificates of all members and users, or of the named ones",
  long: `Works before and after expiry. The old certificates stay valid until they expire, so you can copy the new ones in any order.
A CA that would expire before the new certificates is renewed too. NAME=HOST gives a member another address.
Without a NAME, the options also apply to members and users that are added later.`,
  example: `  etcdutl cert renew cluster
  etcdutl cert renew cluster --san etcd.example.com
  etcdutl cert renew cluster m2=10.0.0.22`,
  flags: [
    { ...validityFlag, preset: "", usage: `${validityFlag.usage} (default: as long as before)` },
    listFlag("san", "Add DNS names or IP addresses under which clients reach the members, such as a load balancer's"),
    listFlag("remove-san", "Remove names or addresses that --san has added"),
  ],
  run: (session) => changeFolder(session, { use: (draft) => renew(session, draft) }),
};

async function renew(session: UtlSession, draft: ClusterDraft): Promise<void> {
  const { record, nowMs } = draft;
  const args = session.args.slice(1);
  const moves = moveMembers(draft, args);
  const named = args.map((arg) => findHolder(record, arg.includes("=") ? `./${parseMember(arg).name}` : arg));
  const renewed = args.length === 0 ? record.holders : [...new Set(named)];
  applyOptions(session, [...renewed, ...(args.length === 0 ? [record.defaults] : [])]);

  const isCaRenewed = await extendCas(draft, nowMs + Math.max(...renewed.map(({ validityMs }) => validityMs)));
  for (const holder of renewed) {
    // Keep the former address in this certificate, so that the member can get it before it moves.
    const formerHosts = moves.filter(({ to }) => to === holder).map(({ from }) => from.host);
    await issueCertificates(draft, { holder, keepsKeys: true, formerHosts });
  }
  const changed = isCaRenewed ? record.holders : renewed;
  await writeTrust(draft, changed);
  draft.commit();

  const subjects = [...renewed.map(({ folder }) => folder), ...(isCaRenewed ? ["the CAs"] : [])];
  session.shell.out(`Renewed the certificates of ${subjects.join(", ")}.\n\n${copyText(draft, changed)}`);
  for (const move of moves) session.shell.out(`\n${moveText(draft, move)}`);
  if (changed.some(({ kind }) => kind === "member")) session.shell.out(`\n${checkText(draft)}`);
}

/** Changes the hosts of the members that are given as `NAME=HOST`, in the record and in the files. */
function moveMembers(draft: ClusterDraft, args: readonly string[]): Move[] {
  const moves: Move[] = [];
  for (const { name, host } of args.filter((arg) => arg.includes("=")).map(parseMember)) {
    const member = findHolder(draft.record, `./${name}`);
    if (member.kind !== "member" || member.host === host) continue;
    if (moves.some(({ to }) => to === member)) throw commandError(`${name} is given two hosts: choose one`);

    moves.push({ from: { ...member }, to: member });
    member.host = host;
  }
  if (moves.length === 0) return [];

  checkHosts(membersOf(draft.record), draft.record.settings);
  rewriteAddresses(draft, moves);
  return moves;
}

/** Applies `--validity`, `--san` and `--remove-san` to holders, or to the defaults for later ones. */
function applyOptions(session: UtlSession, targets: readonly (Pick<Holder, "validityMs"> & { sans?: string[] })[]) {
  const { flags } = session;
  if (flags.isSet(validityFlag.name)) for (const target of targets) target.validityMs = readValidityMs(session);

  const added = flags.list("san").map((text) => parseSan(text, "san"));
  const removed = flags.list("remove-san").map((text) => parseSan(text, "remove-san"));
  const servers = targets.filter(({ sans }) => sans !== undefined);
  if (servers.length === 0 && added.length > 0)
    throw commandError("--san applies to members: name one, or leave out the names");

  const absent = removed.find((name) => !servers.some(({ sans }) => sans?.includes(name)));
  if (absent !== undefined) throw commandError(`invalid --remove-san ${absent}: --san has not added that name`);

  for (const server of servers)
    server.sans = [...new Set([...(server.sans ?? []), ...added])].filter((name) => !removed.includes(name));
}

function moveText(draft: ClusterDraft, { from, to }: Move): string {
  return `To move ${to.name} from ${clientUrlOf(from)} to ${clientUrlOf(to)}, stop it, and start it there with its data and
${draft.shown(`${to.folder}/etcd.yaml`)}. The other members' etcd.yaml and the env files have the new address too: update their copies.
`;
}
