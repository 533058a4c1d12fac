/**
 * A bar chart of the key prefixes that use the most space. The scan reads every key below the prefix, so it is not
 * polled.
 */
import { moveTo } from "../adapters/index.ts";
import { counted, formatBytes, formatCount } from "../lib/format.ts";
import { bytesOfShown, shownText } from "../lib/shown-text.ts";
import {
  type Column,
  ErrorNotice,
  KeyText,
  type Place,
  PrefixForm,
  placeText,
  Table,
  useApp,
  useRequest,
} from "../ui/index.ts";

const limit = 50;
const timeoutMs = 120_000;

/** A `PrefixUsage` in the gateway's JSON: integers are strings, and fields with default values are omitted. */
type RawUsage = Partial<Record<"prefix" | "keys" | "live_bytes" | "history_bytes", string>>;
type Usage = ReturnType<typeof usageOf>;

interface RawReport {
  readonly total?: RawUsage;
  readonly rows?: readonly RawUsage[];
  readonly omitted?: string;
}

/** Shows the largest directories below a prefix; each links to its own subdirectories. */
export function UsageView({ place }: { readonly place: Place }) {
  const { connection } = useApp();
  const prefix = bytesOfShown(place.about.get("prefix") ?? "");
  const body = { prefix: btoa(prefix), depth: 1, limit };
  const { value, error, again } = useRequest((signal) =>
    connection.ask<RawReport>("api/v3/usage", { body, signal, timeoutMs }),
  );
  const scan = (text: string) => {
    if (bytesOfShown(text) === prefix) again();
    else moveTo(placeText("operations/usage", { prefix: text }));
  };
  return (
    <>
      <PrefixForm prefix={prefix} action="Scan" onSubmit={scan} />
      <ErrorNotice error={error} />
      {value === undefined ? error === undefined && <p class="empty">Scanning…</p> : <Chart report={value} />}
    </>
  );
}

function Chart({ report: { total = {}, rows = [], omitted } }: { readonly report: RawReport }) {
  const all = usageOf(total);
  const width = (bytes: number) => ({ width: `${(100 * bytes) / Math.max(1, all.live + all.history)}%` });
  const columns: Column<Usage>[] = [
    {
      name: "Prefix",
      isWide: true,
      show: ({ prefix }) => (
        <a href={`#${placeText("operations/usage", { prefix: shownText(prefix) })}`}>
          <KeyText bytes={prefix} />
        </a>
      ),
    },
    {
      name: "Share",
      isWide: true,
      show: ({ live, history }) => (
        <span class="store">
          <span class="bar" aria-hidden="true">
            <span class="held" style={width(live + history)} />
            <span class="used" style={width(live)} />
          </span>
        </span>
      ),
    },
    { name: "Keys", isFigure: true, show: ({ keys }) => formatCount(keys) },
    { name: "Live", isFigure: true, show: ({ live }) => formatBytes(live) },
    { name: "History", isFigure: true, show: ({ history }) => formatBytes(history) },
  ];
  return (
    <>
      <p>
        {counted(all.keys, "key")}: {formatBytes(all.live)} of live data (solid), and {formatBytes(all.history)} of
        history that compaction can free (pale).
      </p>
      {rows.length > 0 && <Table name="Usage" columns={columns} rows={rows.map(usageOf)} keyOf={(row) => row.prefix} />}
      {Number(omitted) > 0 && <p class="hint">Smaller prefixes not shown: {formatCount(Number(omitted))}.</p>}
    </>
  );
}

function usageOf({ prefix = "", keys = "0", live_bytes: live = "0", history_bytes: history = "0" }: RawUsage) {
  return { prefix: atob(prefix), keys: Number(keys), live: Number(live), history: Number(history) };
}
