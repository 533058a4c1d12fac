/** The checks of the quorum and of the witness. They never assume that an unresponsive member is down. */

import { shellWord } from "../../lib/shell-word.ts";
import { memberPaths } from "../../member/index.ts";
import { formatId } from "../../state/membership/index.ts";
import { decide } from "../joining/index.ts";
import { degradedRisk } from "../witness/index.ts";
import { type Access, type Action, inspect, recoveryLoss, type Step } from "./advice.ts";
import { availabilityOf, witnessOf } from "./availability.ts";
import { type ClusterView, endpointsOf, givenEndpointOf } from "./cluster-view.ts";
import { type Fault, nameOf, namesOf, type Reporting, reporting } from "./finding.ts";
import { historiesIn, rejoinSteps } from "./waiting-advice.ts";

const critical = { check: "quorum", severity: "critical", stopsWrites: true } as const;
const fencedRisk =
  "A quorum recovery has fenced the witness, so a recovered cluster may have writes that this one lacks. " +
  "Choose between the two timelines (docs/disaster-recovery.md)";
const restoreLoss = "any write that the members have and the backup lacks";

/** Reports a cluster that cannot commit entries, and warns about a two-voter cluster without a witness. */
export function* checkQuorum(view: ClusterView, access: Access): Iterable<Fault> {
  const { voters, usesJournal, hasLeader, hasQuorum } = availabilityOf(view);

  if (hasQuorum) {
    if (voters.length !== 2 || usesJournal || witnessOf(voters).state !== "none") return;
    const message =
      "With two voters, the failure of either stops the cluster. " +
      "Add a third (docs/clusters.md), or a witness (docs/witness.md).";
    yield { check: "quorum", severity: "warning", message, steps: [inspect("member list -w table")] };
  } else if (usesJournal) {
    const message = "No member can serve writes. Check the PostgreSQL database; the servers' logs have the error.";
    yield { ...critical, message, steps: saveSteps(view, access) };
  } else if (hasLeader && view.results.some(({ examination }) => examination?.commit?.isPaused)) {
    const message = "The cluster has a leader, but its writes are paused.";
    yield { ...critical, message, steps: [inspect("doctor")] };
  } else if (hasLeader && isCutOffFromLeader(view)) {
    const message =
      "The members at these endpoints are cut off from a leader that others follow. " +
      "Check their peer connections, and run doctor with the endpoints of the others too.";
    const endpoints = reporting(view.members).flatMap((member) => endpointsOf(view, member));
    yield { ...critical, message, steps: [{ ...inspect("doctor"), endpoints }] };
  } else if (hasLeader) {
    const message =
      "The cluster has a leader, but a write did not commit in time. " +
      "Check the disks of the voters, and their connections to the leader.";
    yield { ...critical, message, steps: [inspect("doctor")] };
  } else {
    yield quorumLoss(view, access);
  }
}

/** Returns whether no member at the operator's endpoints knows a leader. */
function isCutOffFromLeader(view: ClusterView): boolean {
  const given = reporting(view.members).filter((member) => givenEndpointOf(view, member) !== undefined);
  return given.length > 0 && given.every(({ report }) => report.leaderId === 0n);
}

/** Finds a cluster that relies on its witness now, and a witness that would not help when it is needed. */
export function* checkWitness(view: ClusterView): Iterable<Fault> {
  const { voters, hasQuorum } = availabilityOf(view);
  const responding = reporting(voters);
  const warning = { check: "witness", severity: "warning", steps: [inspect("witness status")] } as const;

  // Without a quorum, the finding of the quorum check reports the fence.
  if (hasQuorum && isWitnessFenced(view)) {
    const advice = "If you have kept this one and the witness stays fenced, run etcdctl witness set again.";
    const message = `${fencedRisk}. ${advice}`;
    yield { ...warning, severity: "critical", message };
  }

  const failing = responding.filter(({ report }) => report.witness?.problem);
  for (const member of failing)
    yield { ...warning, message: `${nameOf(member)} cannot use the witness: ${member.report.witness?.problem}` };

  const { state, problems } = witnessOf(responding);
  if (responding.some(({ report }) => report.witness?.isDegraded))
    yield { ...warning, severity: "critical", message: `Half of the voters rely on the witness: ${degradedRisk}.` };
  else if (failing.length === 0 && voters.length % 2 === 0 && state !== "none" && state !== "ready")
    yield { ...warning, message: `The witness is set, but not ready: ${problems.join("; ") || state}.` };
}

