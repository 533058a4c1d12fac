/** Opens the configured client listeners, with TLS where the URL scheme requires it. */
import {
  ClientListener,
  type ClientListenerOptions,
  ConnectionLimit,
  type IoThreads,
  openTlsMaterial,
  type TlsStatus,
} from "../../adapters/index.ts";
import type { ServerConfig } from "../../config/index.ts";
import type { Clock, Logger } from "../../ports/index.ts";
import { isSecure, isUnix, type MemberUrl } from "../../state/membership/index.ts";

/** Handlers for the connections of an address, one per protocol. */
export type ClientTargets = ClientListenerOptions["targets"];

/** An address to listen on, its handlers, and the threads that take its connections, if any. */
interface ClientAddress {
  readonly url: MemberUrl;
  readonly targets: ClientTargets;
  readonly ioThreads?: IoThreads | undefined;
}

/** Configuration and dependencies of the client listeners. */
export interface ClientListenersParts {
  readonly config: Pick<ServerConfig, "clientTls" | "listenMetricsUrls">;
  /** Connection limit for all listeners except those for metrics. If omitted, a new one is created. */
  readonly limit?: ConnectionLimit;
  /** Receives the TLS material, if an address uses TLS. */
  readonly tlsStatus?: TlsStatus | undefined;
  readonly clock: Clock;
  readonly log: Logger;
}

/**
 * Opens all addresses and returns their listeners in the same order. If one cannot be bound, closes the others and
 * rejects. An address that is configured both with and without TLS gets one listener for both.
 */
export async function openClientListeners(
  parts: ClientListenersParts,
  addresses: readonly ClientAddress[],
): Promise<ClientListener[]> {
  if (addresses.length === 0) return [];

  const { config, clock, log, limit = new ConnectionLimit() } = parts;
  const hosts = addresses.flatMap(({ url }) => (isSecure(url) ? [url.host] : []));
  const material =
    hosts.length === 0 ? undefined : await openTlsMaterial({ config: config.clientTls, hosts, clock, log });
  if (material !== undefined) parts.tlsStatus?.add("client", material);

  // Metrics listeners have their own connection limit, so that liveness probes succeed even while clients have
  // exhausted theirs.
  const metricsLimit = ClientListener.createMetricsLimit({ clock, log });
  const listeners: ClientListener[] = [];
  const shared = new Map<string, ClientListener>();
  try {
    for (const { url, targets, ioThreads } of addresses) {
      const where = isUnix(url) ? { path: url.path } : { host: url.host, port: Number(url.port) };
      const twin = url.port === "0" ? undefined : addresses.find((other) => isTwin(other.url, url));
      const common = { where, limit: config.listenMetricsUrls.includes(url) ? metricsLimit : limit, clock, log };
      const open = () => {
        if (twin === undefined) {
          const tls = isSecure(url) ? material : undefined;
          return ClientListener.open({ ...common, targets, tls, ioThreads });
        }
        const [secure, plain] = isSecure(url) ? [targets, twin.targets] : [twin.targets, targets];
        return ClientListener.open({
          ...common,
          targets: secure,
          plainTargets: plain,
          tls: material,
          ioThreads: twin.ioThreads && ioThreads,
        });
      };
      const listener = (twin && shared.get(url.address)) ?? (await open());
      shared.set(url.address, listener);
      listeners.push(listener);
    }
  } catch (error) {
    await Promise.all(listeners.map((listener) => listener.close()));
    throw error;
  }
  return listeners;
}

/** Returns true if both URLs have the same address and exactly one of them uses TLS. */
function isTwin(left: MemberUrl, right: MemberUrl): boolean {
  return left.address === right.address && isSecure(left) !== isSecure(right);
}
