/**
 * Starts `etcd gateway`: determines the endpoints, verifies those discovered through DNS, and forwards connections to
 * them.
 */
import { TcpGateway } from "../../adapters/index.ts";
import type { GatewayConfig } from "../../config/index.ts";
import { type ClientEndpoint, EndpointPool } from "../../features/discovery/index.ts";
import type { Clock, Logger, Random } from "../../ports/index.ts";
import { joinHostPort } from "../../state/membership/index.ts";
import { discoverClients } from "./discover-clients.ts";

/** Dependencies of a gateway: clock, random source and logger. */
export interface GatewayPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

/** Starts a gateway. Rejects if its address cannot be bound or no endpoint is found. */
export async function startGateway(config: GatewayConfig, ports: GatewayPorts): Promise<TcpGateway> {
  const endpoints = config.discoverySrv === "" ? named(config) : await discoverClients(config, ports.log);
  const pool = new EndpointPool(endpoints, ports);
  const { listenAddr: where, retryDelayMs } = config;
  const gateway = await TcpGateway.open({ where, pool, retryDelayMs, clock: ports.clock, log: ports.log });
  const addresses = endpoints.map(({ host, port }) => joinHostPort(host, port));
  ports.log.info("ready to proxy client requests", { address: gateway.address, endpoints: addresses });
  return gateway;
}

function named({ endpoints }: GatewayConfig): ClientEndpoint[] {
  return endpoints.map((one) => ({ ...one, priority: 0, weight: 0 }));
}
