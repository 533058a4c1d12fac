/** Ports for DNS lookups of hosts and services. */

/** A DNS SRV record: the address of one service instance. */
export interface ServiceRecord {
  /** Target host, with or without a trailing dot. */
  readonly host: string;
  readonly port: number;
  /** SRV priority; lower values are tried first. Default: 0. */
  readonly priority?: number;
  /** SRV weight among records of equal priority. Default: 0. */
  readonly weight?: number;
}

/** Resolves DNS names. Both methods reject with a one-line error if the lookup fails. */
export interface DnsResolver {
  /** The SRV records of a name such as `_etcd-server._tcp.example.com`, in no particular order. */
  services(name: string): Promise<readonly ServiceRecord[]>;
  /** Resolves a host to one IP address. An IP address resolves to itself. */
  address(host: string): Promise<string>;
}

/** Forward and reverse DNS lookups. A failed lookup rejects with a one-line error, as in `DnsResolver`. */
export interface HostLookup {
  /** Resolves a host to all its IP addresses. An IP address resolves to itself. */
  addresses(host: string): Promise<readonly string[]>;
  /** Returns the host names of an IP address (reverse lookup), with or without a trailing dot. */
  names(address: string): Promise<readonly string[]>;
}

/**
 * A source of addresses that takes precedence over DNS. Resolves with the IP addresses of a host, with none if the host
 * is known to have none, and with undefined to leave the host to DNS. Never rejects.
 */
export type HostDirectory = (host: string) => Promise<readonly string[] | undefined>;
