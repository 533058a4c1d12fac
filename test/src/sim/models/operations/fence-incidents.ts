/** The incidents of the operations model in which only the witness can keep two clusters from serving (ADR 0033). */
import { keepData, recoverQuorum } from "./etcdutl.ts";
import { becomesRedundant, heal } from "./heal.ts";
import { Machine } from "./machine.ts";
import type { OperationsWorld } from "./operations-world.ts";

/** The time in which one side writes or overrules a fence, and the other side then finds that. */
const fenceMsMax = 30_000;
/** The time in which the side that an operator has chosen starts, and ends its pause. */
const takeoverMsMax = 45_000;

/**
 * Recovers a machine that is cut off from the others, and sometimes from the witness. The others are running, or return
 * afterwards. Once both sides have had time to use the witness, at most one may commit.
 */
export async function recoverBehindPartition(world: OperationsWorld, survivor: Machine): Promise<void> {
  if (!world.features.hasWitness || !(await becomesRedundant(world))) return;
  const witnessId = survivor.member?.cluster.witness?.setting?.id;
  if (witnessId === undefined) return;

  const others = world.machines.filter((other) => other !== survivor);
  world.network.isolated = new Set([survivor.host]);
  if (world.oneIn(2)) for (const other of others) other.stop();
  if (world.oneIn(2)) world.storage.cutOff.add(survivor.host);

  await recoverQuorum(world, { machine: survivor, acceptsLoss: world.oneIn(2) });
  survivor.start();
  await world.commits([survivor], 20_000);
  if (world.oneIn(2)) survivor.crash({ isPowerCut: true });
  for (const other of others) other.start();

  world.storage.heal();
  await world.pass(fenceMsMax);
  if ((await world.commits([survivor], 2_000)) && (await world.commits(others, 2_000)))
    world.complain("the old and the recovered cluster both commit, although both can use the witness");
}

/**
 * Recovers a machine that is cut off from the others, and lets a spare machine join it. The operator then chooses the
 * others' history instead, and may change sides again, but the side that is given up keeps running or is started again.
 * It must have stopped before the chosen side commits.
 */
export async function abandonRecovery(world: OperationsWorld, survivor: Machine): Promise<void> {
  const { features, machines, network } = world;
  if (!features.hasWitness || !features.joins || !(await becomesRedundant(world))) return;
  if (survivor.member?.cluster.witness?.setting === undefined) return;

  const others = machines.filter((other) => other !== survivor);
  const spare = world.addMachine();
  const recovered = [survivor, spare];
  network.isolated = new Set(recovered.map(({ host }) => host));
  await recoverQuorum(world, { machine: survivor, acceptsLoss: true });
  for (const machine of recovered) machine.start();
  await world.commits([spare], 45_000);

  const sides = [others, recovered, others].slice(0, 1 + world.random.below(3));
  for (const chosen of sides) {
    const givenUp = chosen === others ? recovered : others;
    if (world.oneIn(2)) for (const machine of givenUp) machine.stop({ isPowerCut: true });
    await choose(world, chosen);
    await world.pass(world.pick([0, 5_000]));

    for (const machine of givenUp) machine.start();
    if ((await world.commits(chosen, takeoverMsMax)) && (await world.commits(givenUp, 5_000)))
      world.complain("the old and the recovered cluster both commit, although an operator has chosen between them");
  }

  spare.stop();
  machines.splice(machines.indexOf(spare), 1);
}

/**
 * Keeps the history of one side: with `recover --keep this` on all its machines, or with another recovery on one of
 * them.
 */
async function choose(world: OperationsWorld, side: readonly Machine[]): Promise<void> {
  if (side.length > 1 && !world.oneIn(3)) {
    for (const machine of side) await keepData(world, machine);
    return;
  }

  await recoverQuorum(world, { machine: side[0]!, acceptsLoss: true });
  side[0]!.start();
}

/**
 * Runs a recovery drill on a copy of a machine's disk, in some runs while production is down. Production must not
 * notice it.
 */
export async function drill(world: OperationsWorld, { volume }: Machine): Promise<void> {
  if (!(await becomesRedundant(world))) return;
  const copy = new Machine(world, { name: "drill", host: world.newHost(), flags: () => [] });
  copy.volume = volume.copy();
  await world.pass(world.pick([0, 12_000]));
  if (world.oneIn(2)) for (const machine of world.machines) machine.stop();

  await recoverQuorum(world, { machine: copy, isDrill: true });
  copy.start();
  if (!(await world.until(() => copy.member?.serving === true, 10_000))) world.complain("the drill does not start");

  heal(world);
  await world.pass(12_000);
  copy.stop();
  if (world.machines.some(({ process }) => process?.waiting?.code === "fenced"))
    world.complain("a drill has stopped production");
}
