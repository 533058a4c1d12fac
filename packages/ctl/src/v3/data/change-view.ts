/**
 * Formats the change to one key for `diff`, `import` and `rollback`. Every result ends with a line feed, and is safe
 * for a terminal.
 */
import {
  actionOf,
  aroundChanges,
  bytesMember,
  compareBytes,
  compareLines,
  type KeyChange,
  type KeyRecord,
  readableText,
  recordJson,
} from "@etcd-ts/data";
import { leaseName, type ValueDecoder } from "../../print/index.ts";
import { bytesOf, goQuote, terminalText } from "../../text/index.ts";

const shownBytesMax = 64;
const signs = { create: "+", update: "~", delete: "-" } as const;
const lineSigns = { same: " ", removed: "-", added: "+" } as const;

/** Formats a change as one line, with a sign for the action, the key, and excerpts of its values. */
export function changeLine(change: KeyChange): string {
  return `${signs[actionOf(change)]} ${goQuote(change.key)} ${valuesOf(change)}\n`;
}

/**
 * Returns a line-by-line diff of the two values if they are decoded or are multi-line text. Otherwise returns
 * `changeLine`.
 */
export function changeLines(change: KeyChange, decoder?: ValueDecoder): string {
  const { key, current, target } = change;
  const [before, after] = [current, target].map(
    (record) => record && (decoder?.(record) ?? readableText(record.value)),
  );
  const hasBoth = before !== undefined && after !== undefined;
  if (decoder === undefined && !(hasBoth && `${before}${after}`.includes("\n"))) return changeLine(change);

  const hasLease = [current, target].some((record) => record !== undefined && record.lease !== 0n);
  const leases = [current, target].flatMap((record) => (record ? [leaseOf(record)] : []));
  const heading = `${signs[actionOf(change)]} ${goQuote(key)}${hasLease ? ` (${leases.join(" -> ")})` : ""}\n`;
  if (current && target && before === after) {
    const isSame = compareBytes(current.value, target.value) === 0;
    return isSame
      ? heading
      : `${heading}    (the values differ only in masked or encrypted data, in managedFields, or in their encoding)\n`;
  }

  const kind: keyof typeof lineSigns = after === undefined ? "removed" : "added";
  const lines = hasBoth
    ? aroundChanges(compareLines(before, after))
    : (before ?? after ?? "").split("\n").map((text) => ({ kind, text }));
  const body = lines.map((line) => {
    if (line.kind === "skipped") return "    ...\n";
    return `  ${lineSigns[line.kind]} ${terminalText(bytesOf(line.text), { isMultiline: true })}\n`;
  });

  // The diff of a masked Kubernetes Secret shows only changes to its metadata, so add a note that the masked data may
  // differ too.
  const isMasked = decoder !== undefined && hasBoth && `${before}${after}`.includes("<masked>");
  return heading + body.join("") + (isMasked ? "    (the masked data may differ too)\n" : "");
}

/** Returns a JSON line with the old and new state of the key, each in the format of a line of an export. */
export function changeJson(change: KeyChange): string {
  const { key, current, target } = change;
  const before = current === undefined ? "" : `,"old":${recordJson(current)}`;
  const after = target === undefined ? "" : `,"new":${recordJson(target)}`;
  return `{"action":"${actionOf(change)}",${bytesMember("key", key)}${before}${after}}\n`;
}

/** Returns the line for a key that was left unchanged although it differs. */
export function skipLine(key: Uint8Array, reason: string): string {
  return `! ${goQuote(key)} skipped: ${reason}\n`;
}

/** Returns the JSON line for a key that was left unchanged although it differs. It is the JSON form of `skipLine`. */
export function skipJson(key: Uint8Array, reason: string): string {
  return `{"action":"skip",${bytesMember("key", key)},"reason":${JSON.stringify(reason)}}\n`;
}

function leaseOf({ lease }: KeyRecord): string {
  return lease === 0n ? "no lease" : `lease ${leaseName(lease)}`;
}

function valuesOf({ current, target }: KeyChange): string {
  // Long values are shown from just before their first difference.
  const first = current && target ? current.value.findIndex((byte, at) => byte !== target.value[at]) : 0;
  const differsAt = first >= 0 ? first : (current?.value.length ?? 0);
  const from = differsAt < shownBytesMax ? 0 : differsAt - shownBytesMax / 4;
  return [current, target].flatMap((kv) => (kv === undefined ? [] : [excerptOf(kv, from)])).join(" -> ");
}

function excerptOf({ value, lease }: KeyRecord, from: number): string {
  const to = from + shownBytesMax;
  const text = `${from > 0 ? "..." : ""}${goQuote(value.subarray(from, to))}${value.length > to ? "..." : ""}`;
  const size = value.length > shownBytesMax ? ` (${value.length} bytes)` : "";
  return `${text}${size}${lease === 0n ? "" : ` (lease ${leaseName(lease)})`}`;
}
