/** Shows each member's disk space and memory, the prefix quotas and the rate limits. */
import type { ClusterReport, MemberSummary } from "@etcd-ts/server";
import { formatBytes, formatCount } from "../lib/format.ts";
import { Awaited, type Column, KeyText, StateMark, Table, useApp, useRequest } from "../ui/index.ts";

const everyMs = 2_000;
const obstacles: Readonly<Record<string, string>> = {
  snapshot: "a snapshot is in progress",
  disk: "not enough free disk space",
  "peer-defragmenting": "another member is defragmenting",
  "peer-unreachable": "a member is unreachable",
};

/** A quota in the gateway's JSON: integers are strings, and default values are omitted. */
type Quota = Partial<Record<"prefix" | "max_bytes" | "max_keys" | "used_bytes" | "used_keys", string>>;
type RateLimit = Partial<Record<"name" | "writes" | "reads" | "read_bytes" | "write_bytes" | "watches", string>>;
type Format = (value: number) => string;

const quotaColumns: readonly Column<Quota>[] = [
  { name: "Prefix", show: ({ prefix = "" }) => <KeyText bytes={atob(prefix)} /> },
  { name: "Size", isWide: true, show: (one) => <Meter used={one.used_bytes} limit={one.max_bytes} /> },
  {
    name: "Keys",
    isWide: true,
    show: (one) => <Meter used={one.used_keys} limit={one.max_keys} format={formatCount} />,
  },
];

const limitText = (limit: string | undefined, format: Format) => (Number(limit) ? format(Number(limit)) : "no limit");

const rateColumns: readonly Column<RateLimit>[] = [
  { name: "Client", isWide: true, show: ({ name }) => <bdi>{name}</bdi> },
  { name: "Writes/s", isFigure: true, show: ({ writes }) => limitText(writes, formatCount) },
  { name: "Reads/s", isFigure: true, show: ({ reads }) => limitText(reads, formatCount) },
  { name: "Bytes written/s", isFigure: true, show: (one) => limitText(one.write_bytes, formatBytes) },
  { name: "Bytes read/s", isFigure: true, show: (one) => limitText(one.read_bytes, formatBytes) },
  { name: "Watches", isFigure: true, show: ({ watches }) => limitText(watches, formatCount) },
];

/** Shows every limit, with its current use where that is known. */
export function LimitsView({ cluster }: { readonly cluster: ClusterReport }) {
  const { connection } = useApp();
  const list = <T,>(path: string, signal: AbortSignal) =>
    connection.ask<T>(`api/v3/${path}/list`, { body: {}, signal });
  const quotas = useRequest(async (signal) => (await list<{ quotas?: Quota[] }>("quota", signal)).quotas ?? [], {
    everyMs,
  });
  const limits = useRequest(
    async (signal) => (await list<{ limits?: RateLimit[] }>("rate-limit", signal)).limits ?? [],
    {
      everyMs,
    },
  );
  return (
    <>
      <h2>Disk and memory</h2>
      <Table name="Disk and memory" columns={resourceColumns(cluster)} rows={cluster.members} keyOf={({ id }) => id} />
      <h2>Prefix quotas</h2>
      <Awaited asked={quotas} empty="There are no quotas on prefixes that you may read.">
        {(rows) => <Table name="Prefix quotas" columns={quotaColumns} rows={rows} keyOf={(one) => one.prefix ?? ""} />}
      </Awaited>
      <h2>Rate limits, per member</h2>
      <Awaited asked={limits} empty="There are no rate limits.">
        {(rows) => <Table name="Rate limits" columns={rateColumns} rows={rows} keyOf={(one) => one.name ?? ""} />}
      </Awaited>
    </>
  );
}

function resourceColumns({ quotaBytes }: ClusterReport): Column<MemberSummary>[] {
  return [
    { name: "Member", show: ({ name, id }) => name || id },
    { name: "State", show: (member) => <ResourceState member={member} /> },
    {
      name: "Store",
      isWide: true,
      show: ({ resources }) => (resources ? <Meter used={resources.quotaUsedBytes} limit={quotaBytes} /> : "–"),
    },
    {
      name: "Memory",
      isWide: true,
      show: ({ resources }) => {
        if (resources === undefined) return "–";
        const { memoryUsedBytes, memoryLimitBytes } = resources;
        return memoryLimitBytes === null ? "no limit" : <Meter used={memoryUsedBytes} limit={memoryLimitBytes} />;
      },
    },
  ];
}

function ResourceState({ member: { resources } }: { readonly member: MemberSummary }) {
  if (resources === undefined) return <span class="hint">not reported</span>;
  const { isNearQuota, isDefragmenting, defragObstacle, memoryPressure } = resources;
  const notes = [
    isNearQuota && "near the storage quota",
    isDefragmenting && "defragmenting",
    defragObstacle !== null && `defragmentation deferred: ${obstacles[defragObstacle] ?? defragObstacle}`,
    memoryPressure > 0 && `${memoryPressure === 1 ? "high" : "critical"} memory pressure`,
  ].filter(Boolean);
  return (
    <span class="state">
      <StateMark state={notes.length > 0 ? "warn" : "good"} /> {notes.join(", ") || "normal"}
    </span>
  );
}

interface MeterOptions {
  readonly used: string | number | undefined;
  readonly limit: string | number | null | undefined;
  readonly format?: Format;
}

function Meter({ used = 0, limit, format = formatBytes }: MeterOptions) {
  if (!Number(limit)) return <>{format(Number(used))}, no limit</>;
  const share = Math.min(1, Number(used) / Number(limit));
  return (
    <span class="store">
      <span class="bar" aria-hidden="true">
        <span class={share >= 0.8 ? "full" : "used"} style={{ width: `${share * 100}%` }} />
      </span>
      {format(Number(used))} of {format(Number(limit))}
    </span>
  );
}
