/**
 * The error class for failed calls, watches and leases. etcd's own errors are identified by their exact message,
 * because gRPC status codes alone are ambiguous. All other errors are named after their gRPC status code.
 */
import { type EtcdErrorCode, errorCodeOfText, grpcCodeNames, type grpcCodes, wireErrors } from "@etcd-ts/proto";

/** A machine-readable error name: an etcd error such as `compacted`, or a gRPC status such as `unavailable`. */
export type ErrorCode = EtcdErrorCode | keyof typeof grpcCodes;

/** Details that an error may carry. */
export interface EtcdErrorOptions {
  /** The endpoint that returned the error, if any. */
  readonly endpoint?: string | undefined;
  /** The underlying cause, such as the reason of an `AbortSignal`. */
  readonly cause?: unknown;
  /** The error's code, if it does not follow from the status. */
  readonly code?: ErrorCode;
  readonly compactRevision?: number;
  readonly retryAfterMs?: number | undefined;
  readonly isFinal?: boolean;
}

/**
 * The error of a failed call, watch, lease or lock. Test `code` to handle it; if a member sent it, `message` is etcd's
 * own text.
 */
export class EtcdError extends Error {
  override readonly name = "EtcdError";
  readonly code: ErrorCode;
  /** The numeric gRPC status code. */
  readonly grpc: number;
  readonly endpoint: string | undefined;
  /** For a watch that failed with `compacted`: the oldest revision that is still available. */
  readonly compactRevision: number | undefined;
  /**
   * How long to wait before a retry, if a rate limit or an overloaded member rejected the request without processing
   * it.
   */
  readonly retryAfterMs: number | undefined;
  /** Whether the error is the result of a write with a request ID, which every attempt with that ID gets. */
  readonly isFinal: boolean;

  constructor(status: { readonly grpc: number; readonly text: string }, options: EtcdErrorOptions = {}) {
    super(status.text, options.cause === undefined ? undefined : { cause: options.cause });
    this.grpc = status.grpc;
    this.code = options.code ?? codeOf(status);
    this.endpoint = options.endpoint;
    this.compactRevision = options.compactRevision;
    this.retryAfterMs = options.retryAfterMs;
    this.isFinal = options.isFinal === true;
  }
}

/**
 * Throws a copy of an EtcdError whose stack names the functions that await the failed operation; other errors are
 * thrown as they are. Call it from a promise handler or after an `await`: V8 then finds those functions by following
 * the promises, so operations that succeed capture no stack. It copies because several operations may share one error.
 */
export function throwAtCaller(error: unknown): never {
  if (!(error instanceof EtcdError)) throw error;
  const copy = Object.assign(new EtcdError({ grpc: error.grpc, text: error.message }, { cause: error.cause }), error);
  Error.captureStackTrace(copy, throwAtCaller);
  throw copy;
}

/** Returns undefined for the error of a server that lacks a method, and throws any other. */
export function undefinedIfUnimplemented(error: unknown): undefined {
  if (error instanceof EtcdError && error.code === "unimplemented") return undefined;
  throw error;
}

function codeOf({ grpc, text }: { readonly grpc: number; readonly text: string }): ErrorCode {
  const known = errorCodeOfText(text);
  if (known === "contextCanceled") return "canceled";
  if (known === "contextDeadlineExceeded") return "deadlineExceeded";
  if (known !== undefined) return known;
  const detailed = (["requestResultLost", "appliedAnswerTooLarge"] as const).find((code) =>
    text.startsWith(wireErrors[code].text),
  );
  if (detailed !== undefined) return detailed;
  const name = grpcCodeNames[grpc] ?? "Unknown";
  return (name === "OK" ? "ok" : `${name.charAt(0).toLowerCase()}${name.slice(1)}`) as ErrorCode;
}
