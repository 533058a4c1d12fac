/** The table of `etcdctl top` that shows the busiest users, certificates and addresses, summed over all members. */

import { EtcdError, type RawClient, services } from "@etcd-ts/client";
import { type BusyClient, busiestClients } from "@etcd-ts/data";
import type { quotapb } from "@etcd-ts/proto";
import { formatBinaryBytes, formatTable, printable } from "../print/index.ts";
import type { Session } from "./session.ts";

/** The timeout of each request. It is short, so that a member that is down does not stall the display. */
const timeoutMs = 2_000;

/** The reports of the members that responded, and the names of the others. */
export interface ClientReports {
  readonly reports: readonly quotapb.ClientsResponse[];
  readonly missing: readonly string[];
}

/**
 * Fetches the client activity from every voting member, whether or not it is among the endpoints. It does not reject if
 * a request fails.
 */
export async function readClientReports(session: Session): Promise<ClientReports> {
  const client = await session.client();
  const { endpoints } = await session.cluster();
  const listed = client.call(services.Cluster.MemberList, {}, { timeoutMs }).catch(() => ({ members: [] }));

  // Query the given endpoints first: they may be reachable from this machine even if the advertised URLs are not.
  const direct = await Promise.all(endpoints.map((endpoint) => ask(client, [endpoint])));
  const reports = new Map(direct.flatMap((one) => (one === undefined ? [] : [[one.header?.memberId, one] as const])));
  if (reports.size === 0) return { reports: [], missing: [] };

  const others = (await listed).members.filter(({ id, isLearner }) => !reports.has(id) && !isLearner);
  for (const one of await Promise.all(others.map(({ clientUrls }) => ask(client, clientUrls))))
    if (one !== undefined) reports.set(one.header?.memberId, one);
  const missing = others.filter(({ id }) => !reports.has(id)).map(({ id, name }) => name || id.toString(16));
  return { reports: [...reports.values()], missing };
}

async function ask(client: RawClient, urls: readonly string[]): Promise<quotapb.ClientsResponse | undefined> {
  for (const endpoint of urls) {
    try {
      return await client.call(services.Quota.Clients, {}, { timeoutMs, endpoint });
    } catch (error) {
      if (error instanceof EtcdError && error.code === "unimplemented") return undefined;
    }
  }
  return undefined;
}

/** Formats the busiest clients as a table, with at most `rowsMax` rows each for users, certificates and addresses. */
export function clientTable({ reports, missing }: ClientReports, rowsMax: number): string {
  const rows = busiestClients(reports, rowsMax).map((one) => [one.type, printable(one.name), ...cellsOf(one)]);
  const titles = ["client", "name", "writes/s", "reads/s", "written/s", "read/s", "rejected/s", "watches"];
  const note = missing.length > 0 ? `Not included: the clients of ${missing.join(", ")}\n` : "";
  return (rows.length > 0 ? formatTable({ titles, rows }) : "") + note;
}

function cellsOf({ writes, reads, writeBytes, readBytes, rejected, watches }: BusyClient): string[] {
  const rate = (value: number) => (value === 0 || value >= 10 ? String(Math.round(value)) : value.toFixed(1));
  const size = (bytes: number) => formatBinaryBytes(Math.round(bytes));
  return [rate(writes), rate(reads), size(writeBytes), size(readBytes), rate(rejected), String(watches)];
}
