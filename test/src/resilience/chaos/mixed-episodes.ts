/**
 * Fault episodes for a cluster that mixes etcd-ts with another implementation. A member of each implementation falls
 * behind until it needs a snapshot from the other implementation, leaders are killed, and all members are restarted.
 * Then one member of the other implementation is replaced by an etcd-ts member, so that the majority changes, and the
 * episodes repeat, except the restart.
 */
import { eventually, type SeededRandom, snapshotsSentBy } from "../../harness/index.ts";
import { type Episode, episodes, replace } from "./episodes.ts";
import type { Stage } from "./stage.ts";

/**
 * Lets a member fall behind until the leader must send it a snapshot. If `isOurs` is true, that member runs etcd-ts and
 * the leader Go etcd; otherwise the reverse.
 */
async function leaveBehind(stage: Stage, isOurs: boolean): Promise<void> {
  const { members } = stage.cluster;
  const late = stage.random.pick(members.filter((member) => stage.isOurs(member) === isOurs));
  const leader = stage.random.pick(members.filter((member) => stage.isOurs(member) !== isOurs));
  await stage.cluster.lead(leader);
  await late.process!.kill("SIGKILL");
  await stage.cluster.outrun(leader);
  const before = await snapshotsSentBy(leader);
  await stage.run(late);
  // After sending a snapshot, Go etcd does not compact its log for half a minute, so the lagging member may catch up
  // from the log instead.
  if (before > 0 && !stage.isOurs(leader)) return;
  await eventually(`${late.name} gets a snapshot of ${leader.name}`, async () => {
    // Another leader may have sent the snapshot, if leadership changed in the meantime.
    const isSent = (await snapshotsSentBy(leader)) > before || (await stage.cluster.leader()) !== leader;
    return isSent || undefined;
  });
}

const twice = ["leave one of ours behind", "leave one of the others behind", "kill the leader"];
const once = "restart all in turn";
const replacement = "replace one of the others";

/** Map from name to episode, for clusters that mix etcd-ts with another implementation. */
export const mixedEpisodes: ReadonlyMap<string, Episode> = new Map<string, Episode>([
  [twice[0]!, (stage) => leaveBehind(stage, true)],
  [twice[1]!, (stage) => leaveBehind(stage, false)],
  [twice[2]!, episodes.get(twice[2]!)!],
  [once, episodes.get(once)!],
  [replacement, (stage) => replace(stage, stage.cluster.members.find((member) => !stage.isOurs(member))!)],
]);

/** Returns the names of the mixed episodes in the order in which a round runs them. */
export function mixedOrder(random: SeededRandom): string[] {
  return [...random.shuffled([...twice, once]), replacement, ...random.shuffled(twice)];
}
