/**
 * Turns responses of the JSON gateway into their recorded form. No schema is applied, so spelling and JSON types are
 * compared too.
 */
import { isObject, type Json, mapFields } from "../json.ts";
import { approximateTtl, digestOf, inStableOrder, revisionFields } from "./normalize.ts";
import type { Variables } from "./variables.ts";

interface Place {
  /** The path of the request. */
  readonly path: string;
  /** The name of the JSON field that holds the value. */
  readonly key: string;
  readonly variables: Variables;
}

const counterFields = new Set(["raft_term", "raftTerm", "raftIndex", "raftAppliedIndex", "dbSize", "dbSizeInUse"]);
const literalLengthMax = 3000;

/**
 * Returns the recorded form of a JSON value. A placeholder for a JSON number, as opposed to a string, starts with `#`.
 */
export function normalizeJson(value: Json, place: Place): Json {
  if (Array.isArray(value)) {
    const items = value.map((item) => normalizeJson(item, place));
    return inStableOrder(items, place.key);
  }

  if (isObject(value)) {
    // Assign the lease's variable name first, because the `key` field comes earlier in the message and may contain the
    // lease ID.
    if (value["lease"] !== undefined) place.variables.lease(String(value["lease"]));
    return mapFields(value, (field, key) => normalizeJson(field, { ...place, key }));
  }

  if (typeof value === "string") return integerPlaceholder(value, place) ?? normalizeText(value, place);
  if (typeof value !== "number") return value;

  const placeholder = integerPlaceholder(String(value), place);
  return placeholder === undefined ? value : `#${placeholder}`;
}

function integerPlaceholder(text: string, { path, key, variables }: Place): string | undefined {
  if (!/^-?\d+$/.test(text)) return undefined;
  if (counterFields.has(key)) return "<int>";
  if (revisionFields.has(key)) return variables.revision(text);

  switch (key) {
    case "cluster_id":
      return text === variables.start.cluster_id ? "$C" : "<other>";
    case "member_id":
      return text === variables.start.member_id ? "$M0" : "<other>";
    case "lease":
      return variables.lease(text);
    case "ID":
      return path.includes("/cluster/") ? variables.member(text) : variables.lease(text);
    case "memberID":
    case "leader":
      return variables.member(text);
    case "hash":
      return variables.name("H", text);
    case "TTL":
      return path.includes("timetolive") ? approximateTtl(text) : undefined;
    default:
      return undefined;
  }
}

function normalizeText(text: string, { path, key, variables }: Place): Json {
  if (key === "token") return variables.name("T", text);
  if (key === "name" && path.includes("/cluster/")) return text && "<name>";
  if (key === "peerURLs" || key === "clientURLs") return variables.url(text);
  if (key === "version" && path.includes("maintenance/status")) return "<version>";
  if (key === "etcdserver" || key === "etcdcluster") return "<version>";
  if (key === "error" || key === "message" || key === "errors") return variables.errorText(text);

  if (key === "key" && /^[A-Za-z0-9+/]+=*$/.test(text)) {
    const decoded = Buffer.from(text, "base64").toString();
    const named = variables.key(decoded, true);
    if (named !== decoded) return { $b64of: named };
  }
  return text.length > literalLengthMax ? digestOf(text) : text;
}
