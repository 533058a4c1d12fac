/**
 * A matrix of the round-trip times between members. A slow machine shows as high values in both its row and its column.
 */
import type { ClusterReport, MemberSummary } from "@etcd-ts/server";
import { formatMs } from "../lib/format.ts";
import { type Column, Table } from "../ui/index.ts";
import { nameOf } from "./assess-cluster.ts";

/** Shows the round-trip time between each pair of members. */
export function LatencyTable({ cluster: { members } }: { readonly cluster: ClusterReport }) {
  const to = members.map(
    (other): Column<MemberSummary> => ({
      name: `to ${nameOf(other)}`,
      isFigure: true,
      show: ({ id, latenciesMs }) =>
        id === other.id ? "" : formatMs(other.isReachable ? latenciesMs[other.id] : null),
    }),
  );
  const columns = [{ name: "From", isWide: true, show: nameOf }, ...to];
  return (
    <section>
      <h2>Peer round-trip time (RTT)</h2>
      <Table name="Peer round-trip time (RTT)" columns={columns} rows={members} keyOf={({ id }) => id} />
    </section>
  );
}
