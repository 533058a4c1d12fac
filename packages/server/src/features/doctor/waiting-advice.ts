/**
 * The histories that waiting servers see, and the advice for each of those servers.
 *
 * Invariants: if a server may have writes that its cluster lacks, the first step saves them. The steps make at most one
 * choice, and only the one that the server itself suggests. Any other is an alternative, which is never a runnable
 * line.
 */
import type { doctorpb } from "@etcd-ts/proto";
import { causeOf, type History, mergeHistories } from "../joining/index.ts";
import type { Action, Step } from "./advice.ts";
import type { ClusterView } from "./cluster-view.ts";
import { type Fault, nameOf, type Reporting } from "./finding.ts";

/** A server that waits for an operator, and the step that it suggests. */
interface WaitingServer {
  readonly host: string;
  readonly quarantine: doctorpb.Quarantine | undefined;
  readonly suggested: Step;
}

/** Adds the export and the other choices to the step that a waiting server suggests. */
export function waitingAdvice(
  { isCritical }: doctorpb.Problem,
  { host, quarantine, suggested }: WaitingServer,
): Pick<Fault, "steps" | "alternatives"> {
  if (quarantine === undefined) return { steps: [suggested] };

  // Name the file after the host, because several members may run on one machine.
  const { dataDir, walDir, choices } = quarantine;
  const file = `history-${host.replace(/\W+/g, "-")}.db`;
  const saving: Step[] = isCritical ? [{ action: { kind: "exportData", dataDir, walDir, file }, host }] : [];

  const alternatives = choices
    .filter(({ isSuggested }) => !isSuggested)
    .flatMap((choice): Step[] => {
      const action = actionOf(choice, quarantine);
      const isExclusive = choice.isAlone && choice.keep !== "copy";
      const condition = joined([choice.condition, isExclusive && "you choose it on no other member"]);
      return action === undefined ? [] : [{ action, host, ...(condition && { condition }) }];
    });
  const chosen = choices.find(({ isSuggested }) => isSuggested);
  const condition = joined([chosen?.loses && "you keep the timeline of the other members", chosen?.condition]);
  return { steps: [...saving, condition === "" ? suggested : { ...suggested, condition }], alternatives };
}

/**
 * Returns the steps that follow a restore on one member. Every other member must give up its data before it starts
 * again, or a majority of them would go on as the old cluster.
 */
export function rejoinSteps({ members }: ClusterView, restored: Reporting): Step[] {
  return members
    .filter(({ id }) => id !== restored.id)
    .map((member) => {
      const known = member.report?.dataDir || member.quarantine?.dataDir;
      const action = { kind: "rejoin", dataDir: known || "DIR", loses: "the writes that the backup lacks" } as const;
      const condition = joined(["the restore has succeeded", !known && "you replace DIR with its data directory"]);
      return { action, host: nameOf(member), condition: `${condition}. Start the members after the last command` };
    });
}

function joined(conditions: readonly (string | false | undefined)[]): string {
  return conditions.filter(Boolean).join(", and ");
}

/** Returns the action that makes a choice; undefined for a choice of a later release. */
function actionOf(
  { keep, loses, isAlone }: doctorpb.Choice,
  { code, dataDir, walDir }: doctorpb.Quarantine,
): Action | undefined {
  if (keep === "cluster") return { kind: "rejoin", dataDir, loses };
  if (keep === "backup") return { kind: "restoreBackup", dataDir, loses, flags: [] };
  if (keep === "copy") return { kind: "makeCopy", dataDir, loses };
  if (keep !== "this") return undefined;

  const hasFence = causeOf(code).hasLostWitness === true;
  return isAlone
    ? { kind: "overruleRecovery", dataDir, walDir, hasFence, loses }
    : { kind: "keepData", dataDir, loses };
}

/** Returns each history once. Servers on different sides of a partition may have seen different parts of it. */
export function historiesIn({ members, results }: Pick<ClusterView, "members" | "results">): History[] {
  const merged: History[] = [];

  for (const history of [...members, ...results].flatMap(({ quarantine }) => quarantine?.histories ?? [])) {
    const isSame = ({ hosts }: History) =>
      hosts.length + history.hosts.length === 0 || hosts.some((host) => history.hosts.includes(host));
    const at = merged.findIndex(isSame);
    merged[at < 0 ? merged.length : at] = mergeHistories(merged[at] ?? history, history);
  }
  if (merged.length === 0 || merged.some(({ isServing }) => isServing)) return merged;

  // A cluster that no waiting server can reach.
  const serving = members.flatMap(({ name, report }): History[] =>
    report?.isCurrent
      ? [{ hosts: [name], revision: report.revision, isServing: true, lastWriteMs: report.lastWriteMs }]
      : [],
  );
  return serving.length === 0 ? merged : [...merged, serving.reduce(mergeHistories)];
}
