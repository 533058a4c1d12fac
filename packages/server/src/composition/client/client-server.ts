/**
 * The client-facing side of a server: the listeners, one gRPC server for all of them, and the HTTP routes of each
 * emulated release. HTTP and gRPC share addresses unless `--listen-client-http-urls` is set.
 */

import type { HandledCall } from "@etcd-ts/wire";
import { type ByteStream, GrpcServer } from "@etcd-ts/wire";
import { gzipCodec } from "@etcd-ts/wire/node";
import { type ClientListener, ConnectionLimit, openSha256, PageServer, type TlsStatus } from "../../adapters/index.ts";
import {
  createGateway,
  type GatewayDialect,
  gatewayCallerOf,
  gatewayOf34,
  gatewayOf37,
  guardedGateway,
  webSocketPaths,
} from "../../api/gateway/index.ts";
import {
  clientRouteRules,
  firstRoute,
  pageNotFound,
  redirectOf,
  spiffeIdIn,
  withCleanPaths,
  withDecodablePaths,
} from "../../api/http/index.ts";
import { createMetricsRoutes, type OpsOptions } from "../../api/ops/index.ts";
import { createV2Routes, RequestMeter, type V2Auth, type V2Member } from "../../api/v2/index.ts";
import { type AuditSearch, createCallers, type LoginParts, registerV3 } from "../../api/v3/index.ts";
import type { Dialect, ServerConfig } from "../../config/index.ts";
import type { FullMember } from "../../features/index.ts";
import type {
  Clock,
  HttpHandler,
  HttpRoute,
  HttpTls,
  Logger,
  Metrics,
  MetricsReader,
  PeerClient,
} from "../../ports/index.ts";
import { describeRequest } from "../../state/apply/index.ts";
import { startTracing, type Tracing } from "../tracing/start-tracing.ts";
import { type ClientTargets, openClientListeners } from "./client-listeners.ts";
import { createClientPages } from "./client-pages.ts";
import { ClientThreads } from "./client-threads.ts";
import { Dashboard } from "./dashboard.ts";
import { GrpcServerMetrics } from "./grpc-server-metrics.ts";
import { HttpAccess } from "./http-access.ts";
import { createLegacyPages, openLegacyPorts } from "./legacy-ports.ts";
import { grpcLimitsOf, http1LimitsOf, uploadPoolOf, wholeLinesOf } from "./wire-limits.ts";

/** Configuration, dependencies, and the views of the member that each API uses. */
export interface ClientServerParts {
  readonly config: ServerConfig;
  readonly ports: { readonly clock: Clock; readonly log: Logger; readonly metrics: Metrics & MetricsReader };
  /** Sends the dashboard's requests to other members. */
  readonly peers: PeerClient;
  readonly member: FullMember;
  readonly login: LoginParts;
  readonly tlsStatus?: TlsStatus;
  readonly searchAudit?: AuditSearch | undefined;
  readonly auditFailure?: OpsOptions["member"]["auditFailure"];
  readonly v2: { readonly member: V2Member; readonly auth: V2Auth };
  /** Returns the options of the operational endpoints for a release. */
  readonly opsFor: (dialect: Dialect) => OpsOptions;
}

/** Serves clients from `open()` to `close()`. In-process gRPC calls work without any listener. */
export class ClientServer {
  readonly #parts: ClientServerParts;
  readonly #grpc: GrpcServer;
  readonly #threads: ClientThreads;
  readonly #tracing: Tracing | undefined;
  readonly #pages = new Map<Dialect, PageServer>();
  readonly #legacyPages: readonly PageServer[];
  #legacyListeners: ClientListener[] = [];
  readonly #metricsPages: PageServer;
  readonly #limit = new ConnectionLimit();
  /** The web dashboard; undefined if it is disabled or there is no HTTP listener. */
  readonly dashboard: Dashboard | undefined;
  /** Authenticates the HTTP routes of all listeners, including those for peers. */
  readonly access: HttpAccess;
  #endStreams: () => void = () => {};
  /** Listeners in the order of `--listen-client-urls`, followed by the HTTP-only and metrics listeners. */
  #listeners: readonly ClientListener[] = [];

