/** The proxy's connection to the cluster: its endpoints, certificates and keepalive, from the flags. */
import type { X509Certificate } from "node:crypto";
import { EtcdClient } from "@etcd-ts/client";
import { discoverClients, type Logger, type NodeClock } from "@etcd-ts/server/node";
import { SocketTransport, TlsDialer } from "@etcd-ts/wire/node";
import type { ProxyFlags } from "../proxy-config.ts";

/** The means by which the proxy reaches the members. */
export interface Upstream {
  readonly client: EtcdClient;
  readonly dialer: TlsDialer;
  /** Whether endpoints without a scheme use TLS. */
  readonly isSecure: boolean;
}

/** Returns a client that has not connected yet. Rejects if a certificate is unusable, or if discovery fails. */
export async function openUpstream(flags: ProxyFlags, log: Logger): Promise<Upstream> {
  const dialer = openDialer(flags, log);
  const client = openClient(flags, { dialer, endpoints: await initialEndpoints(flags, log) });
  return { client, dialer, isSecure: dialsTls(flags) };
}

/** Returns the initial endpoints: those given explicitly, or those in a domain's DNS records. */
async function initialEndpoints(flags: ProxyFlags, log: Logger): Promise<readonly string[]> {
  if (flags["discovery-srv"] === "") return flags.endpoints;

  const discovery = {
    discoverySrv: flags["discovery-srv"],
    discoverySrvName: flags["discovery-srv-name"],
    insecureDiscovery: flags["insecure-discovery"],
    trustedCaFile: flags.cacert,
  };
  const found = await discoverClients(discovery, log);
  return found.map(({ isSecure, host, port }) => `http${isSecure ? "s" : ""}://${host}:${port}`);
}

function openClient(
  flags: ProxyFlags,
  { dialer, endpoints }: { readonly dialer: TlsDialer; readonly endpoints: readonly string[] },
): EtcdClient {
  const { "dial-keepalive-time": intervalMs, "dial-keepalive-timeout": timeoutMs } = flags;
  // The minimum interval of 10 s and the default timeout of 20 s are those of grpc-go.
  const keepalive = {
    keepaliveIntervalMs: Math.max(10_000, intervalMs),
    keepaliveTimeoutMs: timeoutMs > 0 ? timeoutMs : 20_000,
    keepaliveWithoutCalls: flags["permit-without-stream"],
  };
  const ports = { transport: new SocketTransport(dialer) };
  return new EtcdClient({ endpoints, ports, ...(dialsTls(flags) && { tls: {} }), ...(intervalMs > 0 && keepalive) });
}

function dialsTls(flags: ProxyFlags): boolean {
  return flags.cert !== "" || flags.cacert !== "" || flags["insecure-skip-tls-verify"];
}

function openDialer(flags: ProxyFlags, log: Logger): TlsDialer {
  let lastFailure = "";

  return new TlsDialer({
    certFile: flags.cert,
    keyFile: flags.key,
    caFile: flags.cacert,
    insecureSkipVerify: flags["insecure-skip-tls-verify"],
    checkOwnCertificate: (certificate) => {
      refuseCommonName(certificate, flags.cert);
      if (/(?:^|, )URI:spiffe:/.test(certificate.subjectAltName ?? ""))
        log.warn(
          "the proxy's certificate has a SPIFFE ID: with --client-cert-spiffe, " +
            "members take every client without a token for that user",
        );
    },
    onReloadFailure: (error) => {
      if (error.message !== lastFailure)
        log.warn("failed to reload certificates; keeping the previous ones", { error });
      lastFailure = error.message;
    },
  });
}

/** Rejects a certificate with a common name: members would authenticate every client without a token as that user. */
function refuseCommonName(certificate: X509Certificate, path: string): void {
  const [, name] = /(?:^| \+ )CN=(.+)$/m.exec(certificate.subject ?? "") ?? [];
  if (name !== undefined) throw new Error(`cert has non empty Common Name (${name}): ${path}`);
}

/** Periodically sets the client's endpoints to the cluster's members. Returns a function that cancels the timer. */
export function syncEndpoints(
  client: EtcdClient,
  { clock, log, intervalMs }: { clock: NodeClock; log: Logger; intervalMs: number },
): () => void {
  if (intervalMs <= 0) return () => {};

  let timer: { cancel(): void } | undefined;
  const sync = async (): Promise<void> => {
    const before = client.endpoints.sort().join();
    // Ignore errors: if no member responds, the endpoints stay as they are.
    await client.syncEndpoints({ timeoutMs: Math.max(intervalMs, 1_000) }).catch(() => {});
    const { endpoints } = client;
    if (endpoints.sort().join() !== before)
      log.info("cluster membership changed; updated the endpoints", { endpoints });
    wait();
  };

  const wait = (): void => {
    timer = clock.setTimer(intervalMs, () => void sync());
  };

  wait();
  return () => timer?.cancel();
}
