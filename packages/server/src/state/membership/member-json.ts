/**
 * Members as JSON: the values of the bucket `members` and the context of a membership change in the log. The text is
 * byte for byte what Go writes (order of fields, fields left out when empty, `<`, `>` and `&` escaped), because Go
 * members read it and hashes cover it. IDs are numbers up to 2^64-1, which `JSON.parse` would round, so they are
 * taken from the text itself.
 */

import { decodeText, encodeText, type Member } from "@etcd-ts/proto";
import { quote } from "../../lib/go-json.ts";
import { parseObject } from "../../lib/parse-json.ts";
import type { Parsed } from "./urls.ts";

/** An immutable member record. An update replaces it with a new object. */
export type ReadonlyMember = Readonly<Omit<Member, "peerUrls" | "clientUrls">> & {
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
};

/** The content of a membership change, other than its type and the member's ID. */
export interface ConfigChangeContext {
  readonly member: ReadonlyMember;
  /** Whether the change promotes an existing learner to a voter. */
  readonly isPromote: boolean;
  /** Whether this member bootstrapped the cluster as etcd releases before 2.0 do. Go etcd members ignore the field. */
  readonly legacy: boolean;
  /** The limit by which the addition of a learner is judged. Go etcd and releases before 1.4 omit and ignore it. */
  readonly maxLearners?: number;
}

/** Encodes a member as the JSON that is stored in bucket `members`. */
export function encodeMember(member: ReadonlyMember): Uint8Array {
  return encodeText(`{${memberFields(member)}}`);
}

/** Encodes the context of a membership change as it is stored in the log. */
export function encodeConfigChangeContext({ member, isPromote }: Omit<ConfigChangeContext, "legacy">): Uint8Array {
  return encodeText(`{${memberFields(member)},"isPromote":${isPromote}}`);
}

/** Encodes the context of the log entry that adds a learner, unless the cluster then has `maxLearners` of them. */
export function encodeLearnerAddition(member: ReadonlyMember, maxLearners: number): Uint8Array {
  return encodeText(`{${memberFields(member)},"maxLearners":${maxLearners}}`);
}

/**
 * Encodes the context of the log entry that adds an initial member at bootstrap. See `ConfigChangeContext` for
 * `legacy`.
 */
export function encodeBootstrapMember(
  member: ReadonlyMember,
  { legacy }: Pick<ConfigChangeContext, "legacy">,
): Uint8Array {
  return legacy ? encodeText(`{${memberFields(member)},"legacy":true}`) : encodeMember(member);
}

/** Decodes a stored member. `id` is the ID from the record's key. */
export function decodeMember(bytes: Uint8Array, id: bigint): Parsed<ReadonlyMember> {
  const context = decodeConfigChangeContext(bytes, id);
  return context.ok ? { ok: true, value: context.value.member } : context;
}

/**
 * Decodes the context of a change. `id` is the change's node ID. A different, nonzero ID in the context is an error.
 */
export function decodeConfigChangeContext(bytes: Uint8Array, id: bigint): Parsed<ConfigChangeContext> {
  const text = decodeText(bytes);
  const fields = parseObject(text);
  if (fields === undefined) return { ok: false, error: "not a JSON object" };

  const written = /^\s*\{\s*"id"\s*:\s*(\d+)/.exec(text)?.[1];
  if (written !== undefined && BigInt(written) !== id && BigInt(written) !== 0n)
    return { ok: false, error: `id ${written} in the value, ${id} expected` };

  const peerUrls = texts(fields["peerURLs"]);
  const clientUrls = texts(fields["clientURLs"]);
  const name = fields["name"] ?? "";
  if (peerUrls === undefined || clientUrls === undefined || typeof name !== "string")
    return { ok: false, error: "a field has the wrong type" };

  const member = { id, name, peerUrls, clientUrls, isLearner: fields["isLearner"] === true };
  const isPromote = fields["isPromote"] === true;
  const legacy = fields["legacy"] === true;
  const { maxLearners } = fields;
  return { ok: true, value: { member, isPromote, legacy, ...(typeof maxLearners === "number" && { maxLearners }) } };
}

function memberFields({ id, peerUrls, isLearner, name, clientUrls }: ReadonlyMember): string {
  const learner = isLearner ? ',"isLearner":true' : "";
  const named = name === "" ? "" : `,"name":${quote(name)}`;
  const clients = clientUrls.length === 0 ? "" : `,"clientURLs":[${clientUrls.map(quote).join(",")}]`;
  return `"id":${id},"peerURLs":[${peerUrls.map(quote).join(",")}]${learner}${named}${clients}`;
}

/** Parses a string array; Go encodes an empty one as `null`. */
function texts(value: unknown): string[] | undefined {
  if (value === undefined || value === null) return [];
  return Array.isArray(value) && value.every((one) => typeof one === "string") ? value : undefined;
}
