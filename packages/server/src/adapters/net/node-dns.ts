/**
 * DNS over `node:dns`. Host names resolve as on the system, including the hosts file. SRV and reverse lookups go to the
 * given name servers, or by default to the system's.
 */
import { Resolver } from "node:dns/promises";
import type { DnsResolver, HostLookup, ServiceRecord } from "../../ports/index.ts";
import { SystemHosts } from "./system-hosts.ts";

export class NodeDns implements DnsResolver, HostLookup {
  readonly #resolver = new Resolver();
  readonly #hosts = new SystemHosts();

  /**
   * `servers` lists the IP addresses of name servers, with or without a port. If it is empty, the system's name servers
   * are used.
   */
  constructor({ servers }: { readonly servers: readonly string[] }) {
    if (servers.length > 0) this.#resolver.setServers(servers);
  }

  async services(service: string): Promise<readonly ServiceRecord[]> {
    const records = await answered(service, this.#resolver.resolveSrv(service));
    return records.map(({ name, port, priority, weight }) => ({ host: name, port, priority, weight }));
  }

  async address(host: string): Promise<string> {
    return (await this.addresses(host))[0]!;
  }

  async addresses(host: string): Promise<readonly string[]> {
    const found = await answered(host, this.#hosts.addresses(host));
    return found.map(({ address }) => address);
  }

  async names(address: string): Promise<readonly string[]> {
    return answered(address, this.#resolver.reverse(address));
  }
}

async function answered<T>(request: string, response: Promise<T>): Promise<T> {
  try {
    return await response;
  } catch (error) {
    const { code, message } = error as Error & { code?: string };
    // Use Go's error text for the most common failure.
    const reason = code === "ENOTFOUND" || code === "ENODATA" ? "no such host" : message;
    throw new Error(`lookup ${request}: ${reason}`, { cause: error });
  }
}
