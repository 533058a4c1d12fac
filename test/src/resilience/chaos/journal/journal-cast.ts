/**
 * The faults to inject into a journal cluster: the Raft cluster faults that also apply to it, and faults of disks,
 * connections and the database.
 */
import { rmSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { type ClusterMember, eventually } from "../../../harness/index.ts";
import type { Cast } from "../cast.ts";
import { type Episode, episodes } from "../episodes.ts";
import { limits } from "../outages.ts";
import type { Stage } from "../stage.ts";
import { type DatabaseArena, database } from "./database-arena.ts";

const sharedWithRaft = [
  "kill the leader",
  "kill a follower",
  "stop a follower",
  "fill the leader's disk",
  "restart all in turn",
];
/** The documented maximum write outage when a server stops in the middle of appending to the journal. */
const blockedMs = 4_000;
/** Time that a server is allowed for reconnecting, counted from when the database accepts commits again. */
const reconnectMs = 3_000;

/** Kills servers and starts them with empty data directories. `meanwhile` runs while they are down. */
export async function wipe(
  stage: Stage,
  victims: readonly ClusterMember[],
  meanwhile: () => Promise<void>,
): Promise<void> {
  await Promise.all(victims.map((victim) => victim.process!.kill()));
  for (const victim of victims) rmSync(stage.cluster.dataDirOf(victim), { recursive: true });
  await meanwhile();
  await Promise.all(victims.map((victim) => stage.run(victim)));
}

/** Checks that the followers continue to accept writes without the leader, and that one of them takes over. */
async function withoutLeader(stage: Stage, fault: string, followers: readonly ClusterMember[]): Promise<void> {
  await stage.measure(fault, followers, blockedMs);
  await eventually(`${fault}: another server takes over`, async () => {
    const statuses = await Promise.all(followers.map(({ client }) => client.call("Maintenance.Status", {}, 1_000)));
    return statuses.some(({ header, leader }) => header.memberId === leader) || undefined;
  });
  await sleep(stage.random.below(1_500));
}

async function freezeLeader(stage: Stage): Promise<void> {
  const { leader, followers } = await stage.roles();
  process.kill(leader.process!.pid, "SIGSTOP");
  await withoutLeader(stage, "leader frozen", followers).finally(() => process.kill(leader.process!.pid, "SIGCONT"));
}

/** Cuts the leader off from the database in both directions, and checks that a follower takes over. */
async function cutOffLeader(stage: Stage): Promise<void> {
  const { leader, followers } = await stage.roles();
  stage.arena.cut(leader.name, database);
  stage.arena.cut(database, leader.name);
  await withoutLeader(stage, "leader cut off", followers);
  stage.arena.heal();
}

async function wipeLeader(stage: Stage): Promise<void> {
  const { leader, followers } = await stage.roles();
  await wipe(stage, [leader], () => stage.measure("leader wiped", followers, limits.followerMs));
}

async function wipeAll(stage: Stage): Promise<void> {
  await wipe(stage, stage.cluster.members, async () => {});
  await stage.measure("all wiped", stage.cluster.members, reconnectMs);
}

/** Drops the database's responses, so that commits succeed but the etcd servers that sent them never get the result. */
async function loseResponses(stage: Stage, arena: DatabaseArena): Promise<void> {
  for (let count = 0; count < 10; count++) {
    for (const { name } of stage.cluster.members) arena.cut(database, name);
    await sleep(20 + stage.random.below(80));
    arena.resetConnections();
    arena.heal();
    await sleep(100 + stage.random.below(100));
  }
  await stage.measure("responses lost", stage.cluster.members, reconnectMs);
}

async function crashPrimary(stage: Stage, { primary }: DatabaseArena): Promise<void> {
  await primary.crash();
  await sleep(stage.random.below(3_000));
  await primary.restart();
  await stage.measure("primary restarted", stage.cluster.members, reconnectMs);
}

/**
 * Stalls replication so that the primary has commits that the standby lacks, then fails over and measures the outage.
 */
async function promoteStandby(stage: Stage, arena: DatabaseArena): Promise<void> {
  await arena.stallReplication();
  await sleep(300 + stage.random.below(700));
  await arena.failOver();
  await stage.measure("standby promoted", stage.cluster.members, reconnectMs);
}

/** Returns a `Cast` of etcd-ts servers that injects each of `faults` `times` times, in random order. */
export function castWith(faults: ReadonlyMap<string, Episode>, times = 1): Cast {
  const names = Array.from({ length: times }, () => [...faults.keys()]).flat();
  return {
    programOf: () => undefined,
    hasEtcd: false,
    hasV2: true,
    bystander: "faults",
    episodes: faults,
    order: (random) => random.shuffled(names),
  };
}

const journalFaults = new Map<string, (stage: Stage, arena: DatabaseArena) => Promise<void>>([
  ...sharedWithRaft.map((name) => [name, (stage: Stage) => episodes.get(name)!(stage)] as const),
  ["freeze the leader", freezeLeader],
  ["cut off the leader", cutOffLeader],
  ["wipe the leader's disk", wipeLeader],
  ["wipe all disks", wipeAll],
  ["lose responses", loseResponses],
  ["crash the primary", crashPrimary],
  ["promote the standby", promoteStandby],
]);

/** The names of the faults that `journalEpisodes` returns. */
export const journalFaultNames: readonly string[] = [...journalFaults.keys()];

/** Returns a map from name to episode for the faults that a journal with a synchronous standby must survive. */
export function journalEpisodes(arena: DatabaseArena): ReadonlyMap<string, Episode> {
  return new Map(Array.from(journalFaults, ([name, fault]) => [name, (stage) => fault(stage, arena)]));
}
