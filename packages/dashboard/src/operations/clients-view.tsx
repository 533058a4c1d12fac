/** The busiest users, certificates and addresses, summed over all members. */
import type { ClusterReport } from "@etcd-ts/server";
import { formatBytes, formatCount, threeDigits } from "../lib/format.ts";
import { AllMembers, type Column, type Reported, Table } from "../ui/index.ts";

const rowsMax = 10;
const rateFields = ["writes", "reads", "writeBytes", "readBytes", "rejected"] as const;
const idle = { writes: 0, reads: 0, writeBytes: 0, readBytes: 0, rejected: 0, watches: 0 };
const types = Object.entries({ "user:": "user", "cn:": "certificate", "addr:": "address" });

type Activity = typeof idle & { readonly name: string };

interface Traffic {
  readonly windowMs: number;
  readonly clients: readonly Activity[];
}

const columns: readonly Column<Activity & { readonly type: string }>[] = [
  { name: "Client", isWide: true, show: ({ name }) => <bdi>{name}</bdi> },
  { name: "Type", show: ({ type }) => type },
  { name: "Writes/s", isFigure: true, show: ({ writes }) => threeDigits(writes) },
  { name: "Reads/s", isFigure: true, show: ({ reads }) => threeDigits(reads) },
  { name: "Bytes written/s", isFigure: true, show: ({ writeBytes }) => formatBytes(Math.round(writeBytes)) },
  { name: "Bytes read/s", isFigure: true, show: ({ readBytes }) => formatBytes(Math.round(readBytes)) },
  { name: "Rejected/s", isFigure: true, show: ({ rejected }) => threeDigits(rejected) },
  { name: "Watches", isFigure: true, show: ({ watches }) => formatCount(watches) },
];

/** Shows the ten busiest clients of each type. */
export function ClientsView({ cluster }: { readonly cluster: ClusterReport }) {
  return (
    <AllMembers<Traffic> cluster={cluster} topic="clients">
      {(reports) => {
        const rows = busiest(reports);
        if (rows.length === 0) return <p class="empty">No client has sent requests recently.</p>;
        return <Table name="Busiest clients" columns={columns} rows={rows} keyOf={({ type, name }) => type + name} />;
      }}
    </AllMembers>
  );
}

function busiest(reports: readonly Reported<Traffic>[]) {
  const rates = new Map<string, Activity>();
  for (const { report } of reports) {
    for (const one of report.clients) {
      const sum = rates.get(one.name) ?? { name: one.name, ...idle };
      for (const field of rateFields) sum[field] += (one[field] * 1000) / Math.max(1, report.windowMs);
      sum.watches += one.watches;
      rates.set(one.name, sum);
    }
  }
  const sorted = [...rates.values()].sort((left, right) => loadOf(right) - loadOf(left));
  return types.flatMap(([tag, type]) =>
    sorted
      .filter(({ name }) => name.startsWith(tag))
      .slice(0, rowsMax)
      .map((one) => ({ ...one, type, name: one.name.slice(tag.length) })),
  );
}

/**
 * Returns a client's load in requests, counting each 4 KiB of data as one more request, as the server's own ranking
 * does.
 */
function loadOf({ writes, reads, rejected, watches, writeBytes, readBytes }: Activity): number {
  return writes + reads + rejected + watches + (writeBytes + readBytes) / 4096;
}
