/** Graphs of a member's own metrics, over the last two minutes or the last hour. */
import type { ClusterReport, FigureName } from "@etcd-ts/server";
import { moveTo } from "../adapters/index.ts";
import { formatBytes, formatCount, formatMs, formatShare, threeDigits } from "../lib/format.ts";
import { Choice, type Place, placeText } from "../ui/index.ts";
import type { SpanName } from "./figure-window.ts";
import { Graph } from "./graph.tsx";
import { useHistories } from "./use-histories.ts";

interface Drawing {
  readonly title: string;
  readonly format: (value: number) => string;
  readonly lines: readonly (readonly [name: string, figure: FigureName])[];
}

const perSecond = (value: number) => `${formatBytes(value)}/s`;

const drawings: readonly Drawing[] = [
  {
    title: "Requests per second",
    format: threeDigits,
    lines: [
      ["put", "put"],
      ["range", "range"],
      ["txn", "txn"],
      ["delete", "delete"],
      ["lease", "lease"],
    ],
  },
  {
    title: "Other operations per second",
    format: threeDigits,
    lines: [
      ["watch events", "watchEvents"],
      ["v2 reads", "v2Get"],
      ["v2 writes", "v2Set"],
      ["rejected", "refused"],
    ],
  },
  {
    title: "Write latency",
    format: formatMs,
    lines: [
      ["p50", "writeP50"],
      ["p99", "writeP99"],
    ],
  },
  {
    title: "Read latency",
    format: formatMs,
    lines: [
      ["p50", "readP50"],
      ["p99", "readP99"],
    ],
  },
  {
    title: "WAL fsync latency",
    format: formatMs,
    lines: [
      ["p50", "syncP50"],
      ["p99", "syncP99"],
    ],
  },
  {
    title: "Backend commit latency",
    format: formatMs,
    lines: [
      ["p50", "commitP50"],
      ["p99", "commitP99"],
    ],
  },
  {
    title: "Proposals",
    format: threeDigits,
    lines: [
      ["pending", "proposalsPending"],
      ["failed per second", "proposalsFailed"],
    ],
  },
  { title: "Leader changes", format: threeDigits, lines: [["since the member started", "leaderChanges"]] },
  {
    title: "Database size",
    format: formatBytes,
    lines: [
      ["total", "dbBytes"],
      ["in use", "dbInUseBytes"],
    ],
  },
  {
    title: "Peer traffic",
    format: perSecond,
    lines: [
      ["sent", "peerSentBytes"],
      ["received", "peerReceivedBytes"],
    ],
  },
  {
    title: "Clients, watchers, leases",
    format: formatCount,
    lines: [
      ["clients", "clients"],
      ["watchers", "watchers"],
      ["leases", "leases"],
    ],
  },
  {
    title: "Memory",
    format: formatBytes,
    lines: [
      ["RSS", "rssBytes"],
      ["heap", "heapBytes"],
    ],
  },
  { title: "CPU", format: formatShare, lines: [["of one core", "cpu"]] },
];

const colors = ["--line-1", "--line-2", "--line-3", "--line-4", "--line-5"];

/** Shows the graphs of one member. */
export function GraphsView({ cluster, place }: { readonly cluster: ClusterReport; readonly place: Place }) {
  const member = place.about.get("member") ?? cluster.self;
  const span: SpanName = place.part === "live" ? "live" : "hour";
  const [window] = useHistories({ members: [member], span, now: cluster.now });
  const go = (part: string, id: string) => moveTo(placeText(`graphs/${part}`, { member: id }), { replace: true });
  const members = cluster.members.map(({ id, name }) => [id, name || id] as const);
  const isLive = cluster.members.some(({ id, isReachable }) => id === member && isReachable);
  const marksMs = cluster.events.filter(({ isBad }) => isBad).map(({ at }) => at);
  return (
    <>
      <div class="toolbar">
        <h1>Graphs</h1>
        <Choice name="Member" choices={members} chosen={member} onChoose={(id) => go(span, id)} />
        <Choice
          name="Time range"
          choices={[
            ["live", "2 minutes"],
            ["hour", "1 hour"],
          ]}
          chosen={span}
          onChoose={(part) => go(part, member)}
        />
        {marksMs.length > 0 && (
          <span class="hint">
            <span class="mark-line" aria-hidden="true" /> cluster incident
          </span>
        )}
      </div>
      <div class="graphs">
        {drawings.map(({ title, format, lines }) => (
          <Graph
            key={title}
            title={title}
            format={format}
            marksMs={marksMs}
            isBinary={format === formatBytes || format === perSecond}
            timesMs={window!.timesMs}
            lines={lines.map(([name, figure], at) => ({
              name,
              isLive,
              color: colors[at]!,
              values: window!.sum([figure]),
            }))}
          />
        ))}
      </div>
    </>
  );
}
