/** One event of the failover benchmark: a member fails while several clients write, and then returns. */
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { type Arena, type ClusterMember, eventually, type ProcessCluster, type WriteCounts } from "@etcd-ts/test";
import { WriteTally } from "./write-tally.ts";
import type { Writer } from "./writers.ts";

/** Each client sends `burstCount` concurrent writes every `burstIntervalMs`, for `writingMs` after the failure. */
const burstCount = 8;
const burstIntervalMs = 400;
const writingMs = 8_000;
/** The failure follows the first burst after a random delay of up to this, so that it catches writes at every stage. */
const failureDelayMaxMs = 8;

/** The ways in which a member fails. The names are also the command-line options. */
export const faults = ["kills", "freezes", "partitions"] as const;
/** One of the ways in which a member fails. */
export type Fault = (typeof faults)[number];

/** A cluster, the member that fails, and the network between the members. */
export interface FailureEvent {
  readonly cluster: ProcessCluster;
  readonly victim: ClusterMember;
  readonly fault: Fault;
  /** Cuts or restores all links between the victim and its peers. Clients still reach it. */
  readonly network: Pick<Arena, "cut" | "heal">;
  /** Gives the cluster's own clients a new token, because a restarted member has forgotten the old one. */
  readonly logIn?: (() => Promise<void>) | undefined;
}

/**
 * Runs the event, and returns the outcome of each writer's writes. The failure lasts until the last write has ended.
 */
export async function writeThroughFailure(event: FailureEvent, writers: readonly Writer[]): Promise<WriteCounts[]> {
  // Several writes in a row make a round-robin client connect to every member.
  for (const writer of writers)
    for (let count = 0; count < burstCount; count++)
      await eventually("the client writes", () => writer.create(`warm-up/${randomUUID()}`).then(() => true));

  const tallies = writers.map((writer) => new WriteTally(writer));
  for (let elapsedMs = 0; elapsedMs < writingMs; elapsedMs += burstIntervalMs) {
    for (const tally of tallies) tally.send(burstCount);
    if (elapsedMs === 0) await sleep(Math.random() * failureDelayMaxMs).then(() => inject(event));
    await sleep(burstIntervalMs);
  }
  await Promise.all(tallies.map((tally) => tally.settle()));

  // The victim may still hold copies of writes, so count only after it has returned and has written something itself.
  await repair(event);
  await event.logIn?.();
  const { client } = event.victim;
  await eventually("the victim writes again", () => client.call("KV.Put", { key: Buffer.from("returned") }, 2_000));
  return Promise.all(tallies.map((tally) => tally.count(client)));
}

function inject({ cluster, victim, fault, network }: FailureEvent): void {
  if (fault !== "partitions") return void victim.process!.kill(fault === "kills" ? "SIGKILL" : "SIGSTOP");

  for (const { name } of cluster.members.filter((member) => member !== victim)) {
    network.cut(victim.name, name);
    network.cut(name, victim.name);
  }
}

async function repair({ cluster, victim, fault, network }: FailureEvent): Promise<void> {
  if (fault === "kills") await cluster.run(victim);
  else if (fault === "freezes") void victim.process!.kill("SIGCONT");
  else network.heal();
}
