/** Ranks the users, certificates and addresses by their load, summed over all members. */

const rateFields = ["writes", "reads", "writeBytes", "readBytes", "rejected"] as const;
const idle = { writes: 0, reads: 0, writeBytes: 0, readBytes: 0, rejected: 0, watches: 0 };
const types = Object.entries({ "user:": "user", "cn:": "certificate", "addr:": "address" });

type Activity = typeof idle & { readonly name: string };

/** The counts that one member reports, and the time that they cover. */
export interface ClientTraffic {
  readonly windowMs: number;
  readonly clients: readonly Activity[];
}

/** A client's rates per second, and the number of its watches. */
export type BusyClient = Activity & { readonly type: string };

/** Returns the busiest users, then certificates, then addresses, at most `rowsMax` of each. */
export function busiestClients(reports: readonly ClientTraffic[], rowsMax: number): BusyClient[] {
  const rates = new Map<string, Activity>();
  for (const report of reports) {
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
