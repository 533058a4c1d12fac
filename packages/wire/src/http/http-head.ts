/** Converts a request's header block to HTTP/1.1 form: lowercase names, one value each, and `:authority` as `host`. */
import { FieldKind, type HeaderBlock } from "../hpack/index.ts";

/** Method, target and headers of a request. Shared by all requests with the same header block. */
export interface HttpHead {
  readonly method: string;
  /** Path and query as they were sent. */
  readonly target: string;
  /** Headers by lowercase name. Repeated headers are joined with `, `, and cookies with `; `. */
  readonly headers: Readonly<Record<string, string | undefined>>;
}

/**
 * Matches a valid request target. Spaces and control characters are excluded, because they could allow request
 * smuggling through a proxy.
 */
const targetForm = /^(?:\/[\x21-\x7e\x80-\xff]*|\*)$/;

/** Parses the head of a well-formed HTTP/2 request; returns undefined if its path is invalid. */
export function readHttpHead(block: HeaderBlock): HttpHead | undefined {
  const headers: Record<string, string | undefined> = Object.create(null) as Record<string, string | undefined>;
  let method = "";
  let target = "";
  let authority = "";
  for (const { kind, name, value } of block.fields) {
    if (kind === FieldKind.method) method = value;
    else if (kind === FieldKind.path) target = value;
    else if (kind === FieldKind.authority) authority = value;
    else if (kind !== FieldKind.scheme) {
      const before = headers[name];
      const trimmed = value.replace(/^[ \t]+|[ \t]+$/g, "");
      headers[name] = before === undefined ? trimmed : `${before}${name === "cookie" ? "; " : ", "}${trimmed}`;
    }
  }
  if (authority !== "") headers["host"] = authority;
  return targetForm.test(target) ? { method, target, headers } : undefined;
}
