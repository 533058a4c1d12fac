/**
 * The witnesses that quorum recoveries have dropped (ADR 0033). They are replicated state, so that every member of the recovered
 * cluster can keep them fenced, and stops if they show that another history was chosen.
 *
 * A change is JSON in an update of member 0, which Go etcd and earlier releases reject without effect. Each old witness is stored in
 * bucket `members_removed`, so those releases treat it as a removed member, and every restore discards it.
 */
import { type ConfChange, ConfChangeType } from "@etcd-ts/raft";
import { formatId, parseId } from "./ids.ts";
import { decodeJson, encodeJson, fieldsOf } from "./json-fields.ts";
import { settingOf, type WitnessSetting } from "./witness-setting.ts";

/** The values that identify the fences of one recovered cluster, whichever of its members writes them. */
export interface FenceOwner {
  readonly survivorId: bigint;
  /** A random 32-bit number, which differs between recoveries on two copies of the survivor's data. */
  readonly nonce: number;
}

/** The terms of a fence that the recovery could not write, because the witness was unreachable. */
export interface PendingFence {
  /** Whether the recovery was `--force-new-cluster` at a new address, which is a drill if the original member turns out to run. */
  readonly mayBeDrill: boolean;
  /** Whether the fence replaces that of any other recovery. */
  readonly acceptsLoss: boolean;
  /** The fences that it replaces in any case, because the survivor had written or overruled them before. */
  readonly voidFences: readonly string[];
}

/** A witness that a quorum recovery has dropped. */
export interface OldWitness extends WitnessSetting, FenceOwner {
  /** Undefined once the fence is known to be written. */
  readonly pending?: PendingFence | undefined;
}

/** A change of the old witnesses. `fenced` ends a pending fence. `clear` forgets all of them, in a drill. */
export type OldWitnessChange =
  | { readonly type: "add"; readonly witness: OldWitness }
  | { readonly type: "fenced" | "forget"; readonly id: bigint }
  | { readonly type: "clear" };

/** Returns the ID under which an old witness is stored. It is the complement of the witness ID, which has the mark of its removal. */
export function storageIdOf({ id }: OldWitness): bigint {
  return BigInt.asUintN(64, ~id);
}

/** Returns the old witnesses after a change. A change of a witness that is not among them does nothing. */
export function changeOldWitnesses(witnesses: readonly OldWitness[], change: OldWitnessChange): readonly OldWitness[] {
  switch (change.type) {
    case "add":
      return [...witnesses.filter(({ id }) => id !== change.witness.id), change.witness];
    case "fenced":
      return witnesses.map((one) => (one.id === change.id ? { ...one, pending: undefined } : one));
    case "forget":
      return witnesses.filter(({ id }) => id !== change.id);
    case "clear":
      return [];
    default:
      return change satisfies never;
  }
}

/** Returns the value to store for an old witness. */
export function encodeOldWitness(witness: OldWitness): Uint8Array {
  return encodeJson({ oldWitness: witnessFields(witness) });
}

/** Decodes the output of `encodeOldWitness`. Returns undefined for any other value of the bucket. */
export function decodeOldWitness(value: Uint8Array): OldWitness | undefined {
  const isJson = value[0] === "{".charCodeAt(0);
  return isJson ? witnessOf(fieldsOf(decodeJson(value)["oldWitness"])) : undefined;
}

/** Returns the fields that carry a change in the context of a log entry. */
export function oldWitnessContext(change: OldWitnessChange): object {
  const { type } = change;
  if (type === "add") return { oldWitness: { type, ...witnessFields(change.witness) } };
  return { oldWitness: type === "clear" ? { type } : { type, id: formatId(change.id) } };
}

/** Returns the ConfChange that proposes a change, without its request ID. */
export function oldWitnessConfChange(change: OldWitnessChange): Omit<ConfChange, "id"> {
  return { type: ConfChangeType.updateNode, nodeId: 0n, context: encodeJson(oldWitnessContext(change)) };
}

/** Decodes the context of an update of member 0. Returns undefined if it holds no change of the old witnesses. */
export function decodeOldWitnessChange(context: Uint8Array): OldWitnessChange | undefined {
  const fields = fieldsOf(decodeJson(context)["oldWitness"]);
  const { type } = fields;
  if (type === "clear") return { type };

  const witness = witnessOf(fields);
  if (type === "add" && witness !== undefined) return { type, witness };

  const id = parseId(String(fields["id"]));
  return (type === "fenced" || type === "forget") && id !== undefined ? { type, id } : undefined;
}

function witnessFields({ id, url, survivorId, nonce, pending }: OldWitness): object {
  return { id: formatId(id), url, survivor: formatId(survivorId), nonce, pending };
}

function witnessOf(fields: Record<string, unknown>): OldWitness | undefined {
  const { survivor, nonce, pending } = fields;
  const setting = settingOf(fields);
  const survivorId = parseId(String(survivor));
  if (setting === undefined || survivorId === undefined || typeof nonce !== "number") return undefined;

  return { ...setting, survivorId, nonce, pending: pending === undefined ? undefined : pendingOf(fieldsOf(pending)) };
}

function pendingOf({ mayBeDrill, acceptsLoss, voidFences }: Record<string, unknown>): PendingFence {
  return {
    mayBeDrill: mayBeDrill === true,
    acceptsLoss: acceptsLoss === true,
    voidFences: Array.isArray(voidFences) ? voidFences.map(String) : [],
  };
}
