/**
 * The process `etcd grpc-proxy start`: reads its flags, serves, and shuts down gracefully on a signal. It exits with
 * code 1 if it cannot start.
 */
import type { X509Certificate } from "node:crypto";
import type { EventEmitter } from "node:events";
import { hostname } from "node:os";
import { EtcdClient } from "@etcd-ts/client";
import {
  collectGarbage,
  createProxyMonitoring,
  discoverClients,
  type HttpRoute,
  handleDaemonSignals,
  type Logger,
  NodeClock,
  notifyServiceManager,
  openProxyListener,
  PageServer,
  PinoLogger,
  type ProxyTls,
  type ServiceState,
  scavenge,
} from "@etcd-ts/server/node";
import { GrpcServer } from "@etcd-ts/wire";
import { SocketTransport, TlsDialer } from "@etcd-ts/wire/node";
import { register } from "../cluster-proxy.ts";
import { createProxy } from "../create-proxy.ts";
import { type ProxyFlags, parseProxyFlags, proxyUsage } from "../proxy-config.ts";
import { withCallLog } from "./call-log.ts";
import { proxyPages } from "./http-pages.ts";
import { declareProxyMetrics } from "./proxy-metrics.ts";

const stopGraceMs = 2_000;
/** The value used for a limit of 0, which means unlimited. */
const int32Max = 2 ** 31 - 1;

/** Runs the command with the arguments after `etcd grpc-proxy`. */
async function main(words: readonly string[]): Promise<void> {
  const warnings: string[] = [];
  const parsed = parseProxyFlags(words, (line) => warnings.push(line));
  if ("help" in parsed) return void process.stdout.write(parsed.help);
  if ("error" in parsed) throw new Error(`${parsed.error}\n${proxyUsage()}`);
  const log = new PinoLogger({ level: parsed.flags.debug ? "debug" : "info", format: "json", outputs: ["stderr"] });
  for (const warning of warnings) log.warn(warning);
  handleDaemonSignals();
  await serve(parsed.flags, log);
}

async function serve(flags: ProxyFlags, log: Logger): Promise<void> {
  const clock = new NodeClock();
  const dialer = openDialer(flags, log);
  const client = openClient(flags, { dialer, endpoints: await endpointsOf(flags, log) });

  const monitoring = createProxyMonitoring(clock);
  const logsCalls = flags["experimental-enable-grpc-logging"];
  const observer = logsCalls ? withCallLog(monitoring.observer, { log, clock }) : monitoring.observer;
  const server = new GrpcServer({ clock, observer, limits: limitsOf(flags) });

  const registration = {
    advertisedUrl: flags["advertise-client-url"],
    resolverPrefix: flags["resolver-prefix"],
    ttlSeconds: flags["resolver-ttl"],
    hostName: hostname(),
  };
  const proxy = createProxy({
    server,
    client,
    clock,
    registration,
    namespace: flags.namespace,
    ordersReads: flags["experimental-serializable-ordering"],
    collector: { collectYoung: scavenge, collectAll: collectGarbage },
  });
  declareProxyMetrics(monitoring.metrics, proxy);
  if (flags.cert !== "") monitoring.tlsStatus.declareExpiry("upstream", "client", () => dialer.ownExpiryMs());

  const siteWith = (more: readonly HttpRoute[]) => {
    const routes = [monitoring.metricsPage, ...more];
    return { handler: proxyPages({ client, routes, dialer, isSecure: dialsTls(flags) }), clock, log };
  };
  const site = siteWith(flags["enable-pprof"] ? [monitoring.profiles] : []);
  const open = (where: Place, targets: PageServer) => openProxyListener({ ...where, targets, clock, log });
  const place = { ...placeOf(flags["listen-addr"]), tls: serverTls(flags), tlsStatus: monitoring.tlsStatus };
  const listener = await open(place, new PageServer({ ...site, grpc: server }));
  const metrics = flags["metrics-addr"];
  const pages = metrics === "" ? undefined : await open(placeOfPages(metrics, flags), new PageServer(siteWith([])));

  const stopSync = syncEndpoints(client, {
    clock,
    log,
    intervalMs: flags["endpoints-auto-sync-interval"],
  });
  const pause = (delayMs: number) => new Promise<void>((resolve) => void clock.setTimer(delayMs, resolve));
  const onRegistered = () => log.info("registered session with lease", { addr: registration.advertisedUrl });
  if (registration.resolverPrefix !== "") void register(client, { ...registration, onRegistered, pause });
  log.info("started gRPC proxy", { address: listener.address });
  const tell = (state: ServiceState) => notifyServiceManager(state, { socket: process.env["NOTIFY_SOCKET"], log });
  tell("READY=1");
  // On this event, `bin/launch.cjs` tunes V8 for a long-running process.
  (process as EventEmitter).emit("settled");
  const stop = async (): Promise<void> => {
    tell("STOPPING=1");
    stopSync();
    await Promise.all([server.drain(stopGraceMs), listener.close(), pages?.close()]);
    proxy.close();
    client.close();
    process.exit(0);
  };
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => void stop());
}

