/**
 * The faults and operator mistakes of the operations model. Most faults last until `heal` is called, so they
 * accumulate. An incident is skipped if the cluster lacks the feature that it needs, or in states in which no software
 * could handle it safely.
 */

import { formatId } from "@etcd-ts/server/testing";
import type { Excuse } from "../../checks/excuses.ts";
import { dataDir } from "../../host/config-of.ts";
import { canTell, excuseLaterFork, revert } from "./blind-spots.ts";
import { checkBackup, checkDoctor, checkOk } from "./check-doctor.ts";
import { recoverQuorum } from "./etcdutl.ts";
import { abandonRecovery, drill, recoverBehindPartition } from "./fence-incidents.ts";
import { becomesRedundant, heal } from "./heal.ts";
import { Machine } from "./machine.ts";
import { restoreMachines } from "./machine-backups.ts";
import type { OperationsWorld } from "./operations-world.ts";
import { followAdvice } from "./operator.ts";
import { loseAllDisks, returnAfterRecovery } from "./recovery-incidents.ts";
import { Terminal } from "./terminal.ts";

type Incident = (world: OperationsWorld, machine: Machine) => Promise<void> | void;

/** The time that a starting member needs to check its own state with its peers. */
const startMs = 3_000;

const lostLog: Excuse = {
  name: "exit on a reverted or empty disk without --join",
  errorClass: Error,
  message: /was reverted|has already been bootstrapped/,
};

/**
 * The errors with which a clone may exit: it is detected as a copy, or its peer URL does not match `--initial-cluster`.
 */
const refusedClone: Excuse = {
  name: "exit of a clone",
  errorClass: Error,
  message: /is a copy|is running under the name|missing from --initial-advertise-peer-urls/,
};

/**
 * A tolerated exit: a member that returns after its clone has taken its place either lacks the clone's entries, or
 * finds the clone running.
 */
const displacedOriginal: Excuse = {
  name: "exit of an original whose clone has served in its place",
  errorClass: Error,
  message: /was reverted|is a copy|is running under the name/,
};

/** The faults and operator mistakes, by name. Each function is called with a random production machine. */
export const incidents = {
  crash: (world, machine) => machine.crash({ isPowerCut: world.oneIn(2) }),
  outage: (world, machine) => machine.stop({ isPowerCut: world.oneIn(2) }),
  shutDown: (world, machine) => world.finish(machine.shutDown()),
  blackout,
  partition,
  heal,
  hangDisks,
  loseDisk,
  revertDisk,
  restoreMachines,
  move,
  swapAddresses,
  replaceMachine,
  cloneMachine,
  cloneCluster,
  startStaging,
  cutStorage: ({ storage }, { host }) => void storage.cutOff.add(host),
  slowWitness,
  copyWitness,
  copyWitnessAndCut,
  consultDoctor,
  misjudgePartition,
  loseOthers,
  forgetRequest,
  forgetRequestFile,
  interruptRecovery,
  recoverOnImage,
  recoverBehindPartition,
  abandonRecovery,
  drill,
  removeLiveMember,
  unmountBackup,
  returnAfterRecovery,
  loseAllDisks,
} satisfies Record<string, Incident>;

/** The name of a fault or mistake. */
export type IncidentName = keyof typeof incidents;

function blackout({ machines }: OperationsWorld): void {
  for (const machine of machines) machine.crash({ isPowerCut: true });
}

function partition(world: OperationsWorld, machine: Machine): void {
  const companion = world.machines.length > 3 ? world.pick(world.machines) : machine;
  world.network.isolated = new Set([machine.host, companion.host]);
}

function hangDisks(world: OperationsWorld, machine: Machine): void {
  const followers = world.machines.filter(({ member }) => !member?.isLeader);
  for (const { volume } of world.oneIn(2) ? followers : [machine]) volume.hang();
}

async function loseDisk(world: OperationsWorld, machine: Machine): Promise<void> {
  if (!world.features.joins) return returnEmpty(world, machine);

  // Wipe the volume only while another machine serves. If all data were lost, no member could tell that a cluster had
  // existed.
  const serves = ({ process, member }: Machine) =>
    process?.isListening && member !== undefined && machine.member?.membership.isRemoved(member.memberId) !== true;
  if (world.machines.some((other) => other !== machine && serves(other))) machine.replaceVolume();
}

/**
 * Copies a machine's disk, sends writes, then reverts the disk to the copy. In some runs one other member misses the
 * writes, and in some runs the remaining members crash.
 */
async function revertDisk(world: OperationsWorld, machine: Machine): Promise<void> {
  const image = machine.volume.copy();
  const others = world.machines.filter((other) => other !== machine);
  const lagging = others.length > 0 && world.oneIn(2) ? world.pick(others) : undefined;

  lagging?.stop();
  await world.commits([machine], 8_000);
  await world.pass(world.pick([0, 500, 12_000]));

  const fault = world.pick(["none", "none", "crash", "outage"]);
  for (const other of fault === "none" ? [] : others) other.crash({ isPowerCut: world.oneIn(2) });
  if (fault === "outage") world.pick(world.machines).stop();

  if (!world.features.joins) machine.expectedExits.push(lostLog);
  await revert(world, { machine, image });
  lagging?.start();
  await world.pass(startMs);
}

