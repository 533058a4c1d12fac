/**
 * The model of lives: a cluster goes through five to ten procedures of the manual, and then loses every disk. It must
 * return with production's last uploaded write, by itself unless there is a choice.
 */

import { describeError } from "../../checks/bugs.ts";
import { RunFailedError } from "../operations/operations-world.ts";
import type { OperationsVerdict } from "../operations/simulate-operations.ts";
import { requireWhole } from "./advice.ts";
import { awaitUpload, backupProblem, requireHealthyBackup } from "./backup-checks.ts";
import { changeKey, lookAtEarlierTime, practise, prune, restoreToTime } from "./backup-procedures.ts";
import { failBack, move, moveAndForget, promoteReplica, replaceMachine } from "./cluster-procedures.ts";
import { type Beginning, LifeWorld } from "./life-world.ts";
import { loseAllDisks, loseTwice } from "./losses.ts";
import { bootOldImages, bootWithoutVolume, writeWithoutVolume } from "./missing-volumes.ts";

const procedures = {
  replaceMachine,
  move,
  moveAndForget,
  promoteReplica,
  restoreToTime,
  practise,
  changeKey,
  prune,
  bootWithoutVolume,
  writeWithoutVolume,
  loseTwice,
  failBack,
  lookAtEarlierTime,
  bootOldImages,
} satisfies Record<string, (world: LifeWorld) => Promise<void>>;

/** The name of one procedure that a life can draw. */
export type ProcedureName = keyof typeof procedures;

/** Overrides for what a seed would choose. */
export interface LifeOptions {
  readonly beginning?: Partial<Beginning>;
  readonly script?: readonly ProcedureName[];
  /** Receives the log of the run. */
  readonly print?: ((line: string) => void) | undefined;
}

/** Runs the life of one seed, and returns the result of its checks. */
export async function simulateLife(seed: number, options: LifeOptions = {}): Promise<OperationsVerdict> {
  const world = new LifeWorld(seed, options.beginning);
  world.print = options.print;

  const names = Object.keys(procedures) as ProcedureName[];
  const script = options.script ?? Array.from({ length: 5 + world.random.below(6) }, () => world.pick(names));
  world.note("SETUP", { ...world.production.settings, size: world.production.machines.length, script });
  await live(world, script).catch((error) => {
    if (!(error instanceof RunFailedError)) world.complain(describeError(error));
  });

  return { complaints: world.complaints, counts: world.counts, excused: world.excuses.counts };
}

async function live(world: LifeWorld, script: readonly ProcedureName[]): Promise<void> {
  world.production.start();
  world.sendClientsTo(world.production);
  await requireWhole(world, world.production);
  await work(world);

  for (const name of script) {
    world.note(`PROCEDURE ${name}`);
    await procedures[name](world);
    await work(world);
  }

  world.note("ALL DISKS ARE LOST", { mistake: world.mistake });
  const hasWaited = await loseAllDisks(world);
  await work(world);
  world.count(hasWaited ? "lives that waited" : "lives that restored by themselves");
}

/** Lets production take and upload writes. Its backup must be healthy, unless a mistake still has an effect. */
async function work(world: LifeWorld): Promise<void> {
  await world.pass(world.pick([0, 0, 1_000, 3_000]));
  if (!(await world.commits(world.machines, 10_000))) world.fail("production takes no write");
  await awaitUpload(world);

  if (world.mistake === undefined) await requireHealthyBackup(world);
  else if ((await backupProblem(world)) === undefined) world.mistake = undefined;
}
