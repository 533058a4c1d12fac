/**
 * gRPC status: its codes, its escaping in trailers, and how HTTP statuses map to it (gRPC over HTTP2 and "HTTP to
 * gRPC status code mapping" of the gRPC documentation).
 */
import type { Metadata } from "./metadata.ts";

/** The standard gRPC status codes, by name. */
export const GrpcCode = {
  ok: 0,
  cancelled: 1,
  unknown: 2,
  invalidArgument: 3,
  deadlineExceeded: 4,
  notFound: 5,
  alreadyExists: 6,
  permissionDenied: 7,
  resourceExhausted: 8,
  failedPrecondition: 9,
  aborted: 10,
  outOfRange: 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  dataLoss: 15,
  unauthenticated: 16,
} as const;
/** A numeric status code from `GrpcCode`. */
export type GrpcCode = (typeof GrpcCode)[keyof typeof GrpcCode];

/** The status with which a server ends a call. */
export interface GrpcStatus {
  readonly code: number;
  readonly message: string;
  /** Sent in the trailers together with the status. */
  readonly metadata?: Metadata | undefined;
  /**
   * If true, a unary call is reset with REFUSED_STREAM in place of this status, which tells the client that it may
   * safely retry. Set it only if the request had no effect.
   */
  readonly isUnprocessed?: boolean | undefined;
}

/** Status message that client and server use when a deadline expires. */
export const deadlineExceededText = "context deadline exceeded";

const messageSizeMax = 8192;
const utf8 = new TextEncoder();

/** Percent-encodes a message for the `grpc-message` field, truncating it if it is too long. */
export function encodeStatusMessage(message: string): string {
  const text = message.length > messageSizeMax ? message.slice(0, messageSizeMax) : message;
  if (/^[\x20-\x24\x26-\x7e]*$/.test(text) && !text.startsWith(" ") && !text.endsWith(" ")) return text;
  let escaped = "";
  const bytes = utf8.encode(text);
  bytes.forEach((octet, index) => {
    const isEdgeSpace = octet === 0x20 && (index === 0 || index === bytes.length - 1);
    const isPlain = octet >= 0x20 && octet <= 0x7e && octet !== 0x25 && !isEdgeSpace;
    escaped += isPlain ? String.fromCharCode(octet) : `%${octet.toString(16).toUpperCase().padStart(2, "0")}`;
  });
  return escaped;
}

/** Reverses `encodeStatusMessage`. Invalid escape sequences are left unchanged. */
export function decodeStatusMessage(escaped: string): string {
  if (!escaped.includes("%")) return escaped;
  const bytes: number[] = [];
  for (let at = 0; at < escaped.length; at++) {
    const hex = escaped.slice(at + 1, at + 3);
    if (escaped[at] === "%" && /^[0-9a-fA-F]{2}$/.test(hex)) {
      bytes.push(Number.parseInt(hex, 16));
      at += 2;
    } else bytes.push(escaped.charCodeAt(at) & 0xff);
  }
  return new TextDecoder().decode(new Uint8Array(bytes));
}

/** Maps the HTTP status of a non-gRPC response to a gRPC code. */
export function codeOfHttpStatus(status: string): number {
  if (status === "400") return GrpcCode.internal;
  if (status === "401") return GrpcCode.unauthenticated;
  if (status === "403") return GrpcCode.permissionDenied;
  if (status === "404") return GrpcCode.unimplemented;
  return ["429", "502", "503", "504"].includes(status) ? GrpcCode.unavailable : GrpcCode.unknown;
}
