/**
 * The doctor's checks of individual members: voters, their connections, learners, and the problems that members report
 * themselves.
 */
import type { doctorpb } from "@etcd-ts/proto";
import { formatId } from "../../state/membership/index.ts";
import { inspect, runOn, type Step } from "./advice.ts";
import { availabilityOf, isCut, refusesRequests, troubleOf } from "./availability.ts";
import { type ClusterView, type EndpointResult, endpointsOf } from "./cluster-view.ts";
import { addressOf, ownerOf } from "./endpoint-checks.ts";
import { type Fault, nameOf, namesOf, reporting } from "./finding.ts";
import { waitingAdvice } from "./waiting-advice.ts";

type Member = doctorpb.ExaminedMember;

const warning = { check: "members", severity: "warning" } as const;
const choiceHeadline = "A waiting member may have writes that the others lack.";

/** Finds voters that are unreachable or lagging. */
export function* checkVoters(view: ClusterView): Iterable<Fault> {
  const { voters, hasLeader, hasQuorum, usesJournal } = availabilityOf(view);

  // Behind a partition, only its endpoint shows that a member waits.
  const waitingAt = view.results
    .filter(({ waiting }) => waiting !== undefined)
    .map(({ endpoint }) => addressOf(endpoint));
  const isWaiting = ({ waiting, clientUrls }: Member) =>
    waiting !== undefined || clientUrls.some((url) => waitingAt.includes(addressOf(url)));

  for (const voter of voters.filter((one) => !isWaiting(one))) {
    const trouble = troubleOf(voter, view.members);
    const name = nameOf(voter);

    if (voter.error !== "") {
      const status = { ...inspect("endpoint status"), endpoints: endpointsOf(view, voter) };
      const steps = hasQuorum && !usesJournal ? [status, removalOf(voter)] : [status];
      yield { ...warning, message: `${name} ${trouble}. Start or reconnect it.`, steps };
    } else if (trouble !== undefined && hasLeader) {
      const message = `${name} ${trouble}. Check its log, disk, CPU and network.`;
      yield { ...warning, message, steps: [runOn(name, ["vmstat", "1", "5"])] };
    }
  }
}

/** Finds members that are running but cannot reach each other. */
export function* checkConnections({ members }: ClusterView): Iterable<Fault> {
  const responding = members.filter(({ error }) => error === "");

  for (const [at, member] of responding.entries()) {
    const cut = responding.slice(at + 1).filter((other) => isCut(member, other));
    if (cut.length === 0) continue;

    const message =
      `${nameOf(member)} has no peer connection to ${namesOf(cut)}. ` +
      "Check the firewall, peer URLs and peer certificates.";
    const urls = cut.flatMap(({ peerUrls }) => peerUrls.slice(0, 1));
    const steps = urls.map((url) => runOn(nameOf(member), ["curl", "-v", "-m", "5", `${url}/version`]));
    yield { ...warning, message, steps };
  }
}

/** Yields a finding for each problem that a member reports about itself. */
export function* checkProblems({ members }: ClusterView): Iterable<Fault> {
  const runningVoters = members.filter(({ error, isLearner }) => error === "" && !isLearner);
  const allRefuse = runningVoters.every(refusesRequests);

  for (const member of reporting(members))
    for (const problem of member.report.problems)
      yield { ...faultOf(problem, nameOf(member)), stopsWrites: allRefuse && problem.isCritical };
}

/** Finds the servers that wait for an operator, whether a peer or an endpoint has seen them. */
export function* checkWaiting({ members, results }: Pick<ClusterView, "members" | "results">): Iterable<Fault> {
  const ofMembers = members.map((member) => ({ ...member, name: nameOf(member) }));
  const ofEndpoints = results
    .filter((result) => !isSeenByPeer(result, members))
    .map((result) => ({ ...result, name: result.endpoint }));

  for (const { name, waiting, quarantine } of [...ofMembers, ...ofEndpoints]) {
    if (waiting === undefined) continue;

    const advice = waitingAdvice(waiting, { host: name, quarantine, suggested: stepOf(waiting, name) });
    const message = `${name} waits for an operator: ${waiting.message}`;
    yield { ...faultOf(waiting, name), ...advice, message, ...(waiting.isCritical && { headline: choiceHeadline }) };
  }
}

/**
 * Returns whether a peer has reported the same wait of the server at an endpoint. An unknown address may be that of any
 * member.
 */
function isSeenByPeer({ endpoint, waiting }: EndpointResult, members: readonly Member[]): boolean {
  const owner = ownerOf(endpoint, { members });
  return (owner === undefined ? members : [owner]).some((member) => isSameWait(member.waiting, waiting));
}

function isSameWait(left: doctorpb.Problem | undefined, right: doctorpb.Problem | undefined): boolean {
  return left?.message === right?.message && left?.command === right?.command;
}

function faultOf(problem: doctorpb.Problem, name: string): Fault {
  const severity = problem.isCritical ? "critical" : "warning";
  return { check: "members", severity, message: `${name}: ${problem.message}`, steps: [stepOf(problem, name)] };
}

function stepOf({ command, loses }: doctorpb.Problem, name: string): Step {
  return {
    action: { kind: "reported", line: command || "etcdctl doctor", loses: loses ?? "" },
    ...(command !== "" && !command.startsWith("etcdctl ") && { host: name }),
    ...(loses && { condition: "you accept the loss" }),
  };
}

/** Finds learners that are unreachable or lagging, and learners that have caught up but have not been promoted. */
export function* checkLearners(view: ClusterView, skipped: readonly string[]): Iterable<Fault> {
  // A learner that waits for an operator is normally a finding of the members check.
  if (skipped.includes("members")) {
    const members = view.members.filter(({ isLearner }) => isLearner);
    for (const fault of checkWaiting({ members, results: [] })) yield { ...fault, check: "learners" };
  }

  // Report nothing without a quorum: no learner can then be up to date, and none can be promoted or removed.
  const { hasQuorum, voters } = availabilityOf(view);
  if (!hasQuorum) return;

  // Once the cluster has its target number of voters, a learner that has caught up is a spare, and is not reported.
  const isAtTarget = reporting(voters).some(
    ({ report }) => report.targetVoters > 0 && voters.length >= report.targetVoters,
  );

  for (const learner of view.members.filter(({ isLearner, waiting }) => isLearner && waiting === undefined)) {
    const trouble = troubleOf(learner, view.members);
    if (trouble === undefined && isAtTarget) continue;

    const promotion: Step = { action: { kind: "promoteMember", memberId: formatId(learner.id) } };
    const state = trouble === undefined ? "has caught up, but is not promoted" : `${trouble}. Check its log`;

    const steps = [trouble === undefined ? promotion : removalOf(learner)];
    yield { check: "learners", severity: "warning", message: `The learner ${nameOf(learner)} ${state}.`, steps };
  }
}

/** Finds members with `--join` that could not replace themselves after the loss of their data. */
export function* checkJoining({ members }: ClusterView): Iterable<Fault> {
  const all = reporting(members);

  for (const obstacle of new Set(all.flatMap(({ report }) => report.rejoinObstacles ?? []))) {
    const affected = all.filter(({ report }) => report.rejoinObstacles.includes(obstacle));
    const message = `${namesOf(affected)} could not rejoin after losing the data directory: ${obstacle}.`;
    yield { check: "joining", severity: "warning", message, steps: [inspect("member list -w table")] };
  }
}

function removalOf(member: Member): Step {
  const action = { kind: "removeMember", memberId: formatId(member.id) } as const;
  return { action, condition: `${nameOf(member)} will never return` };
}
