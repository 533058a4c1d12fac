/** Builds the cluster discovery used at bootstrap from the `--discovery…` flags. */
import { NodeDns, NodeWebClient, rpcEndpoint } from "../../adapters/index.ts";
import type { ServerConfig, V3DiscoveryConfig } from "../../config/index.ts";
import {
  clusterFromSrv,
  DiscoveryFullError,
  discoverV2,
  discoverV3,
  GrpcKeys,
  joinByPeers,
} from "../../features/discovery/index.ts";
import type { Clock, ClusterDiscovery, DiscoveringMember, DnsResolver, Logger, PeerClient } from "../../ports/index.ts";

/** Returns the DNS resolver and the cluster discovery, which is undefined if no discovery flag is set. */
export function discoveryPorts(
  config: ServerConfig,
  ports: { readonly clock: Clock; readonly log: Logger; readonly client: PeerClient },
): { dns: DnsResolver; discovery: ClusterDiscovery | undefined } {
  const dns = new NodeDns({ servers: config.nameServers });
  return { dns, discovery: discoveryOf(config, { ...ports, dns }) };
}

type DiscoveryPorts = {
  readonly dns: DnsResolver;
  readonly clock: Clock;
  readonly log: Logger;
  readonly client: PeerClient;
};

function discoveryOf(config: ServerConfig, ports: DiscoveryPorts): ClusterDiscovery | undefined {
  const { discovery, name, advertisePeerUrls } = config;
  switch (discovery?.kind) {
    case undefined:
      return undefined;
    case "srv": {
      const { domain, serviceName } = discovery;
      const request = { domain, serviceName, name, advertisePeerUrls };
      return { kind: "look-up", lookUp: () => clusterFromSrv(ports, request) };
    }
    case "v2":
      return { kind: "join", token: discovery.url, join: (self) => joinV2Discovery(discovery, { ports, self }) };
    case "peers": {
      const self = { name, peerUrl: advertisePeerUrls[0] ?? "", clientUrl: config.advertiseClientUrls[0] ?? "" };
      return { kind: "look-up", lookUp: () => joinByPeers(ports, discovery.urls, self) };
    }
    case "v3":
      return { kind: "join", token: discovery.token, join: (self) => joinV3Discovery(discovery, { ports, self }) };
    default:
      return discovery satisfies never;
  }
}

type V2Discovery = Extract<ServerConfig["discovery"], { kind: "v2" }>;

/**
 * Joins through v2 discovery. If the cluster is full, etcd 3.4 can fall back to being a v2 proxy; this server fails
 * instead.
 */
async function joinV2Discovery(
  { url, proxy, fallsBack }: V2Discovery,
  { ports, self }: { ports: DiscoveryPorts; self: DiscoveringMember },
): Promise<string> {
  try {
    return await discoverV2({ ...ports, web: new NodeWebClient({ proxy }) }, url, self);
  } catch (error) {
    if (!fallsBack || !(error instanceof DiscoveryFullError)) throw error;
    throw new Error(`${error.message}; --discovery-fallback proxy is not available in this server`, { cause: error });
  }
}

async function joinV3Discovery(
  config: V3DiscoveryConfig,
  { ports, self }: { ports: DiscoveryPorts; self: DiscoveringMember },
): Promise<string> {
  const endpoints = config.endpoints.map((endpoint) => rpcEndpoint(endpoint, config));
  const keys = new GrpcKeys(ports, { ...config, endpoints });
  try {
    return await discoverV3({ ...ports, keys }, config.token, self);
  } finally {
    keys.close();
  }
}
