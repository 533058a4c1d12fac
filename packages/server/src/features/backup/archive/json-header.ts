/** The JSON header of segments and checkpoint manifests, which carries the version of the archive format. */
import { decodeDocument } from "@etcd-ts/proto";
import { ArchiveError } from "./archive-error.ts";

/**
 * The version of the archive format. Increase it when the layout of an object or the result of applying an archived
 * entry changes.
 */
const format = 1;

/** Encodes a header together with the format version. */
export function encodeHeader(header: object): Uint8Array {
  return new TextEncoder().encode(JSON.stringify({ format, ...header }));
}

/** Decodes the header of the object `name`. Throws `ArchiveError` if it is not JSON or has another format version. */
export function decodeHeader(name: string, bytes: Uint8Array): unknown {
  let header: { format?: unknown } | null;
  try {
    header = JSON.parse(decodeDocument(bytes));
  } catch {
    throw new ArchiveError(`object ${name} is damaged: its header is not valid JSON`);
  }
  if (header?.format === format) return header;
  throw new ArchiveError(`object ${name} has archive format ${String(header?.format)}: read it with a newer release`);
}
