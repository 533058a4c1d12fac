/** Maintenance episodes. Every member keeps running during them, so no request of the `Bystander` client may fail. */
import { services } from "@etcd-ts/proto";
import { eventually } from "../../harness/index.ts";
import { requestOf } from "../../sim/index.ts";
import { type Episode, transferLeadership } from "./episodes.ts";
import { limits } from "./outages.ts";
import type { Stage } from "./stage.ts";

const timeoutMs = 30_000;

/**
 * Sends each member in turn a Compact request for the latest known revision, and measures the write outage after each.
 */
async function compact(stage: Stage): Promise<void> {
  const { recorder, cluster } = stage;
  for (const seat of stage.seatsOf(cluster.members)) {
    await eventually(`${seat.name} compacts`, async () => {
      const request = requestOf({ kind: "compact", back: 0, physical: true }, recorder);
      return (await recorder.send(request, { seat, step: -1, timeoutMs })).response;
    });
    await stage.measure("compaction", cluster.members, limits.followerMs);
  }
}

async function defragment(stage: Stage): Promise<void> {
  const { members } = stage.cluster;
  for (const { client } of members) {
    await Promise.all([
      client.call("Maintenance.Defragment", {}, timeoutMs),
      stage.measure("defragmentation", members, limits.handoverMs),
    ]);
  }
}

async function saveSnapshots(stage: Stage): Promise<void> {
  const { members } = stage.cluster;
  for (const seat of stage.seatsOf(members)) {
    const stream = seat.open(services.Maintenance.Snapshot, timeoutMs);
    stream.end({});
    const [chunks] = await Promise.all([stream.toArray(), stage.measure("snapshot", members, limits.followerMs)]);
    if (chunks.length === 0) stage.complain(`${seat.name} sent an empty snapshot`);
  }
}

/**
 * The maintenance episodes by name. Rolling restarts and member changes count as faults instead, because requests may
 * fail.
 */
export const maintenanceEpisodes: ReadonlyMap<string, Episode> = new Map<string, Episode>([
  ["compact", compact],
  ["defragment all in turn", defragment],
  ["save a snapshot of each", saveSnapshots],
  ["transfer the leadership", transferLeadership],
]);
