/**
 * Reads request parameters as Go's `Request.FormValue` does on a form that is not yet parsed, which includes a
 * multipart body. Only a few handlers before 2.0 read their parameters this way.
 */
import { decodeDocument } from "@etcd-ts/proto";
import type { HttpRequest } from "../../ports/index.ts";
import { parseForm, parseMediaType } from "../http/index.ts";

const partsMax = 1000;
/** Maximum length in characters of the headers of one multipart part. No browser sends more. */
const headCharsMax = 4096;
const headLinesMax = 32;

/**
 * Returns the parameters from the query, a form body and a multipart body. A multipart field never overrides a
 * parameter from the other two.
 */
export function anyFormValues(request: HttpRequest): ReadonlyMap<string, string> {
  const { values } = parseForm(request);
  const declared = request.headers["content-type"] ?? "";
  const boundary = /;\s*boundary=(?:"([^"]+)"|([^;\s]+))/i.exec(declared);
  if (boundary === null || parseMediaType(declared).type !== "multipart/form-data") return values;
  const all = new Map(values);
  for (const { name, value } of partsOf(request.body, boundary[1] ?? boundary[2] ?? ""))
    if (!all.has(name)) all.set(name, value);
  return all;
}

/** Returns the fields of a multipart body, except files. */
function partsOf(body: Uint8Array, boundary: string): { name: string; value: string }[] {
  const found: { name: string; value: string }[] = [];
  const pieces = `\r\n${decodeDocument(body)}`.split(`\r\n--${boundary}`, partsMax);
  for (const piece of pieces.slice(1)) {
    const at = piece.slice(0, headCharsMax).indexOf("\r\n\r\n");
    const name = at < 0 ? undefined : fieldName(piece.slice(0, at));
    if (name !== undefined) found.push({ name, value: piece.slice(at + 4) });
  }
  return found;
}

/** Returns the field name from a part's Content-Disposition header; undefined if the part is a file or has no name. */
function fieldName(head: string): string | undefined {
  const line = head.split("\r\n", headLinesMax).find((one) => /^content-disposition:\s*form-data;/i.test(one));
  if (line === undefined || /\bfilename=/i.test(line)) return undefined;
  return /\bname="([^"]*)"/i.exec(line)?.[1];
}
