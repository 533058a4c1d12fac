/**
 * The Cluster service of the proxy. MemberList can return the proxies, so that clients keep connecting through them.
 * Proxies with the same `--resolver-prefix` register under it and list each other.
 */
import type { EtcdClient, Lease } from "@etcd-ts/client";
import { Member, services } from "@etcd-ts/proto";
import { type ForwardParts, forwardUnary, serveUnary } from "./forward.ts";

const { Cluster } = services;
const retryMs = 1_000;

/** The settings with which a proxy registers itself in the cluster, so that clients can discover it. */
export interface Registration {
  /**
   * The proxy's address that MemberList advertises to clients. If empty, MemberList returns the cluster's members
   * instead.
   */
  readonly advertisedUrl: string;
  readonly resolverPrefix: string;
  readonly ttlSeconds: number;
  readonly hostName: string;
}

/** Serves MemberList, which returns the proxies if `advertisedUrl` is set, and the cluster's members otherwise. */
export function serveCluster(parts: ForwardParts & { readonly client: EtcdClient }, registration: Registration): void {
  const { server, client } = parts;
  const { advertisedUrl, resolverPrefix, hostName } = registration;
  if (advertisedUrl === "") return forwardUnary(parts, Cluster.MemberList);

  serveUnary(server, Cluster.MemberList, async () => {
    const self = Member.create({ name: hostName, clientUrls: [advertisedUrl] });
    const registered = resolverPrefix === "" ? [] : await registeredProxies(client, resolverPrefix).catch(() => []);
    const members = registered.length === 0 ? [self] : registered;
    return Cluster.MemberList.response.create({ members });
  });
}

/**
 * Keeps the proxy registered under `resolverPrefix` until the client is closed. Calls `onRegistered` after each
 * registration.
 */
export async function register(
  client: EtcdClient,
  {
    resolverPrefix,
    advertisedUrl,
    ttlSeconds,
    hostName,
    onRegistered,
    pause,
  }: Registration & { onRegistered: () => void; pause: (delayMs: number) => Promise<void> },
): Promise<void> {
  const entry = JSON.stringify({ Op: 0, Addr: advertisedUrl, Metadata: JSON.stringify({ name: hostName }) });
  for (;;) {
    let lease: Lease | undefined;
    try {
      lease = await client.lease(ttlSeconds);
      await client.put(`${resolverPrefix}/${advertisedUrl}`, entry, { lease });
      onRegistered();
      const { signal } = lease;
      await new Promise<void>((resolve) =>
        signal.aborted ? resolve() : signal.addEventListener("abort", () => resolve()),
      );
    } catch {
      // No member is reachable or has a leader. The loop retries.
      lease?.release();
    }

    if (client.isClosed) return;
    await pause(retryMs);
  }
}

async function registeredProxies(client: EtcdClient, prefix: string): Promise<Member[]> {
  const { entries } = await client.getAll({ prefix: `${prefix}/` }, { timeoutMs: 5_000 });
  return entries.map((entry) => {
    const { Addr, Metadata } = entry.json() as { Addr: string; Metadata?: string };
    const { name = "" } = JSON.parse(Metadata ?? "{}") as { name?: string };
    return Member.create({ name, clientUrls: [Addr] });
  });
}
