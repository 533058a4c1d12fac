/**
 * Parses a response's header block. Successful responses repeat the same blocks, so the result is cached in the block's
 * `memo`.
 */
import { FieldKind, type HeaderBlock } from "../hpack/index.ts";
import { Metadata } from "./metadata.ts";
import { codeOfHttpStatus, decodeStatusMessage, GrpcCode } from "./status.ts";

/** A response's headers or trailers. */
export interface ResponseFields {
  /** The HTTP status; empty in trailers. */
  readonly httpStatus: string;
  readonly isGrpc: boolean;
  /** The `grpc-status`, or -1 when there is none. */
  readonly code: number;
  readonly message: string;
  readonly encoding: string;
  readonly metadata: Metadata;
}

/** Parses response headers or trailers; returns undefined if they are malformed. */
export function readResponse(block: HeaderBlock): ResponseFields | undefined {
  if (block.isTooLarge) return undefined;
  let httpStatus = "";
  let contentType = "";
  let code = -1;
  let message = "";
  let encoding = "";
  const metadata = new Metadata();
  for (const { kind, name, value } of block.fields) {
    if (kind === FieldKind.malformed || (kind >= FieldKind.method && kind <= FieldKind.authority)) return undefined;
    if (kind === FieldKind.status) httpStatus = value;
    else if (name === "grpc-status") code = /^[0-9]{1,9}$/.test(value) ? Number(value) : GrpcCode.unknown;
    else if (name === "grpc-message") message = decodeStatusMessage(value);
    else if (name === "grpc-encoding") encoding = value;
    else {
      if (name === "content-type") contentType = value;
      metadata.addWire(name, value);
    }
  }
  return {
    httpStatus,
    isGrpc: contentType.startsWith("application/grpc"),
    code,
    message,
    encoding,
    metadata: metadata.seal(),
  };
}

/** Returns the gRPC status for a non-gRPC HTTP response, with grpc-go's message text. */
export function statusOfHttp(fields: ResponseFields): { code: number; message: string } {
  const type = fields.metadata.get("content-type");
  const status = `unexpected HTTP status code received from server: ${fields.httpStatus}`;
  const content =
    type === undefined
      ? "malformed header: missing HTTP content-type"
      : `transport: received unexpected content-type ${JSON.stringify(type)}`;
  const message = fields.httpStatus === "200" ? content : `${status}; ${content}`;
  return { code: codeOfHttpStatus(fields.httpStatus), message };
}
