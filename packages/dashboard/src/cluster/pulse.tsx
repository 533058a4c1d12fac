/**
 * Graphs of the cluster's load in the last hour. Each of the first five members has its own line, so that an outlier
 * stands out.
 */
import type { ClusterReport } from "@etcd-ts/server";
import { Graph, type GraphLine, timesOfAll, useHistories } from "../graphs/index.ts";
import { formatMs, threeDigits } from "../lib/format.ts";
import { nameOf } from "./assess-cluster.ts";

const colors = ["--line-1", "--line-2", "--line-3", "--line-4", "--line-5"];

/** Shows three graphs of the members' load in the last hour. */
export function Pulse({ cluster }: { readonly cluster: ClusterReport }) {
  const members = cluster.members.slice(0, colors.length);
  const away = members.filter(({ isReachable }) => !isReachable).map(({ id }) => id);
  const windows = useHistories({ members: members.map(({ id }) => id), away, span: "hour", now: cluster.now });
  // Use one time axis that covers all members, because a restarted member has a shorter history than the others.
  const timesMs = timesOfAll(windows, "hour");
  const linesOf = (figures: Parameters<(typeof windows)[number]["sum"]>[0]): GraphLine[] =>
    members.map((member, at) => ({
      name: nameOf(member),
      isLive: member.isReachable,
      color: colors[at]!,
      values: windows[at]!.sum(figures, timesMs),
    }));
  const marksMs = cluster.events.filter(({ isBad }) => isBad).map(({ at }) => at);
  const shared = { timesMs, marksMs, heightPx: 150 };
  return (
    <section class="graphs pulse" aria-label="The last hour">
      <Graph
        {...shared}
        title="Requests per second"
        format={threeDigits}
        lines={linesOf(["put", "range", "txn", "delete", "v2Get", "v2Set"])}
      />
      <Graph {...shared} title="Write latency, p99" format={formatMs} lines={linesOf(["writeP99"])} />
      <Graph {...shared} title="WAL fsync latency, p99" format={formatMs} lines={linesOf(["syncP99"])} />
    </section>
  );
}
