/**
 * Discovers endpoints from a domain's SRV records, `_etcd-client-ssl._tcp` and `_etcd-client._tcp`, each with an
 * optional service name suffix.
 */
import { lookUpServices } from "@etcd-ts/wire/node";

/** Returns the endpoints in a domain's SRV records, with the TLS endpoints first. Rejects if both lookups fail. */
export async function discoverEndpoints(domain: string, serviceName: string): Promise<string[]> {
  const suffix = serviceName === "" ? "" : `-${serviceName}`;
  const kinds = [
    { scheme: "https", service: `_etcd-client-ssl${suffix}` },
    { scheme: "http", service: `_etcd-client${suffix}` },
  ];
  const found = await Promise.allSettled(
    kinds.map(async ({ scheme, service }) => {
      const records = await lookUpServices(`${service}._tcp.${domain}`);
      // The final dot keeps the search list of resolv.conf from being applied to the host.
      return records.map(({ name, port }) => `${scheme}://${name}.:${port}`);
    }),
  );
  const reasons = found
    .filter((one) => one.status === "rejected")
    .map(({ reason }) => String((reason as Error).message));
  if (reasons.length === kinds.length) throw new Error(`dns lookup errors: ${reasons.join(" and ")}`);
  return found.flatMap((one) => (one.status === "fulfilled" ? one.value : []));
}
