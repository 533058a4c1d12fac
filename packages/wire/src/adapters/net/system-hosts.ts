/**
 * Resolves host names as the Go etcd does: the hosts file first, then DNS with the search list of resolv.conf(5).
 * getaddrinfo (which adds sources such as mDNS and LDAP) is called only if DNS has no such name or refuses the
 * connection, because it blocks one of libuv's four threads while a name server is unresponsive, and the backend and
 * file I/O need those threads.
 */
import type { LookupAddress } from "node:dns";
import { isIP, type LookupFunction } from "node:net";
import { hostname } from "node:os";
import { NameServers } from "./name-servers.ts";
import { contentOf, namesToQuery, systemResolverFile } from "./search-list.ts";

/** Sources for name resolution. Apart from `directory`, only tests override the system defaults. */
export interface SystemHostsOptions {
  readonly hostsFile: string;
  /** A source that is asked after the hosts file and before DNS. It resolves with undefined for a foreign name. */
  readonly directory?: ((host: string) => Promise<readonly string[] | undefined>) | undefined;
  readonly resolverFile: string;
  ownName(): string;
  openResolver(): Pick<NameServers, "resolve4" | "resolve6">;
  /** Resolves a host with getaddrinfo. Rejects if the host is unknown. */
  lookUpInSystem(host: string): Promise<readonly LookupAddress[]>;
  /** Maximum time that `addresses` waits for the name servers before it rejects. */
  readonly timeoutMs: number;
}

/**
 * Time to wait for AAAA records once A records have arrived. Some name servers never respond to AAAA queries (RFC
 * 8305).
 */
const resolutionDelayMs = 50;

const theSystem: SystemHostsOptions = {
  hostsFile: "/etc/hosts",
  resolverFile: systemResolverFile,
  ownName: hostname,
  // Each new `Resolver` reads the current name servers. Its three attempts time out after 1, 2 and 4 seconds.
  openResolver: () => new (process.getBuiltinModule("node:dns/promises").Resolver)({ timeout: 1_000, tries: 3 }),
  lookUpInSystem: (host) =>
    process.getBuiltinModule("node:dns/promises").lookup(host, { all: true, order: "ipv4first" }),
  timeoutMs: 2_000,
};

/** Time for which a lookup result is cached, so that a caller that timed out gets the result when it retries. */
const keptMs = 2_000;

/** Addresses of `localhost`, which need no lookup (RFC 6761). */
const loopback: readonly LookupAddress[] = [
  { address: "127.0.0.1", family: 4 },
  { address: "::1", family: 6 },
];

/** Resolves host names. Concurrent lookups of the same host share one result. */
export class SystemHosts {
  readonly #options: SystemHostsOptions;
  readonly #answers = new Map<string, Promise<readonly LookupAddress[]>>();

  constructor(options: Partial<SystemHostsOptions> = {}) {
    this.#options = { ...theSystem, ...options };
  }

  /**
   * Resolves to all addresses of a host (at least one, IPv4 first); an IP address resolves to itself. Rejects with
   * Node's lookup error. While name servers are unresponsive, the first caller times out and later callers fail
   * immediately.
   */
  addresses(host: string): Promise<readonly LookupAddress[]> {
    const known = this.#answers.get(host);
    if (known !== undefined) return known;

    const found = this.#find(host);
    const inTime = new Promise<readonly LookupAddress[]>((resolve, reject) => {
      const silence = Object.assign(new Error(`DNS lookup of ${host} failed: the name servers did not respond`), {
        code: "ETIMEOUT",
      });
      const timer = setTimeout(reject, this.#options.timeoutMs, silence);
      found.then(resolve, reject).finally(() => clearTimeout(timer));
    });
    this.#answers.set(host, inTime);

    const forget = () => void this.#answers.delete(host);
    found.then(() => {
      this.#answers.set(host, found);
      setTimeout(forget, keptMs).unref();
    }, forget);
    return inTime;
  }

  /** Adapts `addresses` to the `lookup` option of `net.connect` and of the APIs built on it. */
  readonly lookup: LookupFunction = (host, options, callback) => {
    this.addresses(host).then(
      (found) => {
        if (options.all) callback(null, [...found]);
        else callback(null, found[0]!.address, found[0]!.family);
      },
      (error: NodeJS.ErrnoException) => callback(error, ""),
    );
  };

  async #find(host: string): Promise<readonly LookupAddress[]> {
    const family = isIP(host);
    if (family !== 0) return [{ address: host, family }];
    const listed = addressesListed(contentOf(this.#options.hostsFile), host);
    if (listed.length > 0) return listed;
    if (host === "localhost") return loopback;

    const { directory } = this.#options;
    const known = directory && (await directory(host));
    if (known?.length === 0) throw Object.assign(new Error(`${host} has no address`), { code: "ENOTFOUND" });
    if (known !== undefined) return known.map((address) => ({ address, family: isIP(address) }));

    const resolver = this.#options.openResolver();
    const names = namesToQuery(host, contentOf(this.#options.resolverFile), this.#options.ownName());

    const responses = names.map((name) => queryServers(resolver, name));
    let silence: Error | undefined;
    for (const response of responses) {
      const { addresses, failure } = await response;
      if (addresses.length > 0) return addresses;
      silence ??= failure;
    }

    if (silence !== undefined) throw silence;
    return this.#options.lookUpInSystem(host);
  }
}

/** Returns a resolver for a lookup that nobody repeats. It waits as long as resolv.conf allows, up to a minute. */
export function patientHosts(): SystemHosts {
  return new SystemHosts({ openResolver: () => new NameServers(), timeoutMs: 60_000 });
}

/** Returns the addresses of a host in a hosts(5) file, IPv4 first. */
function addressesListed(text: string, host: string): LookupAddress[] {
  const wanted = plainName(host);
  const found: LookupAddress[] = [];
  for (const line of text.split("\n")) {
    const [address = "", ...names] = line.replace(/#.*/, "").trim().split(/\s+/);
    const family = isIP(address);
    if (family !== 0 && names.some((name) => plainName(name) === wanted)) found.push({ address, family });
  }
  return found.sort((left, right) => left.family - right.family);
}

function plainName(name: string): string {
  return name.toLowerCase().replace(/\.$/, "");
}

interface Answer {
  readonly addresses: readonly LookupAddress[];
  /** The error of a query that failed without establishing whether the name exists. */
  readonly failure: Error | undefined;
}

async function queryServers(resolver: ReturnType<SystemHostsOptions["openResolver"]>, name: string): Promise<Answer> {
  const inTime = answered(resolver.resolve6(name), 6);
  const four = await answered(resolver.resolve4(name), 4);
  const nothingSoon = () =>
    new Promise<Answer>((resolve) => setTimeout(resolve, resolutionDelayMs, { addresses: [], failure: undefined }));
  const six = await (four.addresses.length > 0 ? Promise.race([inTime, nothingSoon()]) : inTime);
  return { addresses: [...four.addresses, ...six.addresses], failure: four.failure ?? six.failure };
}

async function answered(request: Promise<readonly string[]>, family: 4 | 6): Promise<Answer> {
  try {
    return { addresses: (await request).map((address) => ({ address, family })), failure: undefined };
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    const isKnown = code === "ENOTFOUND" || code === "ENODATA" || code === "ECONNREFUSED";
    return { addresses: [], failure: isKnown ? undefined : (error as Error) };
  }
}
