/** `etcdutl cert check`: compares a cluster's folder with what each running member really uses. */
import { type Command, switchFlag } from "../../cli/index.ts";
import { commandError, ExitError } from "../../ports/index.ts";
import type { UtlSession } from "../utl-session.ts";
import { adoptRevocations, refuseOlderCas, revokedInFiles } from "./catch-up.ts";
import { type ClusterDraft, withDraft } from "./cluster-draft.ts";
import { membersOf, serversOf } from "./cluster-record.ts";
import { type Cause, compareMembers, type Finding } from "./compare-members.ts";
import { copyText } from "./copy-text.ts";
import { probeMembers, type Sighting } from "./member-probes.ts";

/** The exit code for each result, as for `etcdctl doctor`. */
const exitCodeOf = { ok: 0, warning: 1, unknown: 3 } as const;

type Status = keyof typeof exitCodeOf;

/** Defines the command `etcdutl cert check`. */
export const checkCommand: Command<UtlSession> = {
  use: "check DIR",
  short: "Checks that the running members use the folder's certificates, CAs and revocations",
  long: `Connects to the client and peer port of every member. Run it after you copy files, and first after you restore DIR.
The exit code is 0 if all agree, 1 if something differs or expires soon, and 3 if a member is unreachable or does not report.`,
  argumentCount: 1,
  flags: [
    switchFlag(
      "update-folder",
      "Add to DIR the revocations that members enforce and that it lacks, as after a restore of DIR",
    ),
  ],
  run: (session) =>
    withDraft(session, { isReadOnly: !session.flags.isOn("update-folder"), use: (draft) => check(session, draft) }),
};

async function check(session: UtlSession, draft: ClusterDraft): Promise<void> {
  const format = session.checkFormat();
  if (format !== "simple" && format !== "json") throw commandError(`cert check cannot print ${format}: use -w json`);

  let sightings = await probeMembers(session, draft);
  if (session.flags.isOn("update-folder")) {
    session.shell.err(await updateFolder(draft, sightings));
    sightings = sightings.filter(({ member }) => draft.record.holders.includes(member));
  }

  const findings = compareMembers(draft, sightings);
  const status = statusOf(findings);
  session.shell.out(format === "json" ? jsonOf(status, findings) : textOf(draft, status, findings));
  if (status !== "ok") throw new ExitError(exitCodeOf[status]);
}

/** Records the revocations that the folder lacks, and returns a text about the changes. */
async function updateFolder(draft: ClusterDraft, sightings: readonly Sighting[]): Promise<string> {
  refuseOlderCas(draft);
  const adopted = await adoptRevocations(draft, {
    revoked: (kind) => [
      ...revokedInFiles(draft, kind),
      ...sightings.flatMap(({ report }) => report?.[kind]?.revoked ?? []),
    ],
    memberNames: sightings.flatMap(({ memberList = [] }) => memberList.map(({ name }) => name)),
  });
  if (adopted === undefined) return "";

  draft.commit();
  // The check decides about the members' files, which may need a renewal before they are copied.
  const users = adopted.changed.filter(({ kind }) => kind === "user");
  return `${adopted.text}${users.length > 0 ? copyText(draft, users) : ""}\n`;
}

function statusOf(findings: readonly Finding[]): Status {
  if (findings.length === 0) return "ok";
  return findings.every(({ cause }) => cause === "unknown") ? "unknown" : "warning";
}

function jsonOf(status: Status, findings: readonly Finding[]): string {
  const messagesOf = (isUnknown: boolean) =>
    findings.filter(({ cause }) => (cause === "unknown") === isUnknown).map(({ message }) => message);
  return `${JSON.stringify({ status, problems: messagesOf(false), unchecked: messagesOf(true) })}\n`;
}

function textOf(draft: ClusterDraft, status: Status, findings: readonly Finding[]): string {
  const summaries = {
    ok: `OK: Every member uses the certificates, CAs and revocations of ${draft.shown()}.`,
    warning: `WARNING: ${draft.shown()} or its members need attention.`,
    unknown: `UNKNOWN: Cannot tell whether every member agrees with ${draft.shown()}.`,
  };
  // Replace control characters, so that a text from a member cannot move the cursor or forge a line.
  const lines = findings.map(
    ({ cause, message }) => `  ${cause === "unknown" ? "cannot tell: " : ""}${message.replace(/\p{Cc}/gu, " ")}\n`,
  );
  const rotation = `A CA rotation is in progress. Continue it with: etcdutl cert rotate ${draft.shown()}\n`;

  const paragraphs = [`${summaries[status]}\n${lines.join("")}`, nextStep(draft, findings)];
  if (serversOf(draft.record).some(({ kind }) => kind === "user")) paragraphs.push("Proxies are not checked.\n");
  if (draft.record.rotation !== "none") paragraphs.push(rotation);
  return paragraphs.filter((paragraph) => paragraph !== "").join("\n");
}

/** Returns the one step to take before the next check. The folder is corrected before any of its files are copied. */
function nextStep(draft: ClusterDraft, findings: readonly Finding[]): string {
  const having = (cause: Cause) => findings.filter((finding) => finding.cause === cause);
  const toMembers = (cause: Cause) =>
    membersOf(draft.record).filter((member) => having(cause).some((finding) => finding.member === member));
  const dir = draft.shown();

  if (having("folder behind").length > 0)
    return `${dir} is older than the members. Copy nothing yet, and run: etcdutl cert check ${dir} --update-folder\n`;
  if (having("foreign CA").length > 0)
    return `If ${dir} is from before a rotation, copy nothing: restore a newer backup, or see "Replace a lost CA folder" in docs/certificates.md.
Otherwise: ${copyText(draft, toMembers("foreign CA"))}`;
  if (having("renew").length > 0) return renewText(draft, findings);
  if (having("copy").length > 0) return copyText(draft, toMembers("copy"));
  if (having("unknown").length > 0)
    return "Every member must run a current release, and this machine must reach its client and peer ports.\n";
  return "";
}

/** Returns the commands that renew the certificates, and keep the names that only the members know. */
function renewText(draft: ClusterDraft, findings: readonly Finding[]): string {
  const command = `etcdutl cert renew ${draft.shown()}`;
  const losses = findings.flatMap(({ member, lostSans }) =>
    member && lostSans ? [{ name: member.name, flag: `--san ${lostSans.join(",")}` }] : [],
  );
  const [first] = losses;
  if (first === undefined) return `Renew the certificates, and copy them: ${command}\n`;

  const isShared = losses.filter(({ flag }) => flag === first.flag).length === membersOf(draft.record).length;
  const words = isShared ? [first.flag] : losses.map(({ name, flag }) => `./${name} ${flag}`);
  const lines = words.map((text) => `  ${command} ${text}\n`);
  return `Renew the certificates with the names that clients may use, and only then copy them:\n${lines.join("")}`;
}
