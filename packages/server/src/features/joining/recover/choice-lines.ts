/** The text that `etcdutl recover` prints without a choice: the histories, and what each choice loses. */

import { shellWord } from "../../../lib/shell-word.ts";
import { evidenceIn, isBackupAhead } from "../../recovery/index.ts";
import { type Choice, describeHistory, type History, recoverCommand } from "../decide/choices.ts";
import { decide } from "../decide/decide.ts";
import { readLastWrite } from "../files/last-write.ts";
import type { StoredWaitRecord } from "../files/wait-record.ts";
import { type ChoicePorts, choiceIn, choiceTable } from "./choice-table.ts";
import { type RecoveryOptions, requestRecovery } from "./request-recovery.ts";

const joining = choiceIn(undefined, "cluster");
const copying = choiceIn(undefined, "copy");

/** Describes a waiting directory, with the comparison of its server if that is running. */
export function waitingLines(dataDir: string, { code, reason, comparison }: StoredWaitRecord): string[] {
  const cause = `This member waits (${code}): ${reason}.`;
  if (comparison === undefined && code === "copy") return [cause, ...choiceLines(dataDir, [copying])];
  if (comparison === undefined)
    return [cause, "Start it and all other members that are left, and repeat this command to see the choices."];

  return [cause, "", ...historyLines(comparison.histories), ...choiceLines(dataDir, comparison.choices)];
}

/**
 * Describes a member that does not wait, as far as its directory, its witness and its backup show. The caller has the
 * lock.
 */
export async function stoppedLines(ports: ChoicePorts, { dataDir, walDir, backupUrl }: RecoveryOptions) {
  const restore = await ports.planRestore();
  const assumed = choiceIn(undefined, "backup");
  const restoring =
    typeof restore === "string" ? { ...assumed, condition: `${assumed.condition}, and ${restore}` } : assumed;

  const result = await requestRecovery(ports, { dataDir, walDir, backupUrl, isDryRun: true }).catch((e: Error) => e);
  if (result instanceof Error)
    return [`This data cannot be used: ${result.message}.`, ...choiceLines(dataDir, [joining, restoring])];
  if (result.outcome === "noData")
    return [`${dataDir} holds no member's data.`, ...choiceLines(dataDir, [{ ...joining, loses: "" }, restoring])];

  const { plan, survivor, backup, lines } = result;
  const histories: History[] = [];
  if (survivor !== undefined) {
    const hosts = [survivor.membership.member(survivor.memberId)?.name || "this host"];
    const lastWriteMs = await readLastWrite(ports.disk, dataDir);
    histories.push({ hosts, revision: survivor.revision, isServing: false, lastWriteMs });
  }
  const end = evidenceIn(backup);
  for (const point of [end, end?.otherHistory, end?.successor])
    if (point !== undefined)
      histories.push({ hosts: [], revision: point.revision, isServing: false, lastWriteMs: point.timeMs });

  const own = { ...choiceIn(undefined, "this"), ...(plan?.loss === "none" && { loses: "" }) };
  const backups = backup === undefined ? [] : [restoring];
  const isAhead = isBackupAhead(end, survivor?.index ?? 0) || end?.otherHistory !== undefined;
  const isAllowed = plan?.refusal === undefined;
  const advised = decide("advice", { plan: isAllowed ? "allowed" : "refused", isBackupAhead: isAhead });
  const choices: Choice[] = [...(isAllowed ? [own] : []), joining, ...backups, copying];
  choices.sort((left, right) => Number(right.keep === advised) - Number(left.keep === advised));

  const report = [...lines, ...(plan?.refusal === undefined ? [] : [`That is refused: ${plan.refusal}.`])];
  const recovery = ["", "With --keep this:", ...report.map((line) => `  ${line}`)];
  return [...historyLines(histories), ...recovery, ...choiceLines(dataDir, choices, end?.otherHistory?.timeline)];
}

function historyLines(histories: readonly History[]): string[] {
  const lines = histories.map((one, at) => `  ${describeHistory(one)}${at === 0 ? " (this one)" : ""}`);
  return lines.length === 0 ? [] : ["Timelines:", ...lines];
}

/** `timeline` is the one that `--keep backup` must name, if the backup has no default. */
function choiceLines(dataDir: string, choices: readonly Choice[], timeline?: string): string[] {
  const lines = choices.flatMap(({ keep, loses, condition, isAlone }) => [
    `  ${recoverCommand(dataDir, keep)}${keep === "backup" && timeline ? ` --timeline ${shellWord(timeline)}` : ""}`,
    `      ${choiceTable[keep].effect}${isAlone ? ", as the only member" : ""}. ` +
      `${loses ? `Can lose ${loses}` : "Loses no data"}.`,
    ...(condition ? [`      Only if ${condition}.`] : []),
    ...(isAlone && keep !== "copy" ? ["      Choose it on one member, and then --keep cluster on the others."] : []),
  ]);
  const advice = choices[0]?.condition ? "the first choice whose condition holds" : "the first choice";
  return ["", "Choices:", ...lines, "", `Recommended: ${advice}.`];
}
