/** Turns decoded gRPC responses into their recorded form, which is the same for every run on a conforming server. */
import { isUtf8 } from "node:buffer";
import { createHash } from "node:crypto";
import type { StatusObject } from "@grpc/grpc-js";
import protobuf from "protobufjs";
import { type Json, type JsonObject, sortedBy, valueAt } from "../json.ts";
import type { Message, Value } from "./schema.ts";
import type { Header, Variables } from "./variables.ts";

type Rule = (text: string, variables: Variables) => string;

const lease: Rule = (id, variables) => variables.lease(id);
const member: Rule = (id, variables) => variables.member(id);
const url: Rule = (text, variables) => variables.url(text);
const hash: Rule = (text, variables) => variables.name("H", text);
const anyPositive: Rule = (text) => (BigInt(text) > 0n ? "<int>" : text);

/** Map from each `Message.field` whose value the server chooses to the function that returns its recorded form. */
const rules: Readonly<Record<string, Rule>> = {
  "KeyValue.lease": lease,
  "LeaderKey.lease": lease,
  "LeaseGrantResponse.ID": lease,
  "LeaseKeepAliveResponse.ID": lease,
  "LeaseTimeToLiveResponse.ID": lease,
  "LeaseTimeToLiveResponse.TTL": approximateTtl,
  "LeaseStatus.ID": lease,
  "Member.ID": member,
  "Member.name": (name) => name && "<name>",
  "Member.peerURLs": url,
  "Member.clientURLs": url,
  "AlarmMember.memberID": member,
  "StatusResponse.version": (version) => (/^\d+\.\d+\.\d+/.test(version) ? "<version>" : version),
  "StatusResponse.errors": (text, variables) => variables.errorText(text),
  "StatusResponse.leader": member,
  "StatusResponse.dbSize": anyPositive,
  "StatusResponse.dbSizeInUse": anyPositive,
  "StatusResponse.raftIndex": anyPositive,
  "StatusResponse.raftTerm": anyPositive,
  "StatusResponse.raftAppliedIndex": anyPositive,
  "HashResponse.hash": hash,
  "HashKVResponse.hash": hash,
  "AuthenticateResponse.token": (token, variables) => token && variables.name("T", token),
  "AuthStatusResponse.authRevision": anyPositive,
};

/** The names of the fields that hold a revision. */
export const revisionFields: ReadonlySet<string> = new Set([
  "revision",
  "create_revision",
  "mod_revision",
  "compact_revision",
  "rev",
]);

/** Protobuf default values. Recordings omit the fields that have one of them. */
const defaults = new Set<Json>(["", "0", 0, false]);
const literalBytesMax = 2048;

/** Returns the recorded form of a message of the protobuf type `type`. */
export function normalizeMessage(
  message: Message,
  { type, variables }: { type: protobuf.Type; variables: Variables },
): Json {
  if (type.name === "ResponseHeader") return normalizeHeader(message as Header, variables);

  // Assign the lease's variable name first, because the `key` field comes earlier in the message and may contain the
  // lease ID.
  if (typeof message["lease"] === "string") variables.lease(message["lease"]);

  const recorded: JsonObject = {};
  for (const field of type.fieldsArray) {
    const value = message[field.name];
    if (value === undefined || value === null) continue;

    const normalize = (item: Value) => normalizeValue(item, { field, message, variables });
    const result = Array.isArray(value) ? inStableOrder(value.map(normalize), field.name) : normalize(value);
    const isDefault = Array.isArray(result) ? result.length === 0 : defaults.has(result);
    if (!isDefault) recorded[field.name] = result;
  }
  return recorded;
}

/** Returns the recorded form of a gRPC status. */
export function normalizeStatus({ code, details }: StatusObject, variables: Variables): Json {
  return { code, msg: variables.errorText(details) };
}

/** Sorts the lists that etcd returns in random order: members, and the keys of a lease. */
export function inStableOrder(items: Json[], field: string): Json[] {
  if (field === "members") return sortedBy(items, (item) => String(valueAt(item, "ID")));
  return field === "keys" ? sortedBy(items, (item) => JSON.stringify(item)) : items;
}

/**
 * Returns a remaining TTL with the prefix `~`, which marks it as approximate. A TTL that is not positive is returned
 * unchanged.
 */
export function approximateTtl(seconds: string): string {
  return BigInt(seconds) > 0n ? `~${seconds}` : seconds;
}

/** Returns the length and hash that stand for a long value. */
export function digestOf(value: Buffer | string): Json {
  return { $len: value.length, $sha: createHash("sha256").update(value).digest("hex").slice(0, 16) };
}

function normalizeValue(
  value: Value,
  { field, message, variables }: { field: protobuf.Field; message: Message; variables: Variables },
): Json {
  if (field.resolvedType instanceof protobuf.Type)
    return normalizeMessage(value as Message, { type: field.resolvedType, variables });

  const name = `${field.parent?.name}.${field.name}`;
  if (Buffer.isBuffer(value)) {
    if (value.length > literalBytesMax) return digestOf(value);
    if (!isUtf8(value)) return { $b64: value.toString("base64") };

    const isLeasedKey = name === "KeyValue.key" && message["lease"] !== "0";
    return variables.key(value.toString(), isLeasedKey || name === "LockResponse.key" || name === "LeaderKey.key");
  }

  if (revisionFields.has(field.name)) return variables.revision(String(value));
  return rules[name]?.(String(value), variables) ?? (value as Json);
}

/**
 * Returns the recorded form of a response header. A header with a Raft term and the server's own cluster and member IDs
 * is reduced to its revision.
 */
function normalizeHeader(header: Header, variables: Variables): Json {
  const revision = variables.revision(header.revision);
  const isOwnCluster = header.cluster_id === variables.start.cluster_id;
  const isOwnMember = header.member_id === variables.start.member_id;

  if (isOwnCluster && isOwnMember && header.raft_term !== "0") return revision === "0" ? "norev" : revision;
  if (header.cluster_id === "0" && header.member_id === "0" && header.raft_term === "0") return { bare: revision };

  const foreign = (id: string) => (id === "0" ? id : "<other>");
  return {
    cluster_id: isOwnCluster ? "$C" : foreign(header.cluster_id),
    member_id: isOwnMember ? "$M0" : foreign(header.member_id),
    revision,
    raft_term: anyPositive(header.raft_term, variables),
  };
}
