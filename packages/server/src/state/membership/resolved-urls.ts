/**
 * Checks whether two URL lists refer to the same sockets, either literally or after their hosts are resolved. etcd uses
 * this check to compare a member's advertised URLs with `--initial-cluster`, and to compare that flag with the members
 * of a running cluster. `localhost` and Unix socket paths are not resolved, and IPv6 addresses are normalized.
 *
 * All hosts are looked up concurrently, and each is retried every second until it resolves or `timeoutMs` has passed.
 */
import { waitMs } from "../../lib/wait.ts";
import type { Clock, DnsResolver } from "../../ports/index.ts";
import { compareText, isIp, isUnix, type MemberUrl, parseUrls, quote } from "./urls.ts";

/** How long lookups are retried, because a host that has just booted may have no name server yet. */
const timeoutMs = 30_000;
const retryMs = 1_000;

/** Dependencies for comparing resolved addresses: a resolver, and a clock for its deadline. */
export interface ResolvingPorts {
  readonly dns: DnsResolver;
  readonly clock: Clock;
}

/** Peer addresses after their host names were resolved. */
export interface ResolvedUrls {
  /** Resolved URLs, keyed by the URL as written. A URL that could not be resolved has no entry. */
  readonly byText: ReadonlyMap<string, string>;
  /** The error of the last lookup that failed permanently. */
  readonly failure: string | undefined;
}

/** Returns why the lists differ, in etcd's wording; `undefined` if they are equivalent. */
export async function compareResolved(
  ports: ResolvingPorts,
  left: readonly string[],
  right: readonly string[],
): Promise<string | undefined> {
  if (left.length !== right.length) return `len(${quoteAll(left)}) != len(${quoteAll(right)})`;

  const a = [...left].sort(compareText);
  const b = [...right].sort(compareText);
  if (a.every((url, i) => url === b[i])) return undefined;

  const { byText, failure } = await resolveUrls(ports, [...a, ...b]);
  if (failure !== undefined) return failure;

  const [first, second] = [a, b].map((urls) => urls.map((url) => byText.get(url) ?? url).sort(compareText));
  const at = first!.findIndex((url, i) => url !== second![i]);
  return at < 0 ? undefined : `resolved urls: ${quote(first![at]!)} != ${quote(second![at]!)}`;
}

/** Looks up the hosts of all addresses; never rejects. */
export async function resolveUrls(ports: ResolvingPorts, texts: readonly string[]): Promise<ResolvedUrls> {
  const byText = new Map<string, string>();
  const giveUpMs = ports.clock.nowMs() + timeoutMs;
  let failure: string | undefined;
  const resolveOne = async (text: string) => {
    const url = parseUrls([text]);
    try {
      if (url.ok) byText.set(text, await resolve(ports, url.value[0]!, giveUpMs));
      else failure = url.error;
    } catch (error) {
      failure = (error as Error).message;
    }
  };

  await Promise.all([...new Set(texts)].map(resolveOne));
  return { byText, failure };
}

async function resolve({ dns, clock }: ResolvingPorts, url: MemberUrl, giveUpMs: number): Promise<string> {
  if (isUnix(url) || url.host === "localhost") return url.text;
  if (isIp(url.host)) return written(url, url.host);
  for (;;) {
    try {
      return written(url, await dns.address(url.host));
    } catch (error) {
      if (clock.nowMs() + retryMs > giveUpMs)
        throw new Error(`failed to resolve ${quote(url.text)} (${(error as Error).message})`, { cause: error });
      await waitMs(clock, retryMs);
    }
  }
}

function written({ scheme, port }: MemberUrl, address: string): string {
  const host = address.includes(":") ? new URL(`http://[${address}]/`).hostname.slice(1, -1) : address;
  return `${scheme}://${joinHostPort(host, port)}`;
}

/** Returns `host:port`, with brackets around an IPv6 address. */
export function joinHostPort(host: string, port: string | number): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

function quoteAll(texts: readonly string[]): string {
  return `[${texts.map(quote).join(" ")}]`;
}
