/**
 * Compares an HTTP response with its recording. Values must be equal, except where the recording has a pattern:
 *
 * - `$i`: the base index plus this offset.
 * - `$s`: text in which `<+6>` is the base index plus 6, `<+6:20>` the same padded to 20 digits, and `<<` a literal
 *   `<`.
 * - `$ttl` and `$exp`: a TTL or the time until an expiration, in seconds and with a tolerance.
 * - `$any`: a value that varied between the recorder's runs. If it is `optional`, the field may be absent.
 *
 * The order of v2 nodes in a list, and the patch level of a version, are not compared.
 */
import { isObject, type Json, type JsonObject, mismatch, sortedBy, valueAt } from "../json.ts";
import type { Observed } from "./observe.ts";
import type { Expected } from "./recording.ts";

interface Comparison {
  /** The index of the v2 store at the start of the scenario. */
  readonly base: number;
  /** Whether to also compare the order of fields and the trailing newline. */
  readonly isStrict: boolean;
  /** How long the replay has taken so far, without the scenario's sleeps. TTLs have run down meanwhile. Default: 0. */
  readonly lagSeconds?: number;
}

type Place = Comparison & { readonly path: string };

const toleranceSeconds = { $ttl: 2, $exp: 3 };
const roundingSeconds = 1;

/** Returns every difference between a recording and a response. */
export function compareResponse(want: Expected, got: Observed, comparison: Comparison): string[] {
  const { base, isStrict } = comparison;

  // Where etcd dropped the connection, any response is acceptable.
  if (want.status === "error") return [];
  if (got.status === "error") return ["status: the connection was dropped"];
  // Accept any status for a watch that is still pending, because the server may send its headers earlier than the
  // recorded etcd did.
  if (want.status === 0 && want.isComplete === false && got.isComplete === false) return [];

  const differences: string[] = [];
  const check = (path: "status" | "headers" | "isComplete" | "body" | "endsInNewline"): void => {
    if (want[path] === undefined) return;
    const place = { ...comparison, path, isStrict: isStrict && path === "body" };
    differences.push(...compareValue(want[path], got[path], place));
  };

  if (want.status !== 0) check("status");
  check("headers");
  differences.push(...compareValue(indexPattern(want.index), got.index, { base, isStrict, path: "X-Etcd-Index" }));
  check("isComplete");

  check("body");
  if (got.isMissorted) differences.push("body: the keys are not in ascending order despite sorted=true");
  if (isStrict && want.body !== undefined) check("endsInNewline");
  return differences;
}

/**
 * Returns whether a list consists of v2 nodes. The order of such a list is not recorded, because in-order keys without
 * zero padding sort differently depending on the index at which the scenario starts.
 */
export function isListing(items: readonly Json[]): boolean {
  return items.every((item) => valueAt(item, "key") !== undefined);
}

function indexPattern(index: Expected["index"]): Json {
  if (index === undefined) return undefined;
  if (typeof index === "number") return { $i: index };
  if (index.startsWith("=")) return Number(index.slice(1));
  return { $any: index === "?" ? "optional" : "value" };
}

function compareValue(pattern: Json, got: Json, place: Place): string[] {
  const want = resolveIndexes(pattern, place.base);
  const verdict = (matches: boolean) => (matches ? [] : [mismatch(place.path, { want, got })]);

  if (Array.isArray(want)) {
    return Array.isArray(got) && got.length === want.length ? compareItems(want, got, place) : verdict(false);
  }

  if (isObject(want)) {
    if ("$any" in want) return verdict(got !== undefined || want["$any"] === "optional");
    if (!isObject(got)) return verdict(false);

    for (const [name, tolerance] of Object.entries(toleranceSeconds)) {
      if (!(name in want)) continue;

      const shortfall = Number(want[name]) - Number(got[name]);
      const shortfallMax = Math.max(tolerance, (place.lagSeconds ?? 0) + roundingSeconds);
      return verdict(shortfall >= -tolerance && shortfall <= shortfallMax);
    }
    return compareFields(want, got, place);
  }

  const isVersion = /\.etcd(server|cluster)$/.test(place.path);
  return verdict(isVersion ? withoutPatchLevel(want) === withoutPatchLevel(got) : want === got);
}

function compareItems(want: Json[], got: Json[], place: Place): string[] {
  const keyOf = (node: Json) => String(resolveIndexes(valueAt(node, "key"), place.base));
  const align = (items: Json[]) => (isListing(want) ? sortedBy(items, keyOf) : items);

  const actual = align(got);
  return align(want).flatMap((item, index) =>
    compareValue(item, actual[index], { ...place, path: `${place.path}[${index}]` }),
  );
}

function compareFields(want: JsonObject, got: JsonObject, place: Place): string[] {
  const differences = Object.keys({ ...want, ...got }).flatMap((key) =>
    compareValue(want[key], got[key], { ...place, path: `${place.path}.${key}` }),
  );
  if (!place.isStrict) return differences;

  const isShared = (key: string) => key in want && key in got;
  const order = { want: Object.keys(want).filter(isShared).join(), got: Object.keys(got).filter(isShared).join() };
  return order.want === order.got ? differences : [...differences, mismatch(`${place.path} (field order)`, order)];
}

function resolveIndexes(pattern: Json, base: number): Json {
  if (!isObject(pattern)) return pattern;
  if (typeof pattern["$i"] === "number") return base + pattern["$i"];
  if (typeof pattern["$s"] !== "string") return pattern;

  return pattern["$s"].replace(/<<|<([+-]\d+)(?::(\d+))?>/g, (...[match, offset, width = 0]) =>
    match === "<<" ? "<" : String(BigInt(base) + BigInt(offset)).padStart(Number(width), "0"),
  );
}

function withoutPatchLevel(version: Json): Json {
  return typeof version === "string" ? version.split(".", 2).join(".") : version;
}
