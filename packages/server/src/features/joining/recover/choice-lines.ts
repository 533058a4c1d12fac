/** The text that `etcdutl recover` prints without a choice: the histories, and what each choice loses. */
import { shellWord } from "../../../lib/shell-word.ts";
import { type RecoveryOptions, type RequestPorts, requestRecovery } from "../../recovery/index.ts";
import { type Choice, describeHistory, type History, recoverCommand } from "../decide/choices.ts";
import { readLastWrite } from "../files/last-write.ts";
import type { StoredQuarantine } from "../files/quarantine.ts";

const effects = {
  this: "Goes on with this data",
  cluster: "Sets this data aside, and joins the cluster",
  backup: "Sets this data aside, and restores the backup",
  copy: "Makes this copy a separate cluster",
} as const;

const joining: Choice = {
  keep: "cluster",
  loses: "any write that only this member has",
  condition: "the other members have a leader",
  isAlone: false,
};
const restoring: Choice = {
  keep: "backup",
  loses: "any write that the backup lacks",
  condition: "there is a continuous backup, and all other members are stopped",
  isAlone: true,
};
const copying: Choice = { keep: "copy", loses: "", condition: "this directory is a copy", isAlone: true };

/** Describes a quarantined directory, with the comparison of its server if that is running. */
export function waitingLines(dataDir: string, { code, reason, comparison }: StoredQuarantine): string[] {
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
export async function stoppedLines(ports: RequestPorts, { dataDir, walDir, backupUrl }: RecoveryOptions) {
  const result = await requestRecovery(ports, { dataDir, walDir, backupUrl, isDryRun: true }).catch((e: Error) => e);
  if (result instanceof Error)
    return [`This data cannot be used: ${result.message}.`, ...choiceLines(dataDir, [joining, restoring])];
  if (result.outcome === "noData")
    return [`${dataDir} holds no member's data.`, ...choiceLines(dataDir, [{ ...joining, loses: "" }])];

  const { plan, survivor, backup, lines } = result;
  const histories: History[] = [];
  if (survivor !== undefined) {
    const hosts = [survivor.membership.member(survivor.memberId)?.name || "this host"];
    const lastWriteMs = await readLastWrite(ports.disk, dataDir);
    histories.push({ hosts, revision: survivor.revision, isServing: false, lastWriteMs });
  }
  const end = backup instanceof Error ? undefined : backup;
  for (const point of [end, end?.otherHistory])
    if (point !== undefined)
      histories.push({ hosts: [], revision: point.revision, isServing: false, lastWriteMs: point.timeMs });

  const loses = plan?.loss === "none" ? "" : "every write that this member lacks";
  const own: Choice = { keep: "this", loses, condition: "half or more of the voters are lost for good", isAlone: true };
  const backups =
    backup === undefined ? [] : [end ? { ...restoring, condition: "all other members are stopped" } : restoring];
  const isBehind = (end?.index ?? 0) > (survivor?.index ?? 0);
  const choices: Choice[] = [
    ...(isBehind ? backups : []),
    ...(plan?.refusal === undefined ? [own] : []),
    joining,
    ...(isBehind ? [] : backups),
    copying,
  ];

  const report = [...lines, ...(plan?.refusal === undefined ? [] : [`That is refused: ${plan.refusal}.`])];
  const recovery = ["", "With --keep this:", ...report.map((line) => `  ${line}`)];
  return [...historyLines(histories), ...recovery, ...choiceLines(dataDir, choices, end?.otherHistory?.timeline)];
}

function historyLines(histories: readonly History[]): string[] {
  const lines = histories.map((one, at) => `  ${describeHistory(one)}${at === 0 ? " (this one)" : ""}`);
  return lines.length === 0 ? [] : ["Histories:", ...lines];
}

/** `timeline` is the one that `--keep backup` must name, if the backup has no default. */
function choiceLines(dataDir: string, choices: readonly Choice[], timeline?: string): string[] {
  const lines = choices.flatMap(({ keep, loses, condition, isAlone }) => [
    `  ${recoverCommand(dataDir, keep)}${keep === "backup" && timeline ? ` --timeline ${shellWord(timeline)}` : ""}`,
    `      ${effects[keep]}${isAlone ? ", as the only member" : ""}. ${loses ? `Can lose ${loses}` : "Loses no data"}.`,
    ...(condition ? [`      Only if ${condition}.`] : []),
    ...(isAlone && keep !== "copy" ? ["      Choose it on one member, and then --keep cluster on the others."] : []),
  ]);
  return ["", "Choices:", ...lines];
}
