/**
 * Normalizes an HTTP response: addresses, times and IDs become placeholders. v2 indexes are left unchanged, because
 * `merge.ts` and `compare.ts` handle them.
 */
import type { Exchange } from "../exchange.ts";
import { isObject, type Json, type JsonObject, mapFields, parseJson, sortedBy, valueAt } from "../json.ts";
import type { Context } from "./build-request.ts";
import type { Body } from "./recording.ts";
import type { HttpStep, Target } from "./scenario.ts";

/** A normalized response from one run; see `Expected` for the fields. */
export interface Observed {
  readonly status: number | "error";
  readonly headers: JsonObject;
  /** The value of the `X-Etcd-Index` header, or `~` if it is not a number. */
  readonly index: number | "~" | undefined;
  readonly isComplete: boolean | undefined;
  readonly body: Body | undefined;
  readonly endsInNewline: boolean;
  /** Whether the keys are out of order despite `sorted=true`. */
  readonly isMissorted: boolean;
}

interface Source {
  readonly step: HttpStep;
  readonly context: Context;
}

const exactHeaders = [
  "content-type",
  "allow",
  "location",
  "access-control-allow-origin",
  "access-control-allow-methods",
  "access-control-allow-headers",
  "www-authenticate",
];
/** Headers whose presence is compared, but not their value. */
const opaqueHeaders = ["x-raft-index", "x-raft-term", "x-etcd-cluster-id"];
const rfc3339 = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$/;
/**
 * Earliest time that counts as a real expiration. An earlier one is assumed to be Go's zero time, and is compared
 * literally.
 */
const expirationMinMs = Date.UTC(2000, 0);

/** Returns the normalized form of what has arrived of a response. */
export function observe(response: Exchange, { step, context }: Source): Observed {
  const index = response.headers["x-etcd-index"];
  const indexValue = /^\d+$/.test(String(index)) ? Number(index) : "~";

  return {
    status: response.isDropped ? "error" : response.status,
    headers: normalizeHeaders(response, context),
    index: index === undefined ? undefined : indexValue,
    isComplete: step.await === undefined ? undefined : response.isComplete,
    body: step.skipBody ? undefined : normalizeBody(response, { step, context }),
    endsInNewline: response.text.endsWith("\n"),
    isMissorted: !step.skipBody && requestsSorting(step) && !documentsOf(response.text).every(isAscending),
  };
}

/**
 * Returns the complete JSON documents in a body. They need no separator between them. Returns an empty list if the body
 * is not JSON.
 */
export function documentsOf(text: string): Json[] {
  if (!/^\s*[[{]/.test(text)) return [];

  const documents: Json[] = [];
  let depth = 0;
  let start = 0;
  // Strings are matched only to skip the brackets in them.
  for (const { 0: token, index } of text.matchAll(/"(?:[^"\\]+|\\.)*"?|[[\]{}]/gs)) {
    if (token === "{" || token === "[") {
      if (depth === 0) start = index;
      depth++;
    } else if (token === "}" || token === "]") {
      depth--;
      if (depth === 0) documents.push(parseJson(text.slice(start, index + 1)));
    }
  }
  return documents.includes(undefined) ? [] : documents;
}

function normalizeHeaders({ headers }: Exchange, target: Target): JsonObject {
  const isPresent = (name: string) => headers[name] !== undefined;
  const normalized: JsonObject = {};

  for (const name of exactHeaders.filter(isPresent)) {
    const value = hideAddresses(String(headers[name]), target);
    normalized[name] = name === "content-type" ? value.toLowerCase() : value;
  }
  for (const name of opaqueHeaders.filter(isPresent)) normalized[name] = "#";
  return normalized;
}

function normalizeBody({ text, receivedAtMs }: Exchange, { step, context }: Source): Body {
  if (text === "") return {};

  let documents = documentsOf(text).map((document) =>
    normalizeValue(document, { step, context, receivedAtMs, key: "" }),
  );
  if (documents.length === 0) return { text: hideAddresses(text.trimEnd(), context) };

  if (step.delta !== undefined) {
    const earlier = parseJson(context.saved.get(step.delta)?.text ?? "");
    documents = documents.map((document) => subtract(document, earlier));
  }
  if (step.shape) documents = documents.map((document) => shapeOf(document, step.keep ?? []));

  return step.await === undefined && documents.length === 1 ? { json: documents[0] } : { documents };
}

function normalizeValue(value: Json, place: Source & { key: string; receivedAtMs: number }): Json {
  const { step, key } = place;
  if (isObject(value)) return mapFields(value, (field, name) => normalizeValue(field, { ...place, key: name }));

  if (Array.isArray(value)) {
    const items = value.map((item) => normalizeValue(item, place));
    if ((step.ordered ?? requestsSorting(step)) || !items.every(isObject)) return items;
    return sortedBy(items, (item) =>
      JSON.stringify(item["key"] ?? item["name"] ?? item["role"] ?? item["user"] ?? item),
    );
  }

  if (typeof value === "number" && key === "ttl") return { $ttl: value };
  if (typeof value !== "string") return value;

  if (rfc3339.test(value)) {
    if (key !== "expiration") return { $ts: 1 };
    const expirationMs = Date.parse(value);
    return expirationMs > expirationMinMs ? { $exp: (expirationMs - place.receivedAtMs) / 1000 } : value;
  }
  if ((key === "id" || key === "leader") && /^[0-9a-f]{11,16}$/.test(value)) return { $hex: 1 };
  return hideAddresses(value, place.context);
}

function hideAddresses(text: string, { url, peer, name }: Target): string {
  return text
    .replaceAll(encodeURIComponent(peer), "{peer%}")
    .replaceAll(peer, "{peer}")
    .replaceAll(new URL(peer).host, "{peeraddr}")
    .replaceAll(encodeURIComponent(url), "{url%}")
    .replaceAll(url, "{url}")
    .replaceAll(new URL(url).host, "{addr}")
    .replaceAll(name, "{name}");
}

function requestsSorting(step: HttpStep): boolean {
  return `${step.do}&${step.form}`.includes("sorted=true");
}

function isAscending(value: Json): boolean {
  if (isObject(value)) return Object.values(value).every(isAscending);
  if (!Array.isArray(value)) return true;

  const keys = value.map((item) => valueAt(item, "key")).filter((key) => typeof key === "string");
  return keys.every((key, index) => (keys[index - 1] ?? key) <= key) && value.every(isAscending);
}

function subtract(value: Json, earlier: Json): Json {
  if (typeof value === "number" && typeof earlier === "number") return value - earlier;
  return isObject(value) && isObject(earlier) ? mapFields(value, (field, key) => subtract(field, earlier[key])) : value;
}

function shapeOf(value: Json, keep: readonly string[]): Json {
  if (Array.isArray(value)) return value.slice(0, 1).map((item) => shapeOf(item, keep));
  if (!isObject(value)) return { $type: value === null ? "null" : typeof value };

  const isPlaceholder = ["$ttl", "$exp", "$ts", "$hex"].some((name) => name in value);
  return isPlaceholder ? value : mapFields(value, (field, key) => (keep.includes(key) ? field : shapeOf(field, keep)));
}
