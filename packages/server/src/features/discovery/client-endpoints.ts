/**
 * The client addresses of a cluster's members, from the SRV records `_etcd-client-ssl._tcp.DOMAIN` (https) and
 * `_etcd-client._tcp.DOMAIN` (http).
 */
import type { DnsResolver } from "../../ports/index.ts";
import type { ClientEndpoint } from "./endpoint-pool.ts";
import { serviceName } from "./srv-cluster.ts";

/** An endpoint from an SRV record. */
export interface DiscoveredEndpoint extends ClientEndpoint {
  readonly isSecure: boolean;
}

/** Looks up both SRV records. Rejects if neither exists. */
export async function clientEndpointsOf(
  dns: DnsResolver,
  { domain, suffix }: { readonly domain: string; readonly suffix: string },
): Promise<DiscoveredEndpoint[]> {
  const found: DiscoveredEndpoint[] = [];
  const failures: string[] = [];
  for (const scheme of ["https", "http"] as const) {
    try {
      for (const record of await dns.services(`_${serviceName("etcd-client", { scheme, suffix })}._tcp.${domain}`)) {
        const { host, port, priority = 0, weight = 0 } = record;
        found.push({ host: host.replace(/\.$/, ""), port, priority, weight, isSecure: scheme === "https" });
      }
    } catch (error) {
      failures.push((error as Error).message);
    }
  }

  if (found.length === 0) throw new Error(`error querying DNS SRV records: ${failures.join("; ")}`);
  return found;
}
