/** The part of an audit line that depends on the request's method. */

/** A key or range that a request names. The key bytes are escaped as text by `keyText`. */
export interface AuditKey {
  readonly op: "put" | "delete" | "get" | "watch";
  readonly key: string;
  readonly rangeEnd?: string;
}

/** Describes the effect of a request. It never contains a value, a password or a token. */
export interface AuditEvent {
  keys?: AuditKey[];
  /** The number of further keys that were left out of `keys` to limit the line's length. */
  moreKeys?: number;
  /** The arguments of a call that has no keys. */
  args?: Record<string, unknown>;
  /** The v3 revision in the response. */
  revision?: number | undefined;
  /** Whether this request changed the store, and so created `revision`. */
  changed?: boolean;
  /** The v2 index in the response. */
  index?: number;
  /** The HTTP status of a v2 or 0.x response. */
  status?: number;
  result: "ok" | "denied" | "error" | "redirected";
  error?: string;
}
