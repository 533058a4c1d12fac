/** Parses host names and IP addresses for `etcdutl init`, and formats them as URLs. */
import type { MemberAddress } from "./cluster-record.ts";

const dnsLabel = /^[a-z\d_]([a-z\d_-]{0,61}[a-z\d])?$/;
const dnsNameLengthMax = 253;

/**
 * Returns a DNS name in lower case or an IP address in its canonical form, without brackets; undefined for any other
 * text.
 */
export function parseHost(text: string): string | undefined {
  const host = text.toLowerCase().replace(/^\[(.*:.*)\]$/, "$1");
  if (host.includes(":")) return /^[\da-f:.]+$/.test(host) ? urlHostOf(`[${host}]`)?.slice(1, -1) : undefined;

  const name = host.replace(/\.$/, "");
  const isWellFormed = name.length <= dnsNameLengthMax && name.split(".").every((label) => dnsLabel.test(label));
  // Reject names that a URL parser rewrites, such as 10.1 or 010.0.0.1, because programs interpret them in different
  // ways.
  return isWellFormed && urlHostOf(name) === name ? name : undefined;
}

function urlHostOf(host: string): string | undefined {
  const url = `https://${host}/`;
  return URL.canParse(url) ? new URL(url).hostname : undefined;
}

/** Returns whether a host is an IPv4 address, an IPv6 address or a DNS name. The host must have passed `parseHost`. */
export function kindOfHost(host: string): "ipv4" | "ipv6" | "dns" {
  if (host.includes(":")) return "ipv6";
  return /^[\d.]+$/.test(host) ? "ipv4" : "dns";
}

/** Returns whether a host can be reached only from its own machine. */
export function isLoopback(host: string): boolean {
  return host === "localhost" || host === "::1" || (kindOfHost(host) === "ipv4" && host.startsWith("127."));
}

/** Returns the HTTPS URL of a host and port. */
function urlOf(host: string, port: number): string {
  return `https://${kindOfHost(host) === "ipv6" ? `[${host}]` : host}:${port}`;
}

/** Returns the URL at which clients reach a member. */
export function clientUrlOf({ host, clientPort }: MemberAddress): string {
  return urlOf(host, clientPort);
}

/** Returns the URL at which other members reach a member. */
export function peerUrlOf({ host, peerPort }: MemberAddress): string {
  return urlOf(host, peerPort);
}

/** Returns the URLs on which a member listens for clients and for peers. */
export function listenUrlsOf({ host, clientPort, peerPort }: MemberAddress): [client: string, peer: string] {
  // A listener needs an IP address. For a DNS name, use 0.0.0.0, which binds all IPv4 and IPv6 addresses.
  const address = kindOfHost(host) === "dns" && host !== "localhost" ? "0.0.0.0" : host;
  return [urlOf(address, clientPort), urlOf(address, peerPort)];
}
