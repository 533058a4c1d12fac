/** The operator of a life, who knows production's timeline, and otherwise only does what a message says. */
import type { Machine } from "../operations/machine.ts";
import type { Deployment } from "./deployment.ts";
import type { LifeWorld } from "./life-world.ts";

/** Enough for a leftover `restore.url`, a leftover `--replica-of`, a choice of a timeline, and the start. */
const roundsMax = 4;
const attemptsMax = 3;

/** Returns the reasons for which members of a cluster wait for an operator. */
export function waitsIn({ machines }: Deployment): string[] {
  return machines.flatMap(({ process }) => process?.waiting?.reason ?? []);
}

/** Fails unless all machines of a cluster become its voters without a command. */
export async function requireWhole(world: LifeWorld, deployment: Deployment): Promise<void> {
  await world.require(
    () => world.isWhole(deployment.machines),
    () => `the cluster does not come up: ${waitsIn(deployment)[0] ?? "no member says why"}`,
  );
}

/**
 * Follows the advice of a starting cluster until it serves, and resolves with whether it has waited. Fails if it waits
 * without a choice, or with advice that does not work.
 */
export async function bringUp(world: LifeWorld, deployment: Deployment): Promise<boolean> {
  const followed = new Set<string>();
  const isWhole = () => world.isWhole(deployment.machines);
  const newWaits = () => waitsIn(deployment).filter((reason) => !followed.has(reason));

  for (let round = 0; round < roundsMax; round++) {
    await world.require(
      () => isWhole() || newWaits().length > 0,
      () => `the cluster does not come up: ${waitsIn(deployment)[0] ?? "no member says why"}`,
    );
    if (isWhole()) return round > 0;

    const reasons = newWaits();
    for (const reason of reasons) followed.add(reason);
    await followWait(world, deployment, reasons.join("\n"));
  }
  return world.fail(`the cluster waits again and again: ${waitsIn(deployment)[0]}`);
}

async function followWait(world: LifeWorld, deployment: Deployment, advice: string): Promise<void> {
  const { settings, machines } = deployment;
  if (settings.restore !== undefined && /remove (the chart's )?restore\.url/i.test(advice)) {
    world.count("waits for the removal of restore.url");
    settings.restore = undefined;
  } else if (settings.replicaOf !== undefined && /remove --replica-of/i.test(advice)) {
    world.count("waits for the removal of --replica-of");
    settings.replicaOf = undefined;
  } else {
    if (world.mistake === undefined) world.fail(`the cluster waits, although there is no choice: ${advice}`);
    world.count("waits for set-default");
    return await chooseProduction(world, machines[0]!, advice);
  }

  await deployment.shutDown();
  deployment.start();
}

/** Pastes the `set-default` command for production's timeline from a message. Fails if there is none that works. */
export async function chooseProduction(world: LifeWorld, machine: Machine, message: string): Promise<void> {
  const commands = [...message.matchAll(/"etcdutl (snapshot set-default [^"]*)"/g)].map(([, command]) => command!);
  const command = commands.find((one) => one.includes(world.timeline));
  if (command === undefined) world.fail(`no command chooses production's timeline ${world.timeline}: ${message}`);

  await paste(world, machine, command);
  world.mistake = undefined;
}

/** Runs the arguments of `etcdutl` in a line of shell, and again if it says so. Fails if the command does. */
export async function paste(world: LifeWorld, machine: Machine, line: string): Promise<void> {
  const words = line.split(" ").map((word) => word.replace(/^'(.*)'$/, "$1"));
  for (let count = 1; ; count++) {
    const { error } = await world.etcdutl(machine, words);
    if (error === undefined) return;
    if (!error.includes("run the command again") || count === attemptsMax)
      world.fail(`"etcdutl ${line}" fails: ${error}`);
  }
}

/** Runs a restore. After a mistake it may refuse, and must then say how to choose production's timeline. */
export async function restoreWith(world: LifeWorld, machine: Machine, words: readonly string[]): Promise<void> {
  const { error } = await world.etcdutl(machine, words);
  if (error === undefined) return;
  if (world.mistake === undefined) world.fail(`a restore is refused, although there is no choice: ${error}`);

  world.count("refused restores");
  const asksForFlag = words[0] === "snapshot" && error.includes("with --timeline") && error.includes(world.timeline);
  if (!asksForFlag) await chooseProduction(world, machine, error);
  await paste(world, machine, [...words, ...(asksForFlag ? [`--timeline=${world.timeline}`] : [])].join(" "));
}
