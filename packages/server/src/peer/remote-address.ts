/**
 * Checks that a member's certificate belongs to the machine that presents it: one of its SANs must be the remote IP
 * address or a host name for that address. A stolen certificate is then useless elsewhere. The check first looks up the
 * address's names (reverse DNS), and then the addresses of the certificate's names, because many machines have no
 * reverse DNS entry. `*.domain` matches names at any depth. As in etcd, a certificate without SANs is accepted from
 * anywhere.
 */
import type { HostLookup } from "../ports/index.ts";

/** The subject alternative names (SANs) of a certificate. */
export interface CertificateNames {
  readonly addresses: readonly string[];
  readonly hosts: readonly string[];
}

/**
 * Maximum number of a certificate's host names that are looked up in DNS. A legitimate member's certificate has no more
 * than this.
 */
const lookupsMax = 64;

/**
 * Checks a certificate's SANs against the remote IP address. Returns Go's error message on a mismatch, and otherwise
 * undefined.
 */
export async function addressMismatch(
  lookup: HostLookup,
  { addresses, hosts }: CertificateNames,
  remoteAddress: string,
): Promise<string | undefined> {
  const remote = plainAddress(remoteAddress);
  if (addresses.length === 0 && hosts.length === 0) return undefined;
  if (addresses.some((address) => plainAddress(address) === remote)) return undefined;
  if (hosts.length === 0) return `x509: certificate is valid for ${addresses.join(", ")}, not ${remote}`;
  const failures: string[] = [];
  const wanted = hosts.map(plainName);
  const fits = (name: string) =>
    wanted.some((host) => (host.startsWith("*.") ? name.endsWith(host.slice(1)) : name === host));
  const names = await recordsOf(lookup.names(remote), failures);
  if (names.some((name) => fits(plainName(name)))) return undefined;
  if (await isResolved({ lookup, remote, hosts, failures })) return undefined;
  const last = failures.at(-1);
  const listed = hosts.map((host) => JSON.stringify(host)).join(" ");
  const reason = last === undefined ? "" : ` (${last})`;
  return `tls: ${JSON.stringify(remote)} does not match any of DNSNames [${listed}]${reason}`;
}

interface Asked {
  readonly lookup: HostLookup;
  readonly remote: string;
  readonly hosts: readonly string[];
  /** The errors of the DNS lookups that failed. The last one is reported. */
  readonly failures: string[];
}

async function isResolved({ lookup, remote, hosts, failures }: Asked): Promise<boolean> {
  for (const host of hosts.filter((one) => !one.startsWith("*.")).slice(0, lookupsMax)) {
    const addresses = await recordsOf(lookup.addresses(host), failures);
    if (addresses.some((address) => plainAddress(address) === remote)) return true;
  }
  return false;
}

async function recordsOf(request: Promise<readonly string[]>, failures: string[]): Promise<readonly string[]> {
  try {
    return await request;
  } catch (error) {
    failures.push((error as Error).message);
    return [];
  }
}

function plainName(name: string): string {
  return name.replace(/\.$/, "").toLowerCase();
}

/** Returns an address in canonical form: no zone, IPv4-mapped addresses as IPv4, and IPv6 in its shortest form. */
function plainAddress(address: string): string {
  const text = address.replace(/%.*$/, "").toLowerCase();
  const mapped = /^::ffff:(\d+\.\d+\.\d+\.\d+)$/.exec(text)?.[1];
  if (mapped !== undefined || !text.includes(":")) return mapped ?? text;
  return URL.canParse(`http://[${text}]/`) ? new URL(`http://[${text}]/`).hostname.slice(1, -1) : text;
}
