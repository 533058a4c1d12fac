/**
 * Creates spans for gRPC calls, as etcd does: one for the call, and a child span for the operation. A request with
 * trace context (`traceparent`) follows the caller's sampling decision; others are sampled at the configured rate per
 * million. This wraps another observer and does no work until a call ends, except on streams whose messages have their
 * own spans.
 */
import { grpcCodeNames, grpcCodes, services } from "@etcd-ts/proto";
import type { HandledCall, Metadata, WireObserver } from "@etcd-ts/wire";
import type { Clock, Random } from "../../ports/index.ts";
import { type InnerSpan, innerSpanOf } from "./call-attributes.ts";
import { spanKinds } from "./otlp.ts";
import type { SpanExporter } from "./span-exporter.ts";

const rpcScope = "go.opentelemetry.io/contrib/instrumentation/google.golang.org/grpc/otelgrpc";
const etcdScope = "go.etcd.io/etcd";
const million = 1_000_000;
/** Maximum number of watches that are traced per stream. Further watches get no span. */
const watchesMax = 100;
const noParent = new Uint8Array(0);

/** The exporter, sampling rate and dependencies of `CallSpans`. */
export interface CallSpansOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly exporter: Pick<SpanExporter, "add" | "hasRoom">;
  /** Sampling rate, per million, for calls that carry no trace context. */
  readonly samplesPerMillion: number;
}

/** The trace ID and span IDs of a sampled call. */
interface TracedCall {
  readonly traceId: Uint8Array;
  readonly spanId: Uint8Array;
  readonly parentId: Uint8Array;
  /** Watches created on this stream. Their spans end when the stream does. */
  readonly watches: (InnerSpan & { readonly startedMs: number })[];
}

/** A `WireObserver` that creates spans and forwards every event to another observer. */
export class CallSpans implements WireObserver {
  readonly #inner: WireObserver;
  readonly #options: CallSpansOptions;
  /** Trace state of open streams; null if a stream is not sampled. */
  readonly #streams = new WeakMap<HandledCall, TracedCall | null>();

  constructor(inner: WireObserver, options: CallSpansOptions) {
    this.#inner = inner;
    this.#options = options;
  }

  onCallStarted(path: string, metadata: Metadata): void {
    this.#inner.onCallStarted(path, metadata);
  }

  onCallHandled(path: string, code: number, call: HandledCall): void {
    this.#inner.onCallHandled(path, code, call);
    const known = this.#streams.get(call);
    const traced = known === undefined ? this.#trace(call.metadata) : known;
    if (traced === null) return;

    const endedMs = this.#options.clock.nowMs();
    const work = call.message === undefined ? undefined : innerSpanOf(path, call.message);
    if (work !== undefined) this.#addInner(traced, { ...work, startedMs: call.startedMs, endedMs });
    for (const watch of traced.watches) this.#addInner(traced, { ...watch, endedMs });

    const { traceId, spanId, parentId } = traced;
    const name = path.slice(1);
    this.#options.exporter.add({
      traceId,
      spanId,
      parentId,
      name,
      scope: rpcScope,
      kind: spanKinds.server,
      error: serverFaults.has(code) ? grpcCodeNames[code] : undefined,
      ...this.#calendar(call.startedMs, endedMs),
      attributes: {
        "rpc.method": name,
        "rpc.system.name": "grpc",
        "rpc.response.status_code": statusName(code),
      },
    });
  }

  onMessageReceived(path: string, call?: HandledCall, message?: Uint8Array): void {
    this.#inner.onMessageReceived(path);
    if (call === undefined || message === undefined) return;

    let traced = this.#streams.get(call);
    if (traced === undefined) {
      traced = this.#trace(call.metadata);
      this.#streams.set(call, traced);
    }

    if (traced === null) return;
    const work = innerSpanOf(path, message);
    if (work === undefined) return;

    const nowMs = this.#options.clock.nowMs();
    if (path !== services.Watch.Watch.path) this.#addInner(traced, { ...work, startedMs: nowMs, endedMs: nowMs });
    else if (traced.watches.length < watchesMax) traced.watches.push({ ...work, startedMs: nowMs });
  }

  onMessageSent(path: string): void {
    this.#inner.onMessageSent(path);
  }

  onTraffic(receivedBytes: number, sentBytes: number): void {
    this.#inner.onTraffic(receivedBytes, sentBytes);
  }

  /** Returns the trace context of a call, or null if it is not sampled or the export queue is full. */
  #trace(metadata: Metadata): TracedCall | null {
    const { random, exporter, samplesPerMillion } = this.#options;
    if (!exporter.hasRoom) return null;

    // W3C Trace Context: version, trace ID, parent span ID, flags. The lowest flag bit means sampled.
    const [, trace, parent, flags] =
      /^[0-9a-f]{2}-([0-9a-f]{32})-([0-9a-f]{16})-([0-9a-f]{2})/.exec(metadata.get("traceparent") ?? "") ?? [];
    const isWanted = flags === undefined ? random.below(million) < samplesPerMillion : (Number(`0x${flags}`) & 1) === 1;
    if (!isWanted) return null;

    const spanId = this.#newId();
    if (trace !== undefined && parent !== undefined)
      return { traceId: fromHex(trace), spanId, parentId: fromHex(parent), watches: [] };
    return { traceId: Uint8Array.of(...this.#newId(), ...this.#newId()), spanId, parentId: noParent, watches: [] };
  }

  #addInner(
    { traceId, spanId: parentId }: TracedCall,
    { name, attributes, startedMs, endedMs }: InnerSpan & { readonly startedMs: number; readonly endedMs: number },
  ): void {
    this.#options.exporter.add({
      traceId,
      spanId: this.#newId(),
      parentId,
      name,
      attributes,
      scope: etcdScope,
      error: undefined,
      kind: spanKinds.internal,
      ...this.#calendar(startedMs, endedMs),
    });
  }

  #calendar(startedMs: number, endedMs: number): { startMs: number; endMs: number } {
    const { clock } = this.#options;
    const offsetMs = clock.wallMs() - clock.nowMs();
    return { startMs: offsetMs + startedMs, endMs: offsetMs + endedMs };
  }

  #newId(): Uint8Array {
    const id = new Uint8Array(8);
    new DataView(id.buffer).setBigUint64(0, this.#options.random.uint64());
    return id;
  }
}

/** Status codes that indicate a server error rather than a client error. */
const serverFaults: ReadonlySet<number> = new Set([
  grpcCodes.unknown,
  grpcCodes.deadlineExceeded,
  grpcCodes.unimplemented,
  grpcCodes.internal,
  grpcCodes.unavailable,
  grpcCodes.dataLoss,
]);

/** Returns the name of a status code as traces spell it, such as `OUT_OF_RANGE`. */
function statusName(code: number): string {
  if (code === grpcCodes.canceled) return "CANCELLED";
  return (grpcCodeNames[code] ?? "Unknown").replace(/([a-z])([A-Z])/g, "$1_$2").toUpperCase();
}

function fromHex(digits: string): Uint8Array {
  return Uint8Array.from(digits.match(/../g)!, (pair) => Number.parseInt(pair, 16));
}
