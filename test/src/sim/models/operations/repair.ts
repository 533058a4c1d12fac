/**
 * The last phase of a run: without further faults, the operator must restore a healthy cluster. If `doctor` suggests no
 * command and refers to a procedure in the manual, the operator follows that procedure, and the run counts it as an
 * excuse (a tolerated failure).
 */

import type { Diagnosis, Member } from "@etcd-ts/server";
import { formatId, makeDefault } from "@etcd-ts/server/testing";
import { witnessUrl } from "../../cluster/shared-storage.ts";
import { dataDir } from "../../host/config-of.ts";
import { checkBackup, checkDoctor } from "./check-doctor.ts";
import type { Machine } from "./machine.ts";
import type { OperationsWorld } from "./operations-world.ts";
import { followAdvice, takeFirstChoice } from "./operator.ts";
import { runRecover } from "./recover-tool.ts";
import { Terminal } from "./terminal.ts";

/** Number of rounds in which the operator starts a recovery on every member for which `doctor` advises a dry run. */
const hastyRounds = 10;
/**
 * Maximum number of rounds. Simultaneous recoveries cancel each other, so the later rounds recover only one member, as
 * the manual says.
 */
const roundsMax = 15;
/** Maximum time that the operator waits for automatic repairs before running `doctor` again. */
const roundMs = 10_000;

/**
 * Repairs production until `doctor` reports OK and all machines are voters. Reports a violation if that never happens.
 */
export async function repair(world: OperationsWorld): Promise<void> {
  const terminal = new Terminal(world);
  let findings = "";

  for (let round = 0; round < roundsMax; round++) {
    await world.until(() => world.isWhole(), roundMs);
    await world.pass(2_000 * (round + 1));

    const isWhole = world.isWhole();
    const diagnosis = await checkDoctor(world);
    if (diagnosis.status === "ok" && isWhole) return world.features.hasBackup ? checkBackup(world) : undefined;

    findings = textOf(diagnosis);
    if (round === hastyRounds) world.excuses.count("manual choice of one survivor");
    await followAdvice(world, { terminal, diagnosis, recoversOnce: round >= hastyRounds });
    await followManual(world, findings);
  }
  world.complain(`the advice of doctor does not repair the cluster: ${findings}`);
}

function textOf({ summary, findings }: Diagnosis): string {
  return [summary, ...findings.map(({ message }) => message)].join(" ");
}

async function followManual(world: OperationsWorld, findings: string): Promise<void> {
  const { machines, excuses, leaders } = world;
  for (const machine of machines.filter(({ hasOldFlags }) => hasOldFlags)) {
    if (machine.member?.serving && !findings.includes("could not rejoin")) continue;
    excuses.count("manual restart with a current --join list");
    machine.crash();
  }

  for (const machine of machines) extendJoinList(world, machine);

  if (findings.includes("the member whose timeline you keep")) {
    excuses.count("manual choice between two sides");
    return void (await takeFirstChoice(world, world.pick(machines)));
  }

  if (leaders.length === 0) await keepWaitingSide(world);

  const leader = leaders.length > 0 ? world.pick(leaders) : undefined;
  if (leader?.member === undefined) return;
  if (findings.includes("stop the members of the wrong one")) return chooseSide(world, leader);
  if (machines.some((machine) => isRemnant(machine, findings))) return chooseSide(world, leader);
  if (findings.includes("snapshot set-default")) await chooseTimeline(world, leader.member);

  if (findings.includes("cannot use the witness") || (findings.includes("Add a third") && machines.length === 2)) {
    excuses.count("manual setup of a witness");
    await new Terminal(world).etcdctlAt([leader], ["witness", "set", witnessUrl]);
  }

  for (const machine of machines.filter((one) => needsReplacement(one, leader))) {
    excuses.count("manual replacement of a member without --join");
    await replaceMember(world, machine);
  }
}

/**
 * If a member whose address has changed is waiting for an operator, restarts it with the additional `--join` URLs that
 * its message asks for.
 */
function extendJoinList({ excuses }: OperationsWorld, machine: Machine): void {
  const urls = /add (\S+) to --join/.exec(machine.process?.waiting?.reason ?? "")?.[1];
  if (urls === undefined) return;

  excuses.count("manual restart with the old addresses in --join");
  const { flags } = machine;
  machine.flags = () => flags().map((flag) => (flag.startsWith("--join=") ? `${flag},${urls}` : flag));
  machine.crash();
}

/** Returns whether a machine runs what is left of another history, which has lost its quorum since the split. */
function isRemnant({ member }: Machine, findings: string): boolean {
  return member?.leaderId === 0n && findings.includes(`leads to ${formatId(member.memberId)}, which is not a member`);
}

/** Resolves a split brain by replacing every member that does not follow `leader`. */
async function chooseSide(world: OperationsWorld, leader: Machine): Promise<void> {
  world.excuses.count("manual choice between two sides");
  const losers = world.machines.filter(({ member }) => member && member.leaderId !== leader.member?.memberId);

  for (const machine of losers) machine.stop();
  for (const machine of losers) await replaceMember(world, machine);
}

/**
 * Gives up a member of a history without a leader, if `etcdutl recover` asks to stop it before a waiting one is kept.
 */
async function keepWaitingSide(world: OperationsWorld): Promise<void> {
  for (const machine of world.machines.filter(({ process }) => process?.waiting?.directories !== undefined)) {
    const listing = await world.finish(runRecover(world, { machine })).catch(() => "");
    const url = /--keep this\n.*\n +Only if the cluster at (\S+) is stopped/.exec(listing)?.[1];
    const rival = world.machines.find(({ peerUrl }) => peerUrl === url);
    if (rival === undefined || world.leaders.length > 0) continue;

    world.excuses.count("manual choice between two sides");
    await replaceMember(world, rival);
    return;
  }
}

/** Runs `etcdutl snapshot set-default` for the leader's timeline. */
async function chooseTimeline({ storage, excuses }: OperationsWorld, leader: Member): Promise<void> {
  const all = await storage.archive.timelines();
  const own = all.find(({ timeline }) => timeline.path === leader.backupStatus()?.timeline);
  if (own === undefined || own.checkpoints.length === 0) return;

  excuses.count("manual choice of the backup's timeline");
  await makeDefault(own.timeline.store, own.path);
}

/**
 * Returns whether a member without `--join` has exited, because it was removed or has lost its data, or has never
 * served and belongs to the cluster that a restore has replaced. `etcdutl recover` says to replace such members.
 */
function needsReplacement({ flags, process, hasExited, member }: Machine, leader: Machine): boolean {
  if (flags().some((flag) => flag.startsWith("--join=")) || process?.waiting !== undefined) return false;
  return hasExited || (member?.serving === false && member.clusterId !== leader.member?.clusterId);
}

/** Stops a machine, gives its data up with `etcdutl recover --keep cluster`, and starts it with its usual flags. */
async function replaceMember(world: OperationsWorld, machine: Machine): Promise<void> {
  machine.stop();
  await machine.volume.disk.mkdir(dataDir);
  await world.finish(runRecover(world, { machine, keep: "cluster" }));

  world.ledger.release(machine.volume);
  machine.start();
}
