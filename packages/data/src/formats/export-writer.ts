/**
 * Writes the export format: JSON Lines with a header, one line for each key in key order, and a trailer that proves
 * that the file is complete. It has no timestamps, so the line of a key changes only when the key does. It is ASCII, so
 * that it survives a shell that converts the output of a program, as Windows PowerShell does.
 */
import { encodeBase64, type KeyRecord, readableText, type SortedRecords } from "../keys/index.ts";
import { escapeJsonControls } from "../lines/index.ts";

/** The version of the format, which the header states. */
export const exportVersion = 1;

const pieceLength = 32 * 1024;

/** The first line of an export. It states that the export holds every key that had `prefix` at `revision`. */
export interface ExportHeader {
  /** The exported prefix; undefined if the keys are an arbitrary selection, such as those of a YAML map. */
  readonly prefix: Uint8Array | undefined;
  /** The revision at which the keys were read; 0 if they came from a source without revisions. */
  readonly revision: number;
}

/** Yields the text of an export in pieces of whole lines. If reading `records` fails, no trailer is written. */
export async function* writeExport({ prefix, revision }: ExportHeader, records: SortedRecords): AsyncGenerator<string> {
  const scope = prefix === undefined ? "" : `${bytesMember("prefix", prefix)},`;
  let piece = `{"etcd_export":${exportVersion},${scope}"revision":${revision}}\n`;
  let count = 0;

  for await (const record of records) {
    piece += `${recordJson(record)}\n`;
    count++;
    if (piece.length < pieceLength) continue;
    yield asciiJson(piece);
    piece = "";
  }

  yield `${asciiJson(piece)}{"etcd_export_end":true,"keys":${count}}\n`;
}

function asciiJson(json: string): string {
  return json.replace(/[\u0080-\uffff]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

/** Returns the JSON text of one key's line in an export, without the line feed. */
export function recordJson({ key, value, createRevision, modRevision, version, lease, ttl }: KeyRecord): string {
  let members = `${bytesMember("key", key)},${bytesMember("value", value)}`;
  if (modRevision > 0) {
    members += `,"create_revision":${createRevision},"mod_revision":${modRevision},"version":${version}`;
  }

  // Write the lease ID as a hexadecimal string, which is the form that `etcdctl lease` expects. jq would round it if it
  // were a number.
  if (lease !== 0n) members += `,"lease":"${lease.toString(16)}"`;
  if (lease !== 0n && ttl !== undefined) members += `,"ttl":${ttl}`;
  return `{${members}}`;
}

/** Returns a member of a JSON object: `"NAME":"text"`, or `"NAME_base64":"…"` for bytes that are not readable text. */
export function bytesMember(name: string, bytes: Uint8Array): string {
  const text = readableText(bytes);
  return text === undefined
    ? `"${name}_base64":"${encodeBase64(bytes)}"`
    : `"${name}":${escapeJsonControls(JSON.stringify(text))}`;
}
