/**
 * Encodes spans as an OpenTelemetry (OTLP) `ExportTraceServiceRequest`. Only the fields that are needed are
 * implemented:
 *
 *   request { 1 resource spans { 1 resource { 1 attributes }, 2 scope spans { 1 scope { 1 name }, 2 spans } } }
 */
import { encodeText } from "@etcd-ts/proto";
import { joined } from "../../lib/bytes.ts";

/** The gRPC method that takes the encoded request. */
export const exportPath = "/opentelemetry.proto.collector.trace.v1.TraceService/Export";

/** The value of a span or resource attribute. */
export type AttributeValue = string | boolean | number | bigint;
/** Span or resource attributes by name, in the order in which they are sent. */
export type Attributes = Readonly<Record<string, AttributeValue>>;

/** OTLP span kinds: an internal operation, or the handling of a remote request. */
export const spanKinds = { internal: 1, server: 2 } as const;

/** A timed operation within a trace, which may have started in another service. */
export interface Span {
  /** The 16-byte trace ID, shared by all spans of the trace. */
  readonly traceId: Uint8Array;
  /** The 8-byte ID of this span. */
  readonly spanId: Uint8Array;
  /** The ID of the parent span; empty for a root span. */
  readonly parentId: Uint8Array;
  readonly name: string;
  /** The instrumentation scope, by which collectors group spans. */
  readonly scope: string;
  readonly kind: (typeof spanKinds)[keyof typeof spanKinds];
  /** Milliseconds since the Unix epoch, with a fractional part. */
  readonly startMs: number;
  readonly endMs: number;
  readonly attributes: Attributes;
  /** The error description; undefined on success. */
  readonly error: string | undefined;
}

const errorStatus = 2;

/** Returns the request that exports these spans of one service. */
export function encodeSpans(resource: Attributes, spans: readonly Span[]): Uint8Array {
  const scopes = [...new Set(spans.map(({ scope }) => scope))].map((scope) =>
    field(2, [
      field(1, [text(1, scope)]),
      ...spans.filter((span) => span.scope === scope).map((span) => field(2, fieldsOf(span))),
    ]),
  );
  return joined([field(1, [field(1, attributeFields(1, resource)), ...scopes])]);
}

function fieldsOf(span: Span): Uint8Array[] {
  return [
    bytes(1, span.traceId),
    bytes(2, span.spanId),
    ...(span.parentId.length === 0 ? [] : [bytes(4, span.parentId)]),
    text(5, span.name),
    number(6, BigInt(span.kind)),
    time(7, span.startMs),
    time(8, span.endMs),
    ...attributeFields(9, span.attributes),
    ...(span.error === undefined ? [] : [field(15, [text(2, span.error), number(3, BigInt(errorStatus))])]),
  ];
}

function attributeFields(id: number, attributes: Attributes): Uint8Array[] {
  return Object.entries(attributes).map(([name, value]) => field(id, [text(1, name), field(2, [valueField(value)])]));
}

function valueField(value: AttributeValue): Uint8Array {
  if (typeof value === "string") return text(1, value);
  return typeof value === "boolean" ? number(2, value ? 1n : 0n) : number(3, BigInt(value));
}

function field(id: number, parts: readonly Uint8Array[]): Uint8Array {
  return bytes(id, joined(parts));
}

function text(id: number, value: string): Uint8Array {
  return bytes(id, encodeText(value));
}

function bytes(id: number, value: Uint8Array): Uint8Array {
  return joined([Uint8Array.from([...varint(BigInt(id * 8 + 2)), ...varint(BigInt(value.length))]), value]);
}

function number(id: number, value: bigint): Uint8Array {
  return Uint8Array.from([...varint(BigInt(id * 8)), ...varint(BigInt.asUintN(64, value))]);
}

/** Encodes a timestamp as a fixed64 field of nanoseconds since the Unix epoch. */
function time(id: number, ms: number): Uint8Array {
  const encoded = new Uint8Array(9);
  encoded[0] = id * 8 + 1;
  const wholeMs = Math.floor(ms);
  const nanos = BigInt(wholeMs) * 1_000_000n + BigInt(Math.round((ms - wholeMs) * 1e6));
  new DataView(encoded.buffer).setBigUint64(1, nanos, true);
  return encoded;
}

function varint(value: bigint): number[] {
  const digits: number[] = [];
  let rest = value;
  for (; rest > 0x7fn; rest >>= 7n) digits.push(Number(rest & 0x7fn) | 0x80);
  return [...digits, Number(rest)];
}
