/** The two ways to write an IPv6 host: bare for a socket, and in brackets in an address or a URL. */

/** A host name or a bare IP address, and a TCP port. */
export interface HostAndPort {
  readonly host: string;
  readonly port: number | string;
}

/** Returns `host:port`, with an IPv6 address in brackets. */
export function addressOf({ host, port }: HostAndPort): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Returns the `hostname` of a URL as a socket takes it. */
export function withoutBrackets(hostname: string): string {
  return hostname.replace(/^\[(.*)\]$/, "$1");
}
