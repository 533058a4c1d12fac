/** The busiest users, certificates and addresses, summed over all members. */
import { type BusyClient, busiestClients, type ClientTraffic } from "@etcd-ts/data";
import type { ClusterReport } from "@etcd-ts/server";
import { formatBytes, formatCount, threeDigits } from "../lib/format.ts";
import { AllMembers, type Column, Table } from "../ui/index.ts";

const rowsMax = 10;

const columns: readonly Column<BusyClient>[] = [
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
    <AllMembers<ClientTraffic> cluster={cluster} topic="clients">
      {(reports) => {
        const rows = busiestClients(
          reports.map(({ report }) => report),
          rowsMax,
        );
        if (rows.length === 0) return <p class="empty">No client has sent requests recently.</p>;
        return <Table name="Busiest clients" columns={columns} rows={rows} keyOf={({ type, name }) => type + name} />;
      }}
    </AllMembers>
  );
}
