/**
 * The witness setting of a cluster, which is replicated state, and the log entries that change it (ADR 0030). Both are
 * JSON. An entry is an update of member 0, which Go etcd and earlier releases reject without effect.
 *
 * The setting is stored in bucket `members_removed`, for two reasons. First, every restore discards that bucket, so a
 * restored cluster has no witness. Second, the setting's key is not a valid member ID, so an earlier release refuses to
 * open the store instead of ignoring the witness.
 */
import { type ConfChange, ConfChangeType } from "@etcd-ts/raft";
import { formatId, parseId } from "./ids.ts";
import { decodeJson, encodeJson } from "./json-fields.ts";

/**
 * The ID and URL of a witness. Each ID has its own witness record, and is never used again after the witness is
 * removed.
 */
export interface WitnessSetting {
  readonly id: bigint;
  readonly url: string;
}

/**
 * A witness setting as it is stored. `epoch` is the log index from which the witness counts toward the quorum, or 0
 * while it does not count.
 */
export interface StoredWitness extends WitnessSetting {
  readonly epoch: number;
}

/** A change of the witness. `resume` starts a new epoch after the voters have changed. */
export type WitnessChange =
  | ({ readonly type: "set"; readonly onlyFirst: boolean } & WitnessSetting)
  | { readonly type: "resume" | "remove" };

/**
 * The backend key of the witness setting. It is worded as a message, because earlier releases print it when they refuse
 * the store.
 */
export const witnessKey = "witness: needs release 1.1.0 or later";

/** Returns the ConfChange that proposes a witness change, without its request ID. */
export function witnessConfChange(change: WitnessChange): Omit<ConfChange, "id"> {
  const witness = change.type === "set" ? { ...change, id: formatId(change.id) } : change;
  return { type: ConfChangeType.updateNode, nodeId: 0n, context: encodeJson({ witness }) };
}

/**
 * Decodes the context of an update of member 0. Returns undefined if it holds no witness change, as in a client's
 * request.
 */
export function decodeWitnessChange(context: Uint8Array): WitnessChange | undefined {
  const fields = decodeJson(context)["witness"] as Record<string, unknown> | undefined;
  if (fields === undefined) return undefined;
  const { type } = fields;
  if (type === "resume" || type === "remove") return { type };
  const setting = settingOf(fields);
  if (type !== "set" || setting === undefined) throw new Error(`unknown change of the witness: ${String(type)}`);
  return { type, ...setting, onlyFirst: fields["onlyFirst"] === true };
}

/** Returns the value to store under `witnessKey`. */
export function encodeStoredWitness({ id, url, epoch }: StoredWitness): Uint8Array {
  return encodeJson({ id: formatId(id), url, epoch });
}

/** Decodes the value of `witnessKey`, or returns undefined if it is corrupt. */
export function decodeStoredWitness(value: Uint8Array): StoredWitness | undefined {
  const fields = decodeJson(value);
  const setting = settingOf(fields);
  const { epoch } = fields;
  return setting !== undefined && typeof epoch === "number" ? { ...setting, epoch } : undefined;
}

/** Returns the ID and URL among the fields of a JSON object, or undefined if either is invalid. */
export function settingOf({ id, url }: Record<string, unknown>): WitnessSetting | undefined {
  const parsed = parseId(String(id));
  return parsed === undefined || typeof url !== "string" ? undefined : { id: parsed, url };
}
