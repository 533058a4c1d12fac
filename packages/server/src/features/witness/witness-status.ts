/**
 * Derives the state of a witness from the voters' reports. The state is `ready` only if every voter's report confirms
 * it.
 */
import type { witnesspb } from "@etcd-ts/proto";
import { formatId } from "../../state/membership/index.ts";

/** A voter and its report, which is undefined if it did not send one. */
export interface VoterReport {
  readonly id: bigint;
  readonly name: string;
  readonly report: witnesspb.WitnessReport | undefined;
}

/** The state of a witness, as `witness.proto` describes it, and the problems to show to an operator. */
export interface WitnessVerdict {
  readonly state: "none" | "ready" | "degraded" | "stopped" | "idle" | "not-ready";
  readonly problems: string[];
}

/** The risk of the `degraded` state, as shown to operators. */
export const degradedRisk = "the cluster stops if its leader fails before the other members have caught up";

/**
 * Derives the state and problems of the witness from the voters' reports. `witnessId` is empty if no witness is set.
 */
export function assessWitness(witnessId: string, voters: readonly VoterReport[]): WitnessVerdict {
  const problems = voters.flatMap(({ id, name, report }) => {
    const member = `member ${name || formatId(id)}`;
    if (report === undefined) return witnessId === "" ? [] : `${member} does not respond`;
    if (report.id !== witnessId) return `${member} has another witness setting: one of the members lags`;
    return report.problem === "" ? [] : `${member} cannot use the witness: ${report.problem}`;
  });
  if (witnessId === "") return { state: "none", problems };

  const reports = voters.flatMap(({ report }) => (report?.id === witnessId ? report : []));
  if (voters.length % 2 === 1 && !reports.some(({ isCounted }) => isCounted)) return { state: "idle", problems };
  if (reports.length > 0 && reports.every(({ isStopped }) => isStopped))
    return { state: "stopped", problems: [...problems, whyStopped(voters)] };
  if (reports.some(({ isDegraded }) => isDegraded)) return { state: "degraded", problems: [...problems, degradedRisk] };
  if (problems.length > 0) return { state: "not-ready", problems };

  if (reports.some(({ isStopped }) => isStopped)) return { state: "not-ready", problems: ["a member has no leader"] };
  if (reports.some(({ isUnconfirmed }) => isUnconfirmed))
    return { state: "not-ready", problems: ["the members have not confirmed yet that they use the same store"] };

  const isReady = reports.every(({ isCounted }) => isCounted) && reports.some(({ isReleased }) => isReleased);
  return isReady
    ? { state: "ready", problems }
    : { state: "not-ready", problems: ["no leader has confirmed the record yet"] };
}

function whyStopped(voters: readonly VoterReport[]): string {
  const noLeader = "the members that respond have no leader, and accept no writes";
  const holder = voters.find(({ id }) => voters.some(({ report }) => report?.holder === formatId(id)));
  if (holder === undefined || holder.report !== undefined) return noLeader;

  const name = holder.name || formatId(holder.id);
  return (
    `${noLeader}; member ${name} holds the witness and may have newer writes: ` +
    "start it on its current data, or restore the link to it"
  );
}