  constructor(parts: ClientServerParts) {
    const { config, ports, member, login, v2, opsFor } = parts;
    const { clock, log } = ports;
    this.#parts = parts;
    const callers = createCallers(member, login);
    const access = new HttpAccess({ config, member, v2Auth: v2.auth, login, tokens: callers.tokens, clock, log });
    this.access = access;
    const urls = this.#isSplit ? config.listenClientHttpUrls : config.listenClientUrls;
    if (config.enableDashboard && urls.length > 0) this.dashboard = this.#createDashboard(callers);
    const counts = new GrpcServerMetrics(ports.metrics, {
      clock,
      extensive: config.metrics === "extensive",
      slowUnaryMs: config.warningUnaryRequestMs,
      onSlowUnary: (path, call, tookMs) => logSlowUnary(ports, { path, call, tookMs }),
      slowest: this.dashboard?.slow,
    });
    this.#tracing = startTracing(config, { clock, log, random: login.random });
    const { memory, scheduler } = member.overload;
    this.#threads = new ClientThreads({ ...ports, wanted: config.ioThreads, memory, scheduler, limit: this.#limit });
    const observer = this.#threads.around(this.#tracing?.around(counts) ?? counts);
    const uploadPool = uploadPoolOf(memory, clock);
    const grpcLimits = grpcLimitsOf(config, memory.budgets);
    const grpc = new GrpcServer({ uploadPool, clock, limits: grpcLimits, observer, codecs: [gzipCodec] });
    const calls = registerV3(grpc, {
      member,
      log,
      login,
      callers,
      openSha256,
      searchAudit: parts.searchAudit,
      isExact: config.isExact,
      onShutdown: (endStreams) => {
        this.#endStreams = endStreams;
      },
    });
    this.#grpc = grpc;
    memory.watch(grpc);

    const served = { calls, log, observed: { observer, clock }, wholeLines: wholeLinesOf(config, memory) };
    const gatewayAs = (dialect: GatewayDialect) =>
      config.enableGrpcGateway ? createGateway({ ...served, dialect }) : undefined;
    const gateway = gatewayAs(dialectOf(config));
    const refusesCommonNames = ({ clientUris }: HttpTls) =>
      gateway !== undefined &&
      config.clientTls.clientCertAuth &&
      member.auth.store.isEnabled &&
      !(config.clientCertSpiffe && spiffeIdIn(clientUris) !== "");
    const meter = new RequestMeter(ports);
    const offered = {
      // The dashboard always uses the JSON gateway of 3.7, whichever release is emulated.
      v3: gatewayAs(gatewayOf37),
      v2: config.enableV2 ? protectedV2(createV2Routes({ ...v2, dialect: "3.4", meter }), access) : undefined,
    };
    const dashboard = this.dashboard?.pages({
      gateway: createGateway({ calls, log }),
      offered,
      loginOf: (request) => callers.loginOf(gatewayCallerOf(request)),
      mayRead: (request, keys) => callers.mayRead(gatewayCallerOf(request), keys),
    });
    const shared = { config, ...v2, gateway, refusesCommonNames, clock, log, meter, dashboard, access };
    const http = { clock, log, limits: http1LimitsOf(config), uploadPool, webSocketPaths };
    for (const dialect of new Set(urls.map((url) => url.dialect))) {
      const handler = createClientPages(dialect, { ...shared, ops: opsFor(dialect) });
      this.#pages.set(dialect, new PageServer({ ...http, handler, ...(this.#isSplit ? {} : { grpc }) }));
    }
    const legacyHandlers = config.opensLegacyPorts ? createLegacyPages({ ...shared, ops: opsFor("3.7") }) : [];
    this.#legacyPages = legacyHandlers.map((handler) => new PageServer({ ...http, handler }));
    this.#metricsPages = new PageServer({ handler: metricsPagesOf(opsFor(config.compat)), clock, log });
    this.#threads.start({ grpc, limits: grpcLimits, observer });
  }

