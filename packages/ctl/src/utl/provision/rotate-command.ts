/**
 * `etcdutl cert rotate`: replaces both CAs and all keys. Each run of the command performs one step. Any mix of the
 * files of two consecutive steps works, and a step is written only after probes show that all members use the earlier
 * steps' files. Members are therefore never locked out, in whichever order the operator runs the command and copies the
 * files.
 */
import { type Command, switchFlag } from "../../cli/index.ts";
import { commandError } from "../../ports/index.ts";
import type { UtlSession } from "../utl-session.ts";
import { changeFolder } from "./catch-up.ts";
import { caPaths, createCas, writeTrust } from "./cluster-cas.ts";
import type { ClusterDraft } from "./cluster-draft.ts";
import { caKinds, type Holder, membersOf, serversOf, usersOf } from "./cluster-record.ts";
import { compareMembers } from "./compare-members.ts";
import { copyText } from "./copy-text.ts";
import { issueCertificates } from "./holder-files.ts";
import { probeMembers } from "./member-probes.ts";
import { type Expectation, findRotationProblems } from "./rotation-checks.ts";

/** Defines the command `etcdutl cert rotate`. */
export const rotateCommand: Command<UtlSession> = {
  use: "rotate DIR",
  short: "Replaces the CAs and all keys, in steps and without downtime",
  long: `Each run takes one of five steps, and prints which files to copy before the next.
It first connects to the client and peer port of every member, and refuses to continue until the previous step is in place.`,
  argumentCount: 1,
  flags: [
    switchFlag("clients-updated", "Confirm, for step 3, that all clients use the files of step 2"),
    switchFlag("again", "Start a new rotation after one has been completed"),
  ],
  run: (session) =>
    changeFolder(session, { use: async (draft) => session.shell.out(await takeNextStep(session, draft)) }),
};

function takeNextStep(session: UtlSession, draft: ClusterDraft): Promise<string> {
  switch (draft.record.rotation) {
    case "none":
      return trustNewCas(session, draft);
    case "trust":
      return reissueUsers(session, draft);
    case "clients":
      return reissueMembers(session, draft);
    case "members":
      return retireOldCas(session, draft);
    case "retire":
      return finish(session, draft);
  }
}

async function trustNewCas(session: UtlSession, draft: ClusterDraft): Promise<string> {
  const { record } = draft;
  if (record.generation > 1 && !session.flags.isOn("again"))
    throw commandError("the last rotation is complete, and nothing was changed. To start another one, add --again");

  // A folder that was restored from before step 1 would otherwise replace the CAs of a rotation that is in progress.
  const foreign = compareMembers(draft, await probeMembers(session, draft)).find(({ cause }) => cause === "foreign CA");
  if (foreign !== undefined)
    throw commandError(
      `${foreign.message}, so nothing was changed. For the remedy, run: etcdutl cert check ${draft.shown()}`,
    );

  await createCas(draft, record.generation + 1);
  record.rotation = "trust";
  await writeTrust(draft, record.holders);
  draft.commit();

  return stepText(draft, {
    done: "Step 1 of 5: created new CAs, which members will trust in addition to the old ones.",
    copied: serversOf(record),
  });
}

async function reissueUsers(session: UtlSession, draft: ClusterDraft): Promise<string> {
  await requireInPlace(session, { draft, step: 1, expectation: "accepts new" });

  const users = usersOf(draft.record);
  draft.record.rotation = "clients";
  for (const holder of users) await issueCertificates(draft, { holder, keepsKeys: false });
  draft.commit();

  return stepText(draft, {
    done: "Step 2 of 5: users have certificates of the new CA, and trust both CAs.",
    copied: users,
    next: "Restart the clients that do not reload their CA file, such as kube-apiserver. Then run",
    flag: " --clients-updated",
  });
}

async function reissueMembers(session: UtlSession, draft: ClusterDraft): Promise<string> {
  const users = usersOf(draft.record);
  // The operator must confirm this step, because a server cannot find out which CAs its clients trust.
  if (!session.flags.isOn("clients-updated"))
    throw commandError(
      "after step 3, a client without the files of step 2 cannot connect. Nothing was changed.\n" +
        `${copyText(draft, users)}When all clients use them, add --clients-updated.`,
    );
  await requireInPlace(session, { draft, step: 1, expectation: "accepts new" });

  const servers = serversOf(draft.record);
  draft.record.rotation = "members";
  for (const holder of servers) await issueCertificates(draft, { holder, keepsKeys: false });
  draft.commit();

  return stepText(draft, { done: "Step 3 of 5: members have certificates of the new CAs.", copied: servers });
}

async function retireOldCas(session: UtlSession, draft: ClusterDraft): Promise<string> {
  await requireInPlace(session, { draft, step: 3, expectation: "presents new" });

  draft.record.rotation = "retire";
  await writeTrust(draft, draft.record.holders);
  draft.commit();

  return stepText(draft, {
    done: "Step 4 of 5: removed the old CAs from the trusted ones.",
    copied: draft.record.holders,
  });
}

async function finish(session: UtlSession, draft: ClusterDraft): Promise<string> {
  await requireInPlace(session, { draft, step: 4, expectation: "rejects old" });

  const { record } = draft;
  const oldFiles = caKinds.flatMap((kind) => Object.values(caPaths({ kind, generation: record.generation })));
  record.generation += 1;
  record.rotation = "none";
  record.issued = record.issued.filter(({ generation }) => generation === record.generation);
  draft.commit(oldFiles);

  return `Step 5 of 5: all members reject the old CAs, whose keys are now deleted. The rotation is complete.
Back up ${draft.shown("ca")} again. If a key was stolen, restart the members one at a time, to close the connections that were opened with it.
`;
}

async function requireInPlace(
  session: UtlSession,
  { draft, step, expectation }: { draft: ClusterDraft; step: number; expectation: Expectation },
): Promise<void> {
  const problems = await findRotationProblems({ session, draft, expectation });
  if (problems.length === 0) return;

  throw commandError(`step ${step} is not in place on every member, so nothing was changed:
${problems.map((problem) => `  ${problem}\n`).join("")}
${copyText(draft, membersOf(draft.record))}
All members must run, and this machine must reach both of their ports. Renew expired certificates first.
If a member is gone for good, remove it from the cluster, and run: etcdutl cert revoke ${draft.shown()} NAME`);
}

interface Step {
  readonly done: string;
  readonly copied: readonly Holder[];
  /**
   * The text printed before the command line for the next step. Default: "Then run". `flag` is appended to that command
   * line.
   */
  readonly next?: string;
  readonly flag?: string;
}

function stepText(draft: ClusterDraft, { done, copied, next = "Then run", flag = "" }: Step): string {
  return `${done}\n\n${copyText(draft, copied)}\n${next}: etcdutl cert rotate ${draft.shown()}${flag}\n`;
}
