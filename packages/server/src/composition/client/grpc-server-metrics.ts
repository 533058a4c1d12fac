/**
 * gRPC server metrics under etcd's names, and reporting of slow calls. A method's series are declared on its first call
 * or before the first scrape. Requests are also counted by client API version. This is on the hot path: each event
 * usually costs one lookup and a few additions.
 *
 * Bound: the version comes from the client, so only well-formed versions become labels, and at most `versionsMax` of
 * them.
 */
import { allMethods, grpcCodes, services } from "@etcd-ts/proto";
import type { HandledCall, Metadata, WireObserver } from "@etcd-ts/wire";
import { createGrpcMethodMetrics, type GrpcMethodMetrics, type GrpcType } from "../../api/ops/index.ts";
import { declareResponseTimes, type RequestTimes } from "../../member/index.ts";
import type { Clock, Counter, Metrics } from "../../ports/index.ts";

const grpcTypes = {
  unary: "unary",
  clientStream: "client_stream",
  serverStream: "server_stream",
  bidi: "bidi_stream",
} as const satisfies Record<string, GrpcType>;

/** The streaming kind of every method, keyed by path. */
const kinds: ReadonlyMap<string, keyof typeof grpcTypes> = new Map(allMethods.map(({ path, kind }) => [path, kind]));

const versionHeader = "client-api-version";
const versionPattern = /^\d{1,4}(\.\d{1,4}){0,3}$/;
const versionsMax = 32;
const unknownVersion = "unknown";

interface Method extends GrpcMethodMetrics {
  readonly isUnary: boolean;
  /** The request type under which latency is recorded, unless the handler overrides it. */
  readonly observedAs: string | undefined;
  /**
   * Metadata of the last call, for which `requests` was looked up. A next call with the same metadata reuses that
   * counter.
   */
  lastMetadata: Metadata | undefined;
  requests: Counter;
}

/** Request counters for one client API version. */
interface Requests {
  readonly unary: Counter;
  readonly stream: Counter;
}

/** Options for gRPC metrics and slow request reporting. */
export interface GrpcServerMetricsOptions {
  readonly clock: Clock;
  /** Whether to record a latency histogram for every method (`--metrics extensive`). */
  readonly extensive: boolean;
  /** The latency in milliseconds above which a unary call is reported to `onSlowUnary`. */
  readonly slowUnaryMs: number;
  onSlowUnary(path: string, call: HandledCall, tookMs: number): void;
  /** Receives unary calls slower than its current `floorMs`. If omitted, they are not collected. */
  readonly slowest?: SlowestCalls | undefined;
}

/** A collection of the slowest calls. */
export interface SlowestCalls {
  readonly floorMs: number;
  addCall(path: string, call: HandledCall, tookMs: number): void;
}

const noCalls: SlowestCalls = { floorMs: Number.POSITIVE_INFINITY, addCall() {} };

/** A `WireObserver` that records gRPC metrics and reports slow unary calls. */
export class GrpcServerMetrics implements WireObserver {
  readonly #metrics: Metrics;
  readonly #options: GrpcServerMetricsOptions;
  readonly #methods = new Map<string, Method>();
  /** Unary and stream request counters, keyed by client API version. */
  readonly #versions = new Map<string, Requests>();
  readonly #unversioned: Requests;
  /** Latency metrics of reads. All other requests are timed as they pass through the Raft log. */
  readonly #responseTimes: RequestTimes;
  readonly #receivedBytes: Counter;
  readonly #sentBytes: Counter;
  readonly #slowest: SlowestCalls;

  constructor(metrics: Metrics, options: GrpcServerMetricsOptions) {
    this.#metrics = metrics;
    this.#options = options;
    this.#slowest = options.slowest ?? noCalls;
    this.#responseTimes = declareResponseTimes(metrics);
    const bytes = (verb: string, preposition: string) =>
      metrics.counter({
        name: `etcd_network_client_grpc_${verb}_bytes_total`,
        help: `The total number of bytes ${verb} ${preposition} grpc clients.`,
      });
    this.#receivedBytes = bytes("received", "from");
    this.#sentBytes = bytes("sent", "to");
    this.#unversioned = this.#declareVersion(unknownVersion);
    metrics.declareLater(() => {
      for (const path of kinds.keys()) this.#methods.get(path) ?? this.#declareMethod(path);
    });
  }

  onCallStarted(path: string, metadata: Metadata): void {
    const method = this.#methods.get(path) ?? this.#declareMethod(path);
    if (method === undefined) return;
    method.started.inc();
    if (method.lastMetadata !== metadata) {
      method.lastMetadata = metadata;
      method.requests = this.#requestsIn(metadata)[method.isUnary ? "unary" : "stream"];
    }
    method.requests.inc();
  }

  onCallHandled(path: string, code: number, call: HandledCall): void {
    const method = this.#methods.get(path);
    if (method === undefined) return;
    const tookMs = this.#options.clock.nowMs() - call.startedMs;
    method.handled(code, tookMs / 1000);
    const read = call.observedAs ?? method.observedAs;
    if (read !== undefined) this.#responseTimes.observe(read, code === grpcCodes.ok, tookMs);
    if (tookMs > this.#slowest.floorMs && method.isUnary) this.#slowest.addCall(path, call, tookMs);
    if (tookMs > this.#options.slowUnaryMs && method.isUnary) this.#options.onSlowUnary(path, call, tookMs);
  }

  onMessageReceived(path: string): void {
    this.#methods.get(path)?.received.inc();
  }

  onMessageSent(path: string): void {
    this.#methods.get(path)?.sent.inc();
  }

  onTraffic(receivedBytes: number, sentBytes: number): void {
    this.#receivedBytes.inc(receivedBytes);
    this.#sentBytes.inc(sentBytes);
  }

  /**
   * Returns the counters for the client's API version, or those for "unknown" if it is missing, malformed or over the
   * limit.
   */
  #requestsIn(metadata: Metadata): Requests {
    const version = metadata.get(versionHeader) ?? unknownVersion;
    const known = this.#versions.get(version);
    if (known !== undefined) return known;
    if (this.#versions.size >= versionsMax || !versionPattern.test(version)) return this.#unversioned;
    return this.#declareVersion(version);
  }

  /** Declares the series of a method. Returns undefined for an unknown method. */
  #declareMethod(path: string): Method | undefined {
    const kind = kinds.get(path);
    if (kind === undefined) return undefined;
    const [, service = "", name = ""] = path.split("/");
    const isUnary = kind === "unary";
    const { extensive } = this.#options;
    const method: Method = {
      ...createGrpcMethodMetrics(this.#metrics, { service, method: name, type: grpcTypes[kind], extensive }),
      isUnary,
      observedAs: path === services.KV.Range.path ? "range" : undefined,
      lastMetadata: undefined,
      requests: this.#unversioned[isUnary ? "unary" : "stream"],
    };
    this.#methods.set(path, method);
    return method;
  }

  #declareVersion(version: string): Requests {
    const counter = (type: keyof Requests) =>
      this.#metrics.counter({
        name: "etcd_server_client_requests_total",
        help: "The total number of client requests per client version.",
        labels: { type, client_api_version: version },
      });
    const requests = { unary: counter("unary"), stream: counter("stream") };
    this.#versions.set(version, requests);
    return requests;
  }
}