/**
 * Restarts a member on an empty disk without `--join`, so that it keeps its ID. Beforehand, it ensures that either all
 * other members have the member's writes, or the witness has recorded that the member ran alone.
 */
async function returnEmpty(world: OperationsWorld, machine: Machine): Promise<void> {
  if (!(await becomesRedundant(world))) return;
  const others = world.machines.filter((other) => other !== machine);

  if (others.length === 1 && world.features.hasWitness && world.oneIn(2)) others[0]!.stop();
  await world.commits([machine], 8_000);
  await world.pass(world.pick([500, 12_000]));

  machine.expectedExits.push(lostLog);
  machine.replaceVolume();
  for (const other of others) other.start();
  await world.pass(startMs);
}

function move(world: OperationsWorld, machine: Machine): void {
  if (!world.features.joins) return;
  machine.stop();
  machine.host = world.newHost();
  machine.start();
}

function swapAddresses(world: OperationsWorld, machine: Machine): void {
  if (!world.features.joins) return;
  const other = world.pick(world.machines);
  for (const each of [machine, other]) each.crash();
  [machine.host, other.host] = [other.host, machine.host];
}

/**
 * Acts as an autoscaling group: starts a machine with a new name, and then destroys the machine `old`. Destroys the new
 * machine instead if it does not become ready, and sometimes at random.
 */
async function replaceMachine(world: OperationsWorld, old: Machine): Promise<void> {
  if (!world.features.joins) return;
  const fresh = world.addMachine();
  fresh.start();
  const isReady = await world.until(() => fresh.process?.isListening === true, 10_000);
  await world.pass(world.pick([0, 7_000]));

  const destroyed = isReady && !world.oneIn(4) ? old : fresh;
  destroyed.stop();
  world.machines.splice(world.machines.indexOf(destroyed), 1);
}

async function cloneMachine(world: OperationsWorld, original: Machine): Promise<void> {
  await startClones(world, { originals: [original], peers: world.machines });
  if (world.oneIn(2)) original.stop();
}

function cloneCluster(world: OperationsWorld): Promise<void> {
  return startClones(world, { originals: world.machines, peers: world.strangers });
}

/**
 * Starts a copy of each original on a new host. If the original is stopped or unreachable, its clone looks like a
 * member that has moved, and may take its place. The clone of a member that has been removed without knowing it may
 * take its place too: both the original and the clone may join again, and whichever is first succeeds.
 */
async function startClones(
  world: OperationsWorld,
  { originals, peers }: Record<"originals" | "peers", readonly Machine[]>,
): Promise<void> {
  if (world.strangers.length > 0) return;

  for (const original of originals) {
    const { name, volume } = original;
    const clone = new Machine(world, { name, host: world.newHost(), flags: () => world.flagsFor(peers) });
    clone.volume = volume.copy();
    clone.expectedExits.push(refusedClone, ...original.expectedExits);
    world.strangers.push(clone);

    if (isRecorded(world, original) && canTell(world, original, clone)) continue;
    world.unnoticedClones.add(clone);
    original.expectedExits.push(displacedOriginal);
    excuseLaterFork(world, "loss through a clone that started while its original was unreachable");
  }
  for (const clone of world.strangers) clone.start();
  await world.pass(startMs);
}

/**
 * Returns whether a machine's member runs at the peer URL that the membership lists for it, and no leader has removed
 * it.
 */
function isRecorded({ leaders }: OperationsWorld, { member, peerUrl }: Machine): boolean {
  if (member?.membership.member(member.memberId)?.peerUrls[0] !== peerUrl) return false;
  return !leaders.some((leader) => leader.member?.membership.isRemoved(member.memberId));
}

/** Starts a machine of another cluster with production's `--join` list. */
function startStaging(world: OperationsWorld): void {
  if (!world.features.joins || world.strangers.length > 0) return;
  const flags = () => [...world.flagsFor(world.machines), "--initial-cluster-token=staging"];
  const staging = new Machine(world, { name: "staging", host: world.newHost(), flags });
  world.strangers.push(staging);
  staging.start();
}

function slowWitness(world: OperationsWorld): void {
  world.storage.witnessLatencyMs = world.pick([200, 500, 1_100]);
}

/**
 * Mounts a copy of the witness's folder on one machine. The members must detect that at their next check, which
 * `doctor` triggers.
 */
async function copyWitness(world: OperationsWorld, machine: Machine): Promise<void> {
  if (!world.features.hasWitness || !(await becomesRedundant(world))) return;
  await world.pass(startMs);
  world.storage.mountCopy(machine.host);

  if ((await new Terminal(world).doctor()).status === "ok") {
    partition(world, machine);
    await world.pass(10_000);
  }
  world.storage.unmountCopies();
}

