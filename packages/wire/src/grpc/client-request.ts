/**
 * Writes the HEADERS frames of client requests. The frame is cached per path and copied; a call with a timeout or
 * metadata is encoded individually, unless it has a `unique` field.
 */
import { HeaderField } from "../hpack/index.ts";
import { type Http2Connection, type OutgoingField, RepeatedHeaders, writeHeaders } from "../http2/index.ts";
import type { Metadata } from "./metadata.ts";
import { fieldsOf } from "./reply-writer.ts";
import { formatTimeout } from "./timeout.ts";

const pathCountMax = 256;

/** Header fields that all requests of a connection share. */
export interface RequestIdentity {
  readonly authority: string;
  readonly scheme: "http" | "https";
  readonly userAgent: string;
  readonly acceptEncoding: string;
}

/** Per-call options, sent as request headers. */
export interface RequestOptions {
  /** Call timeout, enforced locally and sent to the server as `grpc-timeout`. */
  readonly timeoutMs?: number | undefined;
  readonly metadata?: Metadata | undefined;
  /**
   * One more metadata entry, whose value differs for each call. Both strings must be printable ASCII of under 127
   * characters. If it is set, `metadata` must be sealed, and should be shared by many calls: it is encoded only once.
   */
  readonly unique?: readonly [name: string, value: string] | undefined;
}

/** Writes request headers on one connection. */
export class RequestWriter {
  readonly #connection: Http2Connection;
  readonly #common: readonly OutgoingField[];
  readonly #byPath = new Map<string, RepeatedHeaders>();
  /** For each path, the headers that the last call with a `unique` field has shared with others. */
  readonly #sharedByPath = new Map<string, { metadata: Metadata | undefined; headers: RepeatedHeaders }>();

  constructor(connection: Http2Connection, identity: RequestIdentity) {
    this.#connection = connection;
    const fields: [string, string][] = [
      [":method", "POST"],
      [":scheme", identity.scheme],
      [":authority", identity.authority],
      ["te", "trailers"],
      ["content-type", "application/grpc"],
      ["user-agent", identity.userAgent],
    ];
    if (identity.acceptEncoding !== "") fields.push(["grpc-accept-encoding", identity.acceptEncoding]);
    this.#common = fields.map(([name, value]) => ({ field: new HeaderField(name, value), repeats: true }));
  }

  /** Appends the HEADERS of a request. */
  write(id: number, path: string, options: RequestOptions): void {
    const { timeoutMs, metadata, unique } = options;
    if (timeoutMs === undefined && metadata === undefined && unique === undefined)
      return this.#repeated(path).write(id);

    // Timeouts rarely repeat, so they are not added to the HPACK dynamic table.
    const timeout = timeoutMs === undefined ? undefined : (["grpc-timeout", formatTimeout(timeoutMs)] as const);
    if (unique !== undefined) {
      return this.#shared(path, metadata).writeWith(id, timeout === undefined ? [unique] : [timeout, unique]);
    }

    const fields = this.#fields(path);
    if (timeout !== undefined) fields.push({ field: new HeaderField(...timeout), repeats: false });
    if (metadata !== undefined) fields.push(...fieldsOf(metadata));
    writeHeaders(this.#connection, fields, { id, endStream: false });
  }

  #shared(path: string, metadata: Metadata | undefined): RepeatedHeaders {
    const known = this.#sharedByPath.get(path);
    if (known !== undefined && known.metadata === metadata) return known.headers;
    if (this.#sharedByPath.size >= pathCountMax) this.#sharedByPath.clear();

    const own = metadata === undefined ? [] : fieldsOf(metadata).map(({ field }) => ({ field, repeats: true }));
    const headers = new RepeatedHeaders(this.#connection, [...this.#fields(path), ...own], false);
    this.#sharedByPath.set(path, { metadata, headers });
    return headers;
  }

  #repeated(path: string): RepeatedHeaders {
    const known = this.#byPath.get(path);
    if (known !== undefined) return known;
    if (this.#byPath.size >= pathCountMax) this.#byPath.clear();
    const headers = new RepeatedHeaders(this.#connection, this.#fields(path), false);
    this.#byPath.set(path, headers);
    return headers;
  }

  #fields(path: string): OutgoingField[] {
    const pathField = { field: new HeaderField(":path", path), repeats: true };
    // Pseudo-header fields come first (RFC 9113 section 8.3).
    return [...this.#common.slice(0, 3), pathField, ...this.#common.slice(3)];
  }
}
