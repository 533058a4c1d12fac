/**
 * DNS over `node:dns`. Host names resolve as on the system, including the hosts file. SRV and reverse lookups go to the
 * given name servers, or by default to the system's.
 */
import { Resolver } from "node:dns/promises";
import { lookUpServices, lookupFailure, patientHosts, SystemHosts } from "@etcd-ts/wire/node";
import type { DnsResolver, HostLookup, ServiceRecord } from "../../ports/index.ts";

export class NodeDns implements DnsResolver, HostLookup {
  readonly #servers: readonly string[];
  readonly #resolver = new Resolver();
  readonly #hosts = new SystemHosts();
  readonly #patientHosts = patientHosts();

  /**
   * `servers` lists the IP addresses of name servers, with or without a port. If it is empty, the system's name servers
   * are used.
   */
  constructor({ servers }: { readonly servers: readonly string[] }) {
    this.#servers = servers;
    if (servers.length > 0) this.#resolver.setServers(servers);
  }

  async services(service: string): Promise<readonly ServiceRecord[]> {
    const records = await lookUpServices(service, { servers: this.#servers });
    return records.map(({ name, port, priority, weight }) => ({ host: name, port, priority, weight }));
  }

  async address(host: string): Promise<string> {
    return (await answered(host, this.#patientHosts.addresses(host)))[0]!.address;
  }

  async addresses(host: string): Promise<readonly string[]> {
    const found = await answered(host, this.#hosts.addresses(host));
    return found.map(({ address }) => address);
  }

  async names(address: string): Promise<readonly string[]> {
    return answered(address, this.#resolver.reverse(address));
  }
}

function answered<T>(name: string, response: Promise<T>): Promise<T> {
  return response.catch((error: Error) => Promise.reject(lookupFailure(name, error)));
}
