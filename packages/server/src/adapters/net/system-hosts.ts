/**
 * Addresses of hosts as the Go etcd finds them: the hosts file, then the name servers, along the search list of resolv.conf(5).
 * The system's own call is asked only once the name servers have said that they know nothing (mDNS and LDAP stand behind it):
 * it keeps one of libuv's four threads for as long as a name server is silent, and the store and its files need those threads.
 */
import type { LookupAddress } from "node:dns";
import { lookup, Resolver } from "node:dns/promises";
import { readFileSync } from "node:fs";
import { isIP, type LookupFunction } from "node:net";

/** Where names are looked for; all but tests leave it to the system. */
export interface SystemHostsOptions {
  readonly hostsFile: string;
  readonly resolverFile: string;
  openResolver(): Pick<Resolver, "resolve4" | "resolve6">;
  /** Asks the machine's other sources of names; rejects when they do not know the host. */
  askSystem(host: string): Promise<readonly LookupAddress[]>;
  /** How long somebody waits for name servers. */
  readonly patienceMs: number;
}

/** How long addresses of IPv6 are waited for once there are some of IPv4: some name servers never answer that question (RFC 8305). */
const resolutionDelayMs = 50;

const theSystem: SystemHostsOptions = {
  hostsFile: "/etc/hosts",
  resolverFile: "/etc/resolv.conf",
  // A fresh one knows the name servers of today. Each is given 1, 2 and 4 seconds.
  openResolver: () => new Resolver({ timeout: 1_000, tries: 3 }),
  askSystem: (host) => lookup(host, { all: true, order: "ipv4first" }),
  patienceMs: 2_000,
};

/** An answer serves those as well who had lost patience and ask again. */
const keptMs = 2_000;

/** Addresses of the hosts that are known without asking anybody (RFC 6761). */
const loopback: readonly LookupAddress[] = [
  { address: "127.0.0.1", family: 4 },
  { address: "::1", family: 6 },
];

/** Looks hosts up; those who ask for the same one meanwhile share the answer. */
export class SystemHosts {
  readonly #options: SystemHostsOptions;
  readonly #answers = new Map<string, Promise<readonly LookupAddress[]>>();

  constructor(options: Partial<SystemHostsOptions> = {}) {
    this.#options = { ...theSystem, ...options };
  }

  /**
   * All addresses of a host, IPv4 first, at least one; an address is its own. Rejects with Node's error of a look-up. While name
   * servers stay silent the first one to ask loses patience, and others are told at once.
   */
  addresses(host: string): Promise<readonly LookupAddress[]> {
    const known = this.#answers.get(host);
    if (known !== undefined) return known;
    const found = this.#find(host);
    const inTime = new Promise<readonly LookupAddress[]>((resolve, reject) => {
      const silence = Object.assign(new Error(`DNS lookup of ${host} failed: the name servers did not respond`), {
        code: "ETIMEOUT",
      });
      const timer = setTimeout(reject, this.#options.patienceMs, silence);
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

  /** The same for `net.connect` and all that is built on it. */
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
    const resolver = this.#options.openResolver();
    const names = namesToAsk(contentOf(this.#options.resolverFile), host);
    const answers = names.map((name) => askServers(resolver, name));
    let silence: Error | undefined;
    for (const answer of answers) {
      const { addresses, failure } = await answer;
      if (addresses.length > 0) return addresses;
      silence ??= failure;
    }
    if (silence !== undefined) throw silence;
    return this.#options.askSystem(host);
  }
}

/** The file's text; one that is not there says nothing. */
function contentOf(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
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

/** The full names that a host may mean, the likeliest first; see `search` and `ndots` in resolv.conf(5). */
function namesToAsk(text: string, host: string): string[] {
  if (host.endsWith(".")) return [host];
  let domains: string[] = [];
  let dotsOfFullName = 1;
  for (const line of text.split("\n")) {
    const [key, ...words] = line.trim().split(/\s+/);
    if (key === "search" || key === "domain") domains = words;
    const ndots = key === "options" && words.findLast((word) => /^ndots:\d+$/.test(word));
    if (ndots) dotsOfFullName = Number(ndots.slice("ndots:".length));
  }
  const longer = domains.map((domain) => `${host}.${domain}`);
  return host.split(".").length > dotsOfFullName ? [host, ...longer] : [...longer, host];
}

interface Answer {
  readonly addresses: readonly LookupAddress[];
  /** The servers did not say whether there is such a name. */
  readonly failure: Error | undefined;
}

async function askServers(resolver: ReturnType<SystemHostsOptions["openResolver"]>, name: string): Promise<Answer> {
  const inTime = answered(resolver.resolve6(name), 6);
  const four = await answered(resolver.resolve4(name), 4);
  const nothingSoon = () =>
    new Promise<Answer>((resolve) => setTimeout(resolve, resolutionDelayMs, { addresses: [], failure: undefined }));
  const six = await (four.addresses.length > 0 ? Promise.race([inTime, nothingSoon()]) : inTime);
  return { addresses: [...four.addresses, ...six.addresses], failure: four.failure ?? six.failure };
}

async function answered(question: Promise<readonly string[]>, family: 4 | 6): Promise<Answer> {
  try {
    return { addresses: (await question).map((address) => ({ address, family })), failure: undefined };
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    const isKnown = code === "ENOTFOUND" || code === "ENODATA" || code === "ECONNREFUSED";
    return { addresses: [], failure: isKnown ? undefined : (error as Error) };
  }
}
