/** The views that show the slowest recent requests and the most watched keys, across all members. */
import type { ClusterReport, SlowRequest, WatchedReport } from "@etcd-ts/server";
import { endOfPrefix } from "../lib/byte-string.ts";
import { formatBytes, formatCount, formatMs, formatTime } from "../lib/format.ts";
import { AllMembers, type Column, KeyText, type Reported, Table } from "../ui/index.ts";

const slowMax = 100;

type OfMember<T> = T & { readonly member: string };

const slowColumns: readonly Column<OfMember<SlowRequest>>[] = [
  { name: "Latency", isFigure: true, show: ({ ms }) => <b>{formatMs(ms)}</b> },
  { name: "Member", show: ({ member }) => member },
  { name: "Request", show: ({ kind }) => kind },
  { name: "Key", isWide: true, show: ({ key, rangeEnd }) => <Keys from={key} to={rangeEnd} /> },
  { name: "Finished", show: ({ at }) => <time>{formatTime(at)}</time> },
  {
    name: "Request size",
    isFigure: true,
    show: ({ requestBytes }) => (requestBytes === 0 ? "–" : formatBytes(requestBytes)),
  },
  { name: "Response size", isFigure: true, show: ({ answerBytes }) => formatBytes(answerBytes) },
  {
    name: "Client",
    show: ({ from, user }) =>
      user ? (
        <>
          <bdi>{user}</bdi>, {from}
        </>
      ) : (
        from
      ),
  },
];

/** Shows the slowest requests, slowest first. */
export function SlowView({ cluster }: { readonly cluster: ClusterReport }) {
  return (
    <AllMembers<readonly SlowRequest[]> cluster={cluster} topic="slow">
      {(reports) => {
        const rows = rowsOf(reports)
          .sort((left, right) => right.ms - left.ms)
          .slice(0, slowMax);
        if (rows.length === 0)
          return (
            <p class="empty">No slow requests in the last 15 minutes. Without the role root, you see only your own.</p>
          );
        return (
          <>
            <p class="hint">
              The slowest requests of the last 15 minutes, on all members. Without the role root, you see only your own.
            </p>
            <Table
              name="Slow requests"
              columns={slowColumns}
              rows={rows}
              keyOf={({ member, at, ms, from }) => `${member} ${at} ${ms} ${from}`}
            />
          </>
        );
      }}
    </AllMembers>
  );
}

const watchColumns: readonly Column<OfMember<WatchedReport>>[] = [
  { name: "Watchers", isFigure: true, show: ({ count }) => formatCount(count) },
  { name: "Member", show: ({ member }) => member },
  { name: "Keys", isWide: true, show: ({ key, rangeEnd }) => <Keys from={key} to={rangeEnd} /> },
];

/** Shows the watched keys, most watched first. */
export function WatchersView({ cluster }: { readonly cluster: ClusterReport }) {
  return (
    <AllMembers<readonly WatchedReport[]> cluster={cluster} topic="watchers">
      {(reports) => {
        const rows = rowsOf(reports).sort((left, right) => right.count - left.count);
        if (rows.length === 0) return <p class="empty">There are no watchers.</p>;
        return (
          <>
            <p class="hint">The most watched keys, on all members.</p>
            <Table
              name="Watched keys"
              columns={watchColumns}
              rows={rows}
              keyOf={({ member, key, rangeEnd }) => `${member} ${key} ${rangeEnd}`}
            />
          </>
        );
      }}
    </AllMembers>
  );
}

function rowsOf<T>(reports: readonly Reported<readonly T[]>[]): OfMember<T>[] {
  return reports.flatMap(({ member, report }) => report.map((row) => ({ ...row, member })));
}

/** Shows a key range in readable form, abbreviating a prefix range to its prefix. */
function Keys({ from, to }: { readonly from: string | null; readonly to: string | null }) {
  if (from === null) return <span class="hint">–</span>;
  const first = atob(from);
  const end = to === null ? undefined : atob(to);
  if (end === undefined) return <KeyText bytes={first} />;
  if (end === "\0" && first === "\0") return <span class="hint">all keys</span>;
  const isPrefix = end !== "\0" && endOfPrefix(first) === end;
  return (
    <>
      <KeyText bytes={first} />
      <span class="hint"> {isPrefix ? "(prefix)" : end === "\0" ? "and all later keys" : "up to "}</span>
      {!isPrefix && end !== "\0" && <KeyText bytes={end} />}
    </>
  );
}