function quorumLoss(view: ClusterView, access: Access): Fault {
  const { voters } = availabilityOf(view);
  const silent = voters.filter(({ error }) => error !== "");
  const saving = saveSteps(view, access);

  if (isWitnessFenced(view)) {
    const message = `The members that respond have no quorum. ${fencedRisk}.`;
    return { ...critical, message, steps: [...saving, ...recoverySteps(view, "the recovered cluster")] };
  }

  if (2 * silent.length < voters.length) {
    const message = "No leader is confirmed, although most voters run. Check their peer connections, disks and logs.";
    if (!isWitnessHeld(view)) return { ...critical, message, steps: saving };

    const remedy =
      "If the holder of the witness's vote has lost its data, stop it, " +
      "and restore its volume or recover from another member (docs/disaster-recovery.md).";
    return { ...critical, message: `${message} ${remedy}`, steps: [...saving, ...recoverySteps(view, "the holder")] };
  }

  const mayServe = 2 * silent.length > voters.length || witnessOf(voters).state !== "none";
  const doubt = mayServe ? ", which may still serve clients behind a network partition" : "";
  const holder = silent.find(({ id }) => voters.some(({ report }) => report?.witness?.holder === formatId(id)));
  const held = holder
    ? ` ${nameOf(holder)} holds the witness's vote, and may have writes that no other member has.`
    : "";

  const down = silent.filter(({ waiting }) => waiting === undefined);
  const remedy =
    down.length > 0
      ? `Start or reconnect ${namesOf(down)}${doubt}`
      : `Resolve what ${namesOf(silent)} ${silent.length === 1 ? "waits" : "wait"} for`;

  const message =
    `The members that respond have no quorum, and serve no writes. ${remedy}. ` +
    `If that is impossible, see docs/disaster-recovery.md.${held}`;
  return { ...critical, message, steps: [...saving, ...recoverySteps(view, namesOf(silent))] };
}

/** Returns the members that respond, the one with the most committed entries first. */
function survivorsOf({ members }: ClusterView) {
  return reporting(members).sort(
    (a, b) => b.report.commitIndex - a.report.commitIndex || Number(a.isLearner) - Number(b.isLearner),
  );
}

function saveSteps(view: ClusterView, { usesPassword }: Access): Step[] {
  const survivors = survivorsOf(view);
  const survivor = survivors.find((member) => givenEndpointOf(view, member) !== undefined) ?? survivors[0];
  if (survivor === undefined) return [inspect("doctor")];

  const { dataDir, walDir } = survivor.report;
  if (!usesPassword || !dataDir)
    return [{ action: { kind: "saveSnapshot", file: "last.db" }, endpoints: endpointsOf(view, survivor) }];

  const action = { kind: "archiveData", memberId: formatId(survivor.id), dataDir, walDir } as const;
  return [{ action, host: nameOf(survivor), condition: "it is stopped" }];
}

/**
 * Returns the steps of a quorum recovery; none if the survivor does not report its directories (Go etcd, earlier
 * releases).
 */
function recoverySteps(view: ClusterView, lost: string): Step[] {
  const [survivor] = survivorsOf(view);
  if (!survivor?.report.dataDir) return [];
  if (survivor.report.podNamespace !== "") return podRecoverySteps(view, survivor, lost);

  const { dataDir, walDir } = survivor.report;
  const files = { memberId: formatId(survivor.id), dataDir, walDir };
  const host = nameOf(survivor);
  const plan: Step = { action: { kind: "planRecovery", ...files }, host, condition: "it is stopped" };

  const advised = adviceFor(view);
  if (advised === "list") return [plan];

  if (advised === "backup") {
    const condition = "all members are stopped or wait. The backup has later writes than they do";
    return [
      plan,
      { action: { kind: "restoreBackup", dataDir, loses: restoreLoss, flags: [] }, host, condition },
      ...rejoinSteps(view, survivor),
    ];
  }

  const backup = survivor.report.backupUrl ? "the previous command shows no later writes in the backup, " : "";
  const condition = `it is stopped, ${backup}and ${lost} will never return`;
  return [plan, { action: { kind: "recoverQuorum", ...files }, host, condition }];
}

/**
 * Returns the steps of a quorum recovery in a pod of the Helm chart. Its member cannot be stopped for `etcdutl`,
 * so there is no dry run, and the pod takes the choice from a file as it restarts.
 */
function podRecoverySteps(view: ClusterView, survivor: Reporting, lost: string): Step[] {
  const advised = adviceFor(view);
  if (advised === "list") return [];

  const { dataDir, podNamespace, backupUrl, revision } = survivor.report;
  const exec = ["kubectl", "-n", podNamespace, "exec", `pod/${nameOf(survivor)}`, "--"];
  const choose = (keep: string, loses: string): Action => {
    const script = `echo ${keep} > ${shellWord(memberPaths({ dataDir }).recoveryTrigger)} && kill 1`;
    return { kind: "reported", line: [...exec, "sh", "-c", script].map(shellWord).join(" "), loses };
  };

  const isLost = `${lost} will never return`;
  if (advised === "backup")
    return [{ action: choose("backup", restoreLoss), condition: `${isLost}. The backup has later writes` }];

  const action = choose("this", recoveryLoss);
  if (backupUrl === "") return [{ action, condition: isLost }];
  return [
    { action: { kind: "shell", words: [...exec, "etcdutl", "snapshot", "list", backupUrl] } },
    { action, condition: `the previous command shows no revision after ${revision}, and ${isLost}` },
  ];
}

function adviceFor(view: ClusterView) {
  const plan = isWitnessHeld(view) || isWitnessFenced(view) ? "unknown" : "allowed";
  return decide("advice", { plan, isBackupAhead: historiesIn(view).some(({ hosts }) => hosts.length === 0) });
}

function isWitnessHeld({ members }: ClusterView): boolean {
  return members.some(({ report }) => report?.witness?.isDegraded || report?.witness?.holder);
}

function isWitnessFenced({ members }: ClusterView): boolean {
  return members.some(({ report }) => report?.witness?.isFenced);
}
