/**
 * The model of slow catch-ups. They take minutes, so the ordinary schedules never reach the rules for what a leader
 * keeps, for whom, and for how long (ADR 0041).
 */

import { MemberCluster } from "@etcd-ts/server/testing";
import { RunFailedError } from "../operations/operations-world.ts";
import { CatchUpWorld, snapshotCount, stepMs } from "./catch-up-world.ts";
import { ReturningFollower } from "./returning-follower.ts";

/** The time in which a leader takes two snapshots, and so applies its rule for segments again. */
const releaseMs = 2 * snapshotCount * stepMs;
const finishMsMax = 20_000;

/** The violations of one run, and how its followers have caught up. */
export interface CatchUpResult {
  readonly complaints: readonly string[];
  readonly counts: Readonly<Record<string, number>>;
}

/** Lets one or two followers miss writes and return, while the writes go on. */
export async function simulateCatchUp(seed: number, print?: (line: string) => void): Promise<CatchUpResult> {
  const world = new CatchUpWorld(seed);
  const followers: ReturningFollower[] = [];
  world.print = print;

  try {
    await world.start();
    observe(world, followers);
    await play(world, followers);
    await finish(world, followers);
  } catch (error) {
    if (!(error instanceof RunFailedError)) throw error;
  }

  const bySnapshot = followers.filter((one) => one.snapshotCount > 0).length;
  const counts = { "returns by snapshot": bySnapshot, "returns by WAL": followers.length - bySnapshot };
  return { complaints: world.complaints, counts };
}

/** Shows the followers their messages to the leader, and its snapshots. */
function observe({ leading }: CatchUpWorld, followers: readonly ReturningFollower[]): void {
  const followerOf = (id: bigint) => followers.find((one) => one.id === id);

  if (leading.cluster instanceof MemberCluster)
    leading.cluster.filterMessages({
      admits: (message) => followerOf(message.from)?.admits(message) ?? true,
      onGone() {},
    });
  leading.events.snapshotNeeded.subscribe(({ to }) => followerOf(to)?.snapshotBegan());
}

/** Stops as many followers as the quorum allows, one after the other, and writes until all are in their last phase. */
async function play(world: CatchUpWorld, followers: ReturningFollower[]): Promise<void> {
  const { machines, leader, clock } = world;
  const waiting = machines.filter((one) => one !== leader).slice(0, Math.floor(machines.length / 2));
  let heldMs = 0;

  while (waiting.length > 0 || followers.some(({ phase }) => phase !== "free")) {
    if (waiting.length > 0 && world.oneIn(25)) followers.push(new ReturningFollower(world, waiting.pop()!));
    for (const follower of followers) follower.advance();
    await world.step();

    if (!world.isDiskShort && followers.some((one) => one.mayHoldSegments)) heldMs = clock.nowMs();
    const isDue = clock.nowMs() > heldMs + releaseMs;
    world.require(!isDue || !world.keepsSpareSegment(), "the leader keeps a WAL segment that it should have removed");
  }
}

/** Checks that the followers catch up once the writes end, and that the leader needs no further write to clean up. */
async function finish(world: CatchUpWorld, followers: readonly ReturningFollower[]): Promise<void> {
  const { leading, clock } = world;
  const haveCaughtUp = () => followers.every(({ machine }) => machine.member?.appliedIndex === leading.appliedIndex);

  const endMs = clock.nowMs() + finishMsMax + Math.max(0, ...world.network.uploadMs.values());
  while (!haveCaughtUp() && clock.nowMs() < endMs) await world.rest(stepMs);
  world.require(haveCaughtUp(), "a follower does not catch up");

  await world.rest(2_000);
  world.require(!world.keepsSpareSegment(), "the leader keeps a WAL segment after all followers have caught up");

  const obstacle = followers.map(({ id }) => leading.cluster.catchUpObstacle?.(id)).find((one) => one !== undefined);
  world.require(obstacle === undefined, `the leader still reports of a follower that has caught up: ${obstacle}`);
}
