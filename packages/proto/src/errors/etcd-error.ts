// The class of all operational errors, and the lookup from an error message to its code.
import { type EtcdErrorCode, wireErrors } from "./error-table.ts";
import { type GrpcCode, gatewayStatusOf, grpcCodeNames } from "./grpc-codes.ts";

/** Details that may be added to an error where it is raised. */
export interface EtcdErrorOptions {
  /** Overrides the gRPC code from the table. Lock and Election send every error as Unknown. */
  readonly grpc?: GrpcCode;
  /** Appended to the message after a colon. Only for errors that clients do not recognize by their exact message. */
  readonly detail?: string;
  /** The underlying error, which is never sent to clients. */
  readonly cause?: unknown;
}

/**
 * An operational etcd error, with its code, gRPC code and HTTP status. `message` is etcd's exact message, followed by
 * any `detail`.
 */
export class EtcdError extends Error {
  override readonly name = "EtcdError";
  readonly code: EtcdErrorCode;
  readonly grpc: GrpcCode;
  readonly http: number;
  readonly text: string;

  constructor(code: EtcdErrorCode, options: EtcdErrorOptions = {}) {
    const { grpc, text: fixed } = wireErrors[code];
    const text = options.detail === undefined ? fixed : `${fixed}: ${options.detail}`;
    super(text, options.cause === undefined ? undefined : { cause: options.cause });
    this.code = code;
    this.grpc = options.grpc ?? grpc;
    this.http = gatewayStatusOf(this.grpc);
    this.text = text;
  }
}

/** Creates the `EtcdError` for an error code. */
export function etcdError(code: EtcdErrorCode, options?: EtcdErrorOptions): EtcdError {
  return new EtcdError(code, options);
}

const codesByText: ReadonlyMap<string, EtcdErrorCode> = new Map(
  (Object.keys(wireErrors) as EtcdErrorCode[]).map((code) => [wireErrors[code].text, code]),
);

/**
 * Returns the error code for an exact message, or undefined. Clients match on messages because gRPC codes are
 * ambiguous.
 */
export function errorCodeOfText(text: string): EtcdErrorCode | undefined {
  return codesByText.get(text);
}

/** Formats a gRPC status as Go does, which is how it appears in a watch's `cancel_reason`. */
export function formatStatus(status: { readonly grpc: GrpcCode; readonly text: string }): string {
  return `rpc error: code = ${grpcCodeNames[status.grpc]} desc = ${status.text}`;
}
