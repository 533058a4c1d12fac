/**
 * DNS discovery: the SRV records `_etcd-server-ssl._tcp.DOMAIN` (https) and `_etcd-server._tcp.DOMAIN` (http) list the
 * initial members. A record that resolves to an address which this member advertises is this member. DNS has no member
 * names, so the others are numbered until they publish their own. Records are sorted, so that the result does not
 * depend on the order of the DNS response.
 */

import type { DnsResolver, Logger } from "../../ports/index.ts";
import { compareText, joinHostPort, type MemberUrl, parseUrls } from "../../state/membership/index.ts";

/** The DNS names to look up, and the member that is bootstrapping. */
export interface SrvQuestion {
  readonly domain: string;
  /** The suffix of the SRV service name, from `--discovery-srv-name`; empty if there is none. */
  readonly serviceName: string;
  /** This member's name. `advertisePeerUrls` holds its peer addresses. */
  readonly name: string;
  readonly advertisePeerUrls: readonly string[];
}

interface SrvPorts {
  readonly dns: DnsResolver;
  readonly log: Logger;
}

/** Returns the initial cluster from the SRV records. Rejects with etcd's error messages if they describe none. */
export async function clusterFromSrv(ports: SrvPorts, request: SrvQuestion): Promise<string> {
  const entries: string[] = [];
  const failures: string[] = [];
  for (const scheme of ["https", "http"] as const) {
    const service = serviceName("etcd-server", { scheme, suffix: request.serviceName });
    try {
      entries.push(...(await entriesOf(ports.dns, { ...request, scheme, service })));
    } catch (error) {
      failures.push(`error querying DNS SRV records for _${service} ${(error as Error).message}`);
    }
  }

  for (const failure of failures) ports.log.warn("failed to resolve during SRV discovery", { error: failure });
  if (entries.length === 0 && failures.length > 0) throw new Error(failures.join("; "));

  for (const node of entries) ports.log.info("got bootstrap from DNS for etcd-server", { node });
  const isNamed = entries.some((entry) => entry.startsWith(`${request.name}=`));
  if (!isNamed) throw new Error(`cannot find local etcd member ${JSON.stringify(request.name)} in SRV records`);
  return entries.join(",");
}

interface ServiceQuestion extends SrvQuestion {
  readonly scheme: "https" | "http";
  readonly service: string;
}

async function entriesOf(dns: DnsResolver, request: ServiceQuestion): Promise<string[]> {
  const own = await ownAddresses(dns, request.advertisePeerUrls);
  const records = [...(await dns.services(`_${request.service}._tcp.${request.domain}`))];
  const hosts = records.map(({ host, port }) => ({ host: host.replace(/\.$/, ""), port }));
  hosts.sort((a, b) => compareText(a.host, b.host) || a.port - b.port);

  const entries: string[] = [];
  let failure: Error | undefined;
  let strangers = 0;
  for (const { host, port } of hosts) {
    try {
      const self = own.get(joinHostPort(await dns.address(host), port));
      const name = self === undefined ? String(strangers++) : request.name;
      const url = `${request.scheme}://${joinHostPort(host, port)}`;
      if (self !== undefined && self.scheme !== request.scheme) {
        const from = `bootstrap at ${url} from DNS for ${request.service}`;
        throw new Error(`${from} has scheme mismatch with expected peer ${self.text}`);
      }
      entries.push(`${name}=${url}`);
    } catch (error) {
      // Skip a member that does not resolve, and keep the others.
      failure = error as Error;
    }
  }

  if (entries.length === 0 && failure !== undefined) throw failure;
  return entries;
}

/** Returns this member's peer URLs, keyed by the `address:port` that each resolves to. */
async function ownAddresses(dns: DnsResolver, texts: readonly string[]): Promise<Map<string, MemberUrl>> {
  const urls = parseUrls(texts);
  if (!urls.ok) throw new Error(urls.error);
  const own = new Map<string, MemberUrl>();
  for (const url of urls.value) own.set(joinHostPort(await dns.address(url.host), url.port), url);
  return own;
}

/** Returns the SRV service name, with `-ssl` for https and then the configured suffix. */
export function serviceName(service: string, { scheme, suffix }: { scheme: "https" | "http"; suffix: string }): string {
  const secured = scheme === "https" ? `${service}-ssl` : service;
  return suffix === "" ? secured : `${secured}-${suffix}`;
}
