/**
 * Derives a recording from several runs of a scenario that start at different v2 indexes (`bases`), so that nobody has
 * to guess which numbers are indexes. A value that is the same in all runs is recorded literally, a value that moves
 * with the base is recorded as an offset, and any other value becomes `$any`. Every list of values in this file has one
 * item per run, in the order of `bases`.
 */
import { isObject, type Json, type JsonObject, sortedBy, valueAt } from "../json.ts";
import { isListing } from "./compare.ts";
import type { Observed } from "./observe.ts";
import type { Expected } from "./recording.ts";

type Bases = readonly number[];

/** Merges the responses that several runs got for one step into a single expected response that matches all of them. */
export function mergeResponses(responses: readonly Observed[], bases: Bases): Omit<Expected, "step"> {
  const all = <Key extends keyof Observed>(key: Key) => responses.map((response) => response[key]);
  const status = shared(all("status")) ?? 0;
  const bodyKind = shared(all("body").map((body) => body && Object.keys(body).join()));

  return {
    status,
    headers: status === "error" ? undefined : mergeObjects(all("headers"), bases),
    index: mergeIndexHeaders(all("index"), bases),
    isComplete: shared(all("isComplete")),
    body: bodyKind === undefined ? undefined : mergeObjects(all("body").filter(isObject), bases),
    endsInNewline: all("endsInNewline").every(Boolean),
  };
}

/** Returns the value that all runs have in common, or `undefined` if they differ. */
function shared<Value>(values: readonly Value[]): Value | undefined {
  return values.every((value) => value === values[0]) ? values[0] : undefined;
}

/** Returns the offset of each run's value from that run's base index, or `undefined` if the offsets differ. */
function sharedOffset(values: readonly Json[], bases: Bases): number | undefined {
  return shared(bases.map((base, run) => Number(values[run]) - base));
}

function mergeIndexHeaders(indexes: Observed["index"][], bases: Bases): Expected["index"] {
  if (indexes.every((index) => index === undefined)) return undefined;
  if (indexes.includes(undefined)) return "?";

  const literal = shared(indexes);
  return typeof literal === "number" ? `=${literal}` : (sharedOffset(indexes, bases) ?? "~");
}

function mergeValues(values: Json[], bases: Bases): Json {
  if (values.includes(undefined)) return { $any: "optional" };
  if (values.every(isObject)) return mergeObjects(values, bases);
  if (values.every((value) => Array.isArray(value))) return mergeLists(values, bases);

  if (shared(values) !== undefined) return values[0];
  if (values.every((value) => typeof value === "string")) return mergeTexts(values, bases);
  if (values.some((value) => typeof value !== "number")) return { $any: "value" };

  const offset = sharedOffset(values, bases);
  return offset === undefined ? { $any: "number" } : { $i: offset };
}

function mergeObjects(objects: readonly JsonObject[], bases: Bases): JsonObject {
  const all = (key: string) => objects.map((object) => object[key]);

  for (const name of ["$ttl", "$exp"]) {
    if (objects.every((object) => name in object)) return { [name]: Math.round(Math.max(...all(name).map(Number))) };
  }

  const keys = new Set(objects.flatMap((object) => Object.keys(object)));
  return Object.fromEntries([...keys].map((key) => [key, mergeValues(all(key), bases)]));
}

function mergeLists(lists: Json[][], bases: Bases): Json {
  const aligned = lists.map((items) => (isListing(items) ? inOrderOfCreation(items) : items));
  return transpose(aligned)?.map((values) => mergeValues(values, bases)) ?? { $any: "array" };
}

function inOrderOfCreation(nodes: Json[]): Json[] {
  return sortedBy(nodes, (node) => Number(valueAt(node, "createdIndex") ?? valueAt(node, "modifiedIndex") ?? 0));
}

function mergeTexts(texts: string[], bases: Bases): Json {
  const parts = transpose(texts.map((text) => text.split(/(\d+)/)))?.map((tokens) => mergeTokens(tokens, bases));
  return parts === undefined || parts.includes(undefined) ? { $any: "string" } : { $s: parts.join("") };
}

function mergeTokens(tokens: string[], bases: Bases): string | undefined {
  const [first = ""] = tokens;
  if (shared(tokens) !== undefined) return first.replaceAll("<", "<<");

  const offset = /^\d+$/.test(first) ? sharedOffset(tokens, bases) : undefined;
  if (offset === undefined) return undefined;

  const width = /^0\d/.test(first) ? `:${first.length}` : "";
  return `<${offset < 0 ? "" : "+"}${offset}${width}>`;
}

/**
 * Transposes the lists: item i of the result holds item i of every list. Returns `undefined` if the lists differ in
 * length.
 */
function transpose<Item>(lists: Item[][]): Item[][] | undefined {
  const length = shared(lists.map((items) => items.length));
  return length === undefined ? undefined : Array.from({ length }, (_, index) => lists.map((items) => items[index]!));
}
