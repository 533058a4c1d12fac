/**
 * The operator model: a seeded sequence of `operatorActions` on real members with fake clocks, disks, networks and archive. After
 * every action, each green status must be true. At the end the operator tidies up, and production's status must turn green.
 */
import type { MemoryArchive } from "@etcd-ts/server/testing";
import { chooseProduction, operatorActions } from "./operator-actions.ts";
import { isGreen, OperatorWorld } from "./operator-world.ts";

/** The violations of one seed, the actions up to the first, and the number of green statuses that were checked. */
export interface OperatorVerdict {
  readonly complaints: readonly string[];
  readonly actions: readonly string[];
  readonly checked: OperatorWorld["checked"];
}

const actionCount = 6;
/** In intervals: the stated time within which every status reflects an operator's act, including the election of a new cluster. */
const noticeIntervals = 20;

/** Runs and checks one seed. `script` replaces the seeded actions, and `archive` the empty archive. */
export async function simulateOperator(
  seed: number,
  { script, archive }: { readonly script?: readonly string[]; readonly archive?: MemoryArchive } = {},
): Promise<OperatorVerdict> {
  const world = new OperatorWorld(seed, archive);
  const names = Object.keys(operatorActions);
  const planned = script ?? [
    ...(seed % 2 === 0 ? ["add a replica"] : []),
    ...Array.from({ length: actionCount }, () => world.pick(names)!),
  ];
  const actions: string[] = [];
  world.production.start();
  await world.until(() => world.production.hosts.every(isGreen), 100);
  try {
    for (const name of planned) {
      actions.push(name);
      await operatorActions[name]!(world);
      await world.pass(noticeIntervals);
      await world.check();
      if (world.complaints.length > 0) break;
    }
    if (world.complaints.length === 0) await tidyUp(world);
  } catch (error) {
    world.complaints.push((error as Error).stack!);
  }
  return { complaints: world.complaints, actions, checked: world.checked };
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
