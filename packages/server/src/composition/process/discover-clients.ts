/**
 * Discovers client endpoints from DNS SRV records for proxies and gateways, and drops those that fail TLS verification.
 */
import { NodeDns, provesDomain } from "../../adapters/index.ts";
import { clientEndpointsOf, type DiscoveredEndpoint } from "../../features/discovery/index.ts";
import type { Logger } from "../../ports/index.ts";
import { joinHostPort } from "../../state/membership/index.ts";

/** The discovery domain, and how to verify its endpoints. */
export interface ClientDiscovery {
  readonly discoverySrv: string;
  readonly discoverySrvName: string;
  /** Also accept endpoints that have no valid certificate for the domain. */
  readonly insecureDiscovery: boolean;
  /** CA file for verifying endpoints; empty for the default CAs. */
  readonly trustedCaFile: string;
}

/** Resolves to at least one endpoint. Rejects if none is found or none passes verification. */
export async function discoverClients(discovery: ClientDiscovery, log: Logger): Promise<DiscoveredEndpoint[]> {
  const { discoverySrv: domain, discoverySrvName: suffix, insecureDiscovery, trustedCaFile } = discovery;
  const found = await clientEndpointsOf(new NodeDns({ servers: [] }), { domain, suffix });
  if (insecureDiscovery) return found;
  const problems = await Promise.all(found.map((endpoint) => problemOf(endpoint, { domain, trustedCaFile })));
  const proven = found.filter((_, at) => problems[at] === undefined);
  for (const [at, error] of problems.entries()) {
    const { host, port } = found[at]!;
    if (error !== undefined)
      log.warn("failed to validate discovered endpoint", { address: joinHostPort(host, port), error });
  }
  if (proven.length === 0)
    throw new Error(
      `no endpoint discovered in ${domain} passed TLS verification; ` +
        "check --trusted-ca-file, or see --insecure-discovery",
    );
  return proven;
}

async function problemOf(
  endpoint: DiscoveredEndpoint,
  expected: { readonly domain: string; readonly trustedCaFile: string },
): Promise<string | undefined> {
  if (!endpoint.isSecure) return "the SRV record is not for an https endpoint";
  return (await provesDomain(endpoint, expected))?.message;
}