  #createDashboard(callers: ReturnType<typeof createCallers>): Dashboard {
    const { config, ports, member, peers, auditFailure } = this.#parts;
    const isReadOnly = config.dashboardReadOnly;
    const warnings = () => this.access.warnings();
    return new Dashboard({
      ...ports,
      member,
      peers,
      isReadOnly,
      title: config.dashboardTitle || undefined,
      warnings,
      auditFailure,
      userOf: (call) => callers.clientOf(call).user,
      clientCount: () => this.#limit.count,
    });
  }

  /** Whether HTTP has its own listeners, so that the client listeners serve only gRPC. */
  get #isSplit(): boolean {
    return this.#parts.config.listenClientHttpUrls.length > 0;
  }

  /** Bound client addresses, in the order of `--listen-client-urls`. Empty before `open()`. */
  get addresses(): string[] {
    const { listenClientUrls } = this.#parts.config;
    return this.#listeners.slice(0, listenClientUrls.length).map(({ address }) => address);
  }

  /** Whether the ports of `legacy-ports.ts` are open. */
  get hasLegacyPorts(): boolean {
    return this.#legacyListeners.length > 0;
  }

  /** Opens all client listeners. If one cannot be bound, closes the others and rejects. */
  async open(): Promise<void> {
    const { config, ports, tlsStatus } = this.#parts;
    const callsOnly: ClientTargets = {
      onHttp1: (socket) => void socket.destroy(),
      onHttp2: (stream) => this.#grpc.accept(stream),
    };
    const pagesOf = (dialect: Dialect) => this.#pages.get(dialect)!;
    const ioThreads = await this.#threads.started();
    this.#listeners = await openClientListeners({ config, tlsStatus, limit: this.#limit, ...ports }, [
      ...config.listenClientUrls.map((url) => ({
        url,
        targets: this.#isSplit ? callsOnly : pagesOf(url.dialect),
        ioThreads,
      })),
      ...config.listenClientHttpUrls.map((url) => ({ url, targets: pagesOf(url.dialect) })),
      ...config.listenMetricsUrls.map((url) => ({ url, targets: this.#metricsPages })),
    ]);
    if (config.opensLegacyPorts)
      this.#legacyListeners = await openLegacyPorts(this.#legacyPages, { ...ports, limit: this.#limit });

    this.dashboard?.start();
    this.access.start();
  }

  /** Serves gRPC on this stream, whether or not the listeners are open. */
  accept(stream: ByteStream): void {
    this.#grpc.accept(stream);
  }

  /** Stops listening, waits up to `graceMs` for in-flight requests, then closes all connections. */
  async close(graceMs: number): Promise<void> {
    this.dashboard?.stop();
    this.access.stop();
    this.#threads.stopScaling();
    await Promise.all([...this.#listeners, ...this.#legacyListeners].map((listener) => listener.close()));
    // Long-polling v2 watches would otherwise use up the whole grace period.
    this.#parts.member.v2.endWatches();
    const pages = [...this.#pages.values(), ...this.#legacyPages, this.#metricsPages].map((server) =>
      server.close({ graceMs }),
    );
    const drained = [this.#grpc.drain(graceMs), this.#threads.drain(graceMs)];
    this.#endStreams();
    this.#parts.member.overload.memory.queue.stop();
    await Promise.all([...drained, ...pages]);
    this.#grpc.close();
    this.#threads.close();
    await this.#tracing?.close();
  }
}

function metricsPagesOf(ops: OpsOptions): HttpHandler {
  return withDecodablePaths(withCleanPaths(firstRoute(createMetricsRoutes(ops)), redirectOf(ops.compat)));
}

/**
 * Wraps a route with authentication, and rejects paths with `..` or empty segments, which v2 would treat as key names.
 */
function protectedV2(route: HttpRoute, access: HttpAccess): HttpHandler {
  const handler = access.protect(firstRoute([route]), { rules: clientRouteRules });
  return withDecodablePaths(withCleanPaths(handler, () => pageNotFound()));
}

const requestNames: Readonly<Record<string, string>> = {
  "/etcdserverpb.KV/Range": "range",
  "/etcdserverpb.KV/Put": "put",
  "/etcdserverpb.KV/DeleteRange": "delete_range",
  "/etcdserverpb.KV/Txn": "txn",
};

/**
 * Logs a unary call slower than `--warning-unary-request-duration`, with etcd's message and fields. Request content is
 * logged only for key-value requests, with values replaced by their size; other requests may contain credentials.
 */
function logSlowUnary(
  { clock, log }: { clock: Clock; log: Logger },
  { path, call, tookMs }: { path: string; call: HandledCall; tookMs: number },
): void {
  const name = requestNames[path];
  const message = call.message ?? new Uint8Array(0);
  let content = "";
  try {
    if (name !== undefined) content = describeRequest(name, message);
  } catch {
    // Log the slow request even if it cannot be decoded.
  }
  log.warn("request stats", {
    "start time": new Date(clock.wallMs() - tookMs).toISOString(),
    "time spent": `${tookMs.toFixed(3)}ms`,
    remote: call.peer.address,
    "response type": path,
    "request size": name === undefined ? -1 : message.length,
    "response size": name === undefined ? -1 : call.answerBytes,
    "request content": content,
  });
}

function dialectOf({ isExact, compat }: ClientServerParts["config"]): GatewayDialect {
  if (!isExact) return guardedGateway;
  return compat === "3.7" ? gatewayOf37 : gatewayOf34;
}
