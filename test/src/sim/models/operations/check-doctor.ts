/**
 * Verifies the claims of `doctor` by running writes, machine failures and restores. No other fault starts or ends
 * during a check.
 */
import type { Diagnosis } from "@etcd-ts/server";
import type { Machine } from "./machine.ts";
import { historyOf, type OperationsWorld } from "./operations-world.ts";
import { Terminal } from "./terminal.ts";

/** Maximum time that a write may take. It is the default timeout of `etcdctl`. */
const writeMsMax = 5_000;
const failoverMsMax = 20_000;
const backupMsMax = 70_000;

/**
 * Runs `doctor` with access to all machines, and reports a violation if it misses a second leader or wrongly reports
 * OK.
 */
export async function checkDoctor(world: OperationsWorld): Promise<Diagnosis> {
  const terminal = new Terminal(world);
  const before = await committingLeaders(world, terminal.machines);
  const diagnosis = await terminal.doctor();
  const throughout = await committingLeaders(world, before);

  if (throughout.length > 1) {
    world.count("diagnoses of two leaders");
    if (diagnosis.status !== "critical")
      world.complain(`two leaders commit, ${namesOf(throughout)}, but doctor says ${diagnosis.status}`);
  }
  if (diagnosis.status === "ok") await checkOk(world, diagnosis);
  return diagnosis;
}

/**
 * Verifies an OK from `doctor`: a write must commit at every voter, and writes must still commit after
 * `failuresTolerated` machines have failed.
 */
export async function checkOk(world: OperationsWorld, { failuresTolerated }: Diagnosis): Promise<void> {
  world.count("OK diagnoses");
  const survivors = world.machines.filter(({ process, member }) => process?.isListening && !member?.isLearner);
  for (const machine of survivors)
    if (!(await world.commits([machine], writeMsMax)))
      world.complain(`doctor says ok, but no write commits at ${machine.name}`);
  if (failuresTolerated === 0) return;

  const victims: Machine[] = [];
  while (victims.length < failuresTolerated && survivors.length > 0)
    victims.push(...survivors.splice(world.random.below(survivors.length), 1));
  world.note(`DRILL ${namesOf(victims)}`);
  world.count("failure drills");
  for (const victim of victims) {
    if (world.oneIn(2)) world.network.unplugged.add(victim.host);
    else victim.stop({ isPowerCut: true });
  }

  if (!(await world.commits(survivors, failoverMsMax)))
    world.complain(
      `doctor says ok and tolerates ${failuresTolerated}, but no write commits without ${namesOf(victims)}`,
    );

  for (const victim of victims) {
    world.network.unplugged.delete(victim.host);
    victim.start();
  }
}

/**
 * Checks that a restore of the default timeline includes the last acknowledged write, within the backup lag that
 * `doctor` accepts.
 */
export async function checkBackup(world: OperationsWorld): Promise<void> {
  const { write } = world.ledger.acknowledged.at(-1)!;
  world.count("restores");

  for (let waitedMs = 0, pauseMs = 2_000; waitedMs < backupMsMax; waitedMs += pauseMs, pauseMs *= 2) {
    await world.pass(pauseMs);

    // A new uploader that lacks the missing entries leaves a gap, until its snapshot is uploaded.
    const replay = await world.storage.archive.restore().catch((error: Error) => {
      if (!error.message.startsWith("the archive has a gap")) throw error;
    });
    if (replay === undefined) continue;

    const history = historyOf(replay.state);
    replay.close();
    if (history.includes(write)) return;
  }
  world.complain(`doctor says ok, but the backup lacks the acknowledged write ${write}`);
}

/**
 * If several of the machines claim to be the leader, returns those of them that can commit a write. Otherwise returns
 * an empty array.
 */
async function committingLeaders(world: OperationsWorld, machines: readonly Machine[]): Promise<Machine[]> {
  const leaders = machines.filter(({ member }) => member?.isLeader);
  if (leaders.length < 2) return [];

  const committing: Machine[] = [];
  for (const leader of leaders)
    if ((await world.commits([leader], 1_000)) && leader.member?.isLeader) committing.push(leader);
  return committing;
}

function namesOf(machines: readonly Machine[]): string {
  return machines.map(({ name }) => name).join(" and ");
}
