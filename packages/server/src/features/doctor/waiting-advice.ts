/**
 * The histories that waiting servers see, and the advice for each of those servers.
 *
 * Invariants: if a server may have writes that its cluster lacks, the first step saves them. The steps make at most one
 * choice, and only the one that the server itself suggests. Any other is an alternative, which is never a runnable line.
 */
import type { doctorpb } from "@etcd-ts/proto";
import type { History } from "../joining/index.ts";
import type { Step } from "./advice.ts";
import type { ClusterView } from "./cluster-view.ts";
import type { Fault } from "./finding.ts";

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
    .map(({ keep, loses, condition }): Step => {
      return { action: { kind: "choose", dataDir, keep, loses }, host, ...(condition && { condition }) };
    });
  const chosen = choices.find(({ isSuggested }) => isSuggested);
  const conditions = [chosen?.loses && "you keep the history of the other members", chosen?.condition].filter(Boolean);
  const step = conditions.length === 0 ? suggested : { ...suggested, condition: conditions.join(", and ") };
  return { steps: [...saving, step], alternatives };
}

/** Returns each history once. Servers on different sides of a partition may have seen different parts of it. */
export function historiesIn({ members, results }: Pick<ClusterView, "members" | "results">): History[] {
  const merged: History[] = [];

  for (const history of [...members, ...results].flatMap(({ quarantine }) => quarantine?.histories ?? [])) {
    const isSame = ({ hosts }: History) =>
      hosts.length + history.hosts.length === 0 || hosts.some((host) => history.hosts.includes(host));
    const at = merged.findIndex(isSame);
    const known = merged[at] ?? history;

    merged[at < 0 ? merged.length : at] = {
      hosts: [...new Set([...known.hosts, ...history.hosts])].sort(),
      revision: Math.max(known.revision, history.revision),
      isServing: known.isServing || history.isServing,
      lastWriteMs: Math.max(known.lastWriteMs, history.lastWriteMs),
    };
  }
  if (merged.length === 0 || merged.some(({ isServing }) => isServing)) return merged;

  // A cluster that no waiting server can reach.
  const current = members.filter(({ report }) => report?.isCurrent);
  const hosts = current.map(({ name }) => name).sort();
  const revision = Math.max(0, ...current.map(({ report }) => report?.revision ?? 0));
  return current.length === 0 ? merged : [...merged, { hosts, revision, isServing: true, lastWriteMs: 0 }];
}
