/** Those who ask this member for much: the slowest requests of the last minutes, and the keys that most watch. */
import type { SlowRequest, WatchedAnswer } from "@etcd-ts/server";
import { MemberPages } from "../api/index.ts";
import { endOfPrefix } from "../lib/byte-string.ts";
import { formatBytes, formatCount, formatMs, formatTime } from "../lib/format.ts";
import { Awaited, type Column, KeyText, Table, useApp, useAsked } from "../ui/index.ts";

const everyMs = 2_000;

const slowColumns: readonly Column<SlowRequest>[] = [
  { name: "Latency", isFigure: true, show: ({ ms }) => <b>{formatMs(ms)}</b> },
  { name: "Request", show: ({ kind }) => kind },
  { name: "Key", isWide: true, show: ({ key, rangeEnd }) => <Keys from={key} to={rangeEnd} /> },
  { name: "Finished", show: ({ at }) => <time>{formatTime(at)}</time> },
  { name: "Request size", isFigure: true, show: ({ requestBytes }) => formatBytes(requestBytes) },
  { name: "Response size", isFigure: true, show: ({ answerBytes }) => formatBytes(answerBytes) },
  { name: "Client", show: ({ from }) => from },
];

/** Shows the slowest requests to the member that serves the page. */
export function SlowView() {
  const { connection } = useApp();
  const asked = useAsked((signal) => new MemberPages(connection).slow(signal), { everyMs });
  return (
    <Awaited asked={asked} empty="No request to this member took 1 ms or more in the last 15 minutes.">
      {(rows) => (
        <Table
          name="Slow requests"
          columns={slowColumns}
          rows={rows}
          keyOf={({ at, ms, from }) => `${at} ${ms} ${from}`}
        />
      )}
    </Awaited>
  );
}

const watchColumns: readonly Column<WatchedAnswer>[] = [
  { name: "Watchers", isFigure: true, show: ({ count }) => formatCount(count) },
  { name: "Keys", isWide: true, show: ({ key, rangeEnd }) => <Keys from={key} to={rangeEnd} /> },
];

/** Shows what is watched at the member that serves the page. */
export function WatchersView() {
  const { connection } = useApp();
  const asked = useAsked((signal) => new MemberPages(connection).watchers(signal), { everyMs });
  return (
    <Awaited asked={asked} empty="This member has no watchers.">
      {(rows) => (
        <Table
          name="Watched keys"
          columns={watchColumns}
          rows={rows}
          keyOf={({ key, rangeEnd }) => `${key} ${rangeEnd}`}
        />
      )}
    </Awaited>
  );
}

/** Names a range as people would: a prefix by its beginning. */
function Keys({ from, to }: { readonly from: string | null; readonly to: string | null }) {
  if (from === null) return <span class="hint">–</span>;
  const [first, end] = [atob(from), to === null ? undefined : atob(to)];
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
