/**
 * The backup operator model: a seeded sequence of `operatorActions` on real members with fake clocks, disks, networks
 * and archive. After every action, each backup status that reports no error must be accurate. At the end the operator
 * cleans up, and the production cluster's status must become healthy.
 */

import type { MemoryArchive } from "@etcd-ts/server/testing";
import { describeError } from "../../checks/bugs.ts";
import type { ExcuseCounts } from "../../checks/excuses.ts";
import type { ProcessMutation } from "../../host/process-mutation.ts";
import { chooseProduction, operatorActions } from "./operator-actions.ts";
import { isGreen, OperatorWorld } from "./operator-world.ts";

/**
 * The violations of one seed, the actions up to the first violation, and the number of healthy statuses that were
 * checked.
 */
export interface OperatorVerdict {
  readonly complaints: readonly string[];
  readonly actions: readonly string[];
  readonly excused: ExcuseCounts;
  readonly checked: OperatorWorld["checked"];
}

/** Options with which a test overrides parts of a run that the seed would otherwise determine. */
export interface OperatorOptions {
  /** The names of the actions to run, in place of those that the seed would choose. */
  readonly script?: readonly string[];
  /** The archive to use in place of an empty one. */
  readonly archive?: MemoryArchive;
  readonly mutation?: ProcessMutation;
}

const actionCount = 6;
/**
 * The documented number of upload intervals within which every backup status reflects an operator's action. It includes
 * the time for a new cluster's election.
 */
const noticeIntervals = 20;

/** Runs the backup operator model with one seed, and returns the result of its checks. */
export async function simulateOperator(
  seed: number,
  { script, archive, mutation }: OperatorOptions = {},
): Promise<OperatorVerdict> {
  const world = new OperatorWorld(seed, archive);
  world.mutation = mutation;
  const names = Object.keys(operatorActions);
  const planned = script ?? [
    ...(seed % 2 === 0 ? ["add a replica"] : []),
    ...Array.from({ length: actionCount }, () => world.pick(names)!),
  ];
  const actions: string[] = [];

  try {
    world.production.start();
    await world.until(() => world.production.hosts.every(isGreen), 100);
    for (const name of planned) {
      actions.push(name);
      await operatorActions[name]!(world);
      await world.pass(noticeIntervals);
      await world.check();
      if (world.complaints.length > 0) break;
    }
    if (world.complaints.length === 0) await tidyUp(world);
  } catch (error) {
    world.complaints.push(describeError(error));
  }
  return { complaints: world.complaints, actions, excused: world.excuses.counts, checked: world.checked };
}

async function tidyUp(world: OperatorWorld): Promise<void> {
  const { production } = world;
  for (const site of world.sites.filter((other) => other !== production))
    for (const host of site.hosts) site.kill(host);
  for (const host of production.hosts) {
    if (host.keys.length === 0) production.kill(host);
    host.keys = world.keys;
  }
  production.start();
  const isDone = () =>
    production.hosts.every(isGreen) && production.members.every((member) => member.backupStatus()!.lagMs === 0);
  await world.until(() => false, noticeIntervals);
  for (let attempt = 0; attempt < 8 && !(await world.until(isDone, noticeIntervals)); attempt++)
    await chooseProduction(world);
  if (!isDone())
    world.complaints.push(
      `the backup does not recover: ${production.members.map((member) => member.backupStatus()!.error)}`,
    );
  await world.check();
}