interface Place {
  readonly host: string;
  readonly port: number;
  readonly path?: string;
  readonly tls: ProxyTls;
}

function placeOf(address: string): Pick<Place, "host" | "port"> {
  const [, host = "", port = ""] = /^(.*):(\d+)$/.exec(address) ?? [];
  if (port === "") throw new Error(`address ${address}: missing port in address`);
  return { host: host.replace(/^\[|\]$/g, "") || "::", port: Number(port) };
}

/** Returns the address of the additional HTTP listener, with TLS if the URL's scheme requires it. */
function placeOfPages(url: string, flags: ProxyFlags): Place {
  // Parse with a regular expression, because `URL` would reject an empty host and drop a default port.
  const [, scheme = "http", rest = ""] = /^(?:(\w+):\/\/)?(.*)$/.exec(url) ?? [];
  const isSecure = /^(https|unixs)$/i.test(scheme);
  const tls = { ...serverTls(flags), ...(!isSecure && { certFile: "", keyFile: "", autoTls: false }) };

  if (/^unixs?$/i.test(scheme)) return { host: "localhost", port: 0, path: rest, tls };
  return { ...placeOf(rest.replace(/[/?#].*/, "")), tls };
}

/** Returns the initial endpoints: those given explicitly, or those in a domain's DNS records. */
async function endpointsOf(flags: ProxyFlags, log: Logger): Promise<readonly string[]> {
  // As in etcd, the path of a URL is ignored.
  if (flags["discovery-srv"] === "") return flags.endpoints.map((url) => url.replace(/^(https?:\/\/[^/]+)\/.*/i, "$1"));

  const discovery = {
    discoverySrv: flags["discovery-srv"],
    discoverySrvName: flags["discovery-srv-name"],
    insecureDiscovery: flags["insecure-discovery"],
    trustedCaFile: flags.cacert,
  };
  const found = await discoverClients(discovery, log);
  return found.map(({ isSecure, host, port }) => `http${isSecure ? "s" : ""}://${host}:${port}`);
}

function limitsOf(flags: ProxyFlags): ConstructorParameters<typeof GrpcServer>[0]["limits"] & object {
  const orNever = (milliseconds: number): number => (milliseconds <= 0 ? Number.POSITIVE_INFINITY : milliseconds);
  // Apply the send limit to incoming requests too, so that a request that is too large to forward is refused before it
  // is received.
  const sizeLimits = [flags["max-recv-bytes"], flags["max-send-bytes"]].filter((bytes) => bytes > 0);

  return {
    messageSizeMax: Math.min(int32Max, ...sizeLimits),
    streamCountMax: Math.min(int32Max, flags["max-concurrent-streams"] || int32Max),
    pingIntervalMinMs: flags["grpc-keepalive-min-time"],
    keepaliveIntervalMs: Math.max(1_000, orNever(flags["grpc-keepalive-interval"])),
    keepaliveTimeoutMs: orNever(flags["grpc-keepalive-timeout"]),
  };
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

/** Returns whether endpoints without a scheme use TLS. */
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

function serverTls(flags: ProxyFlags): ProxyTls {
  return {
    certFile: flags["cert-file"],
    keyFile: flags["key-file"],
    trustedCaFile: flags["trusted-ca-file"],
    crlFile: flags["client-crl-file"],
    autoTls: flags["auto-tls"],
    selfSignedValidityYears: flags["self-signed-cert-validity"],
    fixturesDir: `${flags["data-dir"]}/fixtures/proxy`,
    cipherSuites: flags["listen-cipher-suites"],
    minVersion: flags["tls-min-version"] === "TLS1.3" ? "TLS1.3" : "TLS1.2",
    maxVersion: flags["tls-max-version"] === "TLS1.2" ? "TLS1.2" : "TLS1.3",
  };
}

/** Periodically sets the client's endpoints to the cluster's members. Returns a function that cancels the timer. */
function syncEndpoints(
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

main(process.argv.slice(3)).catch((error: unknown) => {
  process.stderr.write(`Error: ${error instanceof Error ? error.message : String(error)}\n`);
  process.exitCode = 1;
});
