/**
 * The process `etcd grpc-proxy start`: reads its flags, serves, and shuts down gracefully on a signal. It exits with
 * code 1 if it cannot start.
 */
import type { EventEmitter } from "node:events";
import { hostname } from "node:os";
import { messageOf } from "@etcd-ts/server";
import {
  collectGarbage,
  createProxyMonitoring,
  type HttpRoute,
  handleDaemonSignals,
  type Logger,
  NodeClock,
  notifyServiceManager,
  openProxyListener,
  PageServer,
  PinoLogger,
  type ServiceState,
  scavenge,
} from "@etcd-ts/server/node";
import { GrpcServer } from "@etcd-ts/wire";
import { register } from "../cluster-proxy.ts";
import { createProxy } from "../create-proxy.ts";
import { type ProxyFlags, parseProxyFlags, proxyUsage } from "../proxy-config.ts";
import { withCallLog } from "./call-log.ts";
import { proxyPages } from "./http-pages.ts";
import { clientListenerOf, limitsOf, metricsListenerOf } from "./listen-settings.ts";
import { declareProxyMetrics } from "./proxy-metrics.ts";
import { openUpstream, syncEndpoints, type Upstream } from "./upstream.ts";

const stopGraceMs = 2_000;

/** The parts of the process that its listeners and its proxy share. */
interface ProcessParts {
  readonly flags: ProxyFlags;
  readonly log: Logger;
  readonly clock: NodeClock;
  readonly upstream: Upstream;
  readonly monitoring: ReturnType<typeof createProxyMonitoring>;
}

/** Runs the command with the arguments after `etcd grpc-proxy`. */
async function main(words: readonly string[]): Promise<void> {
  const warnings: string[] = [];
  let flags: ProxyFlags | "help";
  try {
    flags = parseProxyFlags(words, (line) => warnings.push(line));
  } catch (error) {
    throw new Error(`${(error as Error).message}\n${proxyUsage()}`);
  }
  if (flags === "help") return void process.stdout.write(proxyUsage());

  const log = new PinoLogger({ level: flags.debug ? "debug" : "info", format: "json", outputs: ["stderr"] });
  for (const warning of warnings) log.warn(warning);
  handleDaemonSignals();

  const clock = new NodeClock();
  const upstream = await openUpstream(flags, log);
  await serve({ flags, log, clock, upstream, monitoring: createProxyMonitoring(clock) });
}

/** Resolves once the proxy serves. It then runs until a signal stops it. */
async function serve(parts: ProcessParts): Promise<void> {
  const { flags, log, clock } = parts;
  const { client } = parts.upstream;
  const { server, proxy } = createServices(parts);
  const { clients, metrics } = await openListeners(parts, server);

  const stopSync = syncEndpoints(client, { clock, log, intervalMs: flags["endpoints-auto-sync-interval"] });
  if (flags["resolver-prefix"] !== "") void keepRegistered(parts);

  const notify = (state: ServiceState) => notifyServiceManager(state, { socket: process.env["NOTIFY_SOCKET"], log });
  log.info("started gRPC proxy", { address: clients.address });
  notify("READY=1");
  // On this event, `bin/launch.cjs` tunes V8 for a long-running process.
  (process as EventEmitter).emit("settled");

  const stop = async (): Promise<void> => {
    notify("STOPPING=1");
    stopSync();
    await Promise.all([server.drain(stopGraceMs), clients.close(), metrics?.close()]);
    proxy.close();
    client.close();
    process.exit(0);
  };
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => void stop());
}

/** Returns a gRPC server with the proxy's services, and declares their metrics. */
function createServices({ flags, log, clock, upstream, monitoring }: ProcessParts) {
  const logsCalls = flags["experimental-enable-grpc-logging"];
  const observer = logsCalls ? withCallLog(monitoring.observer, { log, clock }) : monitoring.observer;
  const server = new GrpcServer({ clock, observer, limits: limitsOf(flags) });

  const proxy = createProxy({
    server,
    client: upstream.client,
    clock,
    registration: registrationOf(flags),
    namespace: flags.namespace,
    ordersReads: flags["experimental-serializable-ordering"],
    collector: { collectYoung: scavenge, collectAll: collectGarbage },
  });

  declareProxyMetrics(monitoring.metrics, proxy);
  if (flags.cert !== "") monitoring.tlsStatus.declareExpiry("upstream", "client", () => upstream.dialer.ownExpiryMs());
  return { server, proxy };
}

/** Opens the listener for clients, and that of `--metrics-addr`, which serves neither gRPC nor profiles. */
async function openListeners({ flags, log, clock, upstream, monitoring }: ProcessParts, grpc: GrpcServer) {
  const { metricsPage, profiles, tlsStatus } = monitoring;
  const pagesWith = (routes: readonly HttpRoute[]) => ({ handler: proxyPages({ ...upstream, routes }), clock, log });

  const clientRoutes = flags["enable-pprof"] ? [metricsPage, profiles] : [metricsPage];
  const targets = new PageServer({ ...pagesWith(clientRoutes), grpc });
  const clients = await openProxyListener({ ...clientListenerOf(flags), tlsStatus, targets, clock, log });

  const settings = metricsListenerOf(flags);
  if (settings === undefined) return { clients };

  const metrics = await openProxyListener({
    ...settings,
    targets: new PageServer(pagesWith([metricsPage])),
    clock,
    log,
  });
  return { clients, metrics };
}

/** Lists this proxy under `--resolver-prefix` for as long as it runs. */
function keepRegistered({ flags, log, clock, upstream }: ProcessParts): Promise<void> {
  const registration = registrationOf(flags);
  return register(upstream.client, {
    ...registration,
    onRegistered: () => log.info("registered session with lease", { addr: registration.advertisedUrl }),
    pause: (delayMs) => new Promise((resolve) => void clock.setTimer(delayMs, resolve)),
  });
}

function registrationOf(flags: ProxyFlags) {
  return {
    advertisedUrl: flags["advertise-client-url"],
    resolverPrefix: flags["resolver-prefix"],
    ttlSeconds: flags["resolver-ttl"],
    hostName: hostname(),
  };
}

main(process.argv.slice(3)).catch((error: unknown) => {
  process.stderr.write(`Error: ${messageOf(error)}\n`);
  process.exitCode = 1;
});