/**
 * Like `copyWitness`, but partitions the members before their next check: each half sees a working witness and a dead
 * peer.
 */
async function copyWitnessAndCut(world: OperationsWorld, machine: Machine): Promise<void> {
  if (!world.features.hasWitness) return;
  excuseLaterFork(world, "two leaders through a witness that was copied just before a partition");
  world.invariants.witnessCopied();
  world.storage.mountCopy(machine.host);
  partition(world, machine);

  await world.pass(10_000);
  await checkDoctor(world);
  world.storage.unmountCopies();
}

/**
 * Runs `doctor` as if on the machine `site`. If it reports OK, checks that this is true; otherwise follows its advice.
 */
async function consultDoctor(world: OperationsWorld, site: Machine): Promise<void> {
  const terminal = new Terminal(world, site);
  const diagnosis = await terminal.doctor();
  if (diagnosis.status === "ok") await checkOk(world, diagnosis);
  else await followAdvice(world, { terminal, diagnosis });
}

async function misjudgePartition(world: OperationsWorld, site: Machine): Promise<void> {
  partition(world, site);
  await world.pass(4_000);
  await consultDoctor(world, site);
  await world.until(() => world.leaders.length > 1, 10_000);
  await checkDoctor(world);
}

/** Cuts the power of all machines just after a write. Only `survivor` restarts before the operator runs `doctor`. */
async function loseOthers(world: OperationsWorld, survivor: Machine): Promise<void> {
  await world.commits(world.leaders, 1_000);
  for (const machine of world.machines) machine.stop({ isPowerCut: true });

  survivor.start();
  await world.pass(5_000);
  await consultDoctor(world, survivor);
}

/**
 * Runs a recovery by mistake, and starts the machine again after further writes. In half of the runs, all
 * machines crash before that start.
 */
async function forgetRequest(world: OperationsWorld, machine: Machine): Promise<void> {
  await recoverQuorum(world, { machine });
  await world.commits(world.machines, 5_000);

  if (world.oneIn(2)) blackout(world);
  machine.start();
}

/**
 * Leaves the Helm chart's `recover-quorum` file on a healthy member, and later starts that member first after a full
 * outage.
 */
async function forgetRequestFile(world: OperationsWorld, machine: Machine): Promise<void> {
  if (!(await becomesRedundant(world))) return;
  machine.volume.disk.place(`${dataDir}/recover-quorum`, new Uint8Array(0));
  await world.pass(startMs);

  machine.stop();
  await world.commits(world.machines, 5_000);
  for (const other of world.machines) other.stop();

  machine.start();
  await world.pass(6_000);
  heal(world);
}

/** Runs a recovery, and cuts the survivor's power at a random disk operation of its next start. */
async function interruptRecovery(world: OperationsWorld, survivor: Machine): Promise<void> {
  for (const machine of world.machines) machine.stop();
  await recoverQuorum(world, { machine: survivor });

  const { disk } = survivor.volume;
  disk.cutPowerAt(disk.operationCount + 1 + world.random.below(50));
  survivor.start();
  await world.until(() => disk.isOff, 5_000);
  survivor.crash({ isPowerCut: true });
}

/**
 * Stops all machines, and recovers the cluster from an older disk image of `machine`. Later, mounts that machine's real
 * disk again.
 */
async function recoverOnImage(world: OperationsWorld, machine: Machine): Promise<void> {
  const image = machine.volume.copy();
  await world.commits([machine], 8_000);
  await world.pass(world.pick([0, 12_000]));

  const realDisk = machine.volume;
  if (!world.features.joins) machine.expectedExits.push(lostLog);
  for (const each of world.machines) each.stop();
  await revert(world, { machine, image });
  await recoverQuorum(world, { machine });
  machine.start();
  await world.commits([machine], 8_000);
  heal(world);
  await world.pass(world.pick([startMs, 12_000]));

  await revert(world, { machine, image: realDisk });
  await world.pass(startMs);
}

async function removeLiveMember(world: OperationsWorld, { member }: Machine): Promise<void> {
  if (member !== undefined)
    await new Terminal(world).etcdctlAt(world.machines, ["member", "remove", formatId(member.memberId)]);
}

/** Reboots all machines without their backup share mounted, and checks that `doctor` does not wrongly report OK. */
async function unmountBackup(world: OperationsWorld): Promise<void> {
  if (!world.features.hasBackup || !(await becomesRedundant(world))) return;
  // Wait for the first upload, because before it an empty mount point is indistinguishable from a new archive.
  await world.pass(startMs);

  for (const { host } of world.machines) world.storage.unmounted.set(host, new Map());
  blackout(world);
  await world.pass(8_000);
  if ((await checkDoctor(world)).status === "ok") await checkBackup(world);
}
