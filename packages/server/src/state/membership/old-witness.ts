/**
 * The witnesses that quorum recoveries have fenced, or may fence (ADR 0033). Such a witness records which history was
 * chosen. It is replicated state on both sides, so that every member can defend its cluster's history there, and stops
 * if another was chosen.
 *
 * A change is JSON in an update of member 0, which Go etcd and earlier releases reject without effect. Each old witness
 * is stored in bucket `members_removed`, so those releases treat it as a removed member, and every restore discards it.
 */
import { type ConfChange, ConfChangeType } from "@etcd-ts/raft";
import { formatId, parseId } from "./ids.ts";
import { decodeJson, encodeJson, fieldsOf } from "./json-fields.ts";
import { settingOf, type WitnessSetting } from "./witness-setting.ts";

/**
 * How many witnesses that were changed with all voters present are kept. Only a recovery on an older disk image can
 * fence one.
 */
const orderlyMax = 4;

/** The values that identify the fences of one recovered cluster, whichever of its members writes them. */
export interface FenceOwner {
  readonly survivorId: bigint;
  /** A random 32-bit number, which differs between recoveries on two copies of the survivor's data. */
  readonly nonce: number;
}

/** The terms of a claim that the cluster has yet to write to the witness. */
export interface PendingClaim {
  /**
   * Whether the recovery was `--force-new-cluster` at a new address, which is a drill if the original member turns out
   * to run.
   */
  readonly mayBeDrill: boolean;
  /** Whether the claim replaces the first fence that the cluster finds, whichever recovery wrote it. */
  readonly acceptsLoss: boolean;
  /** The fences that do not stop the cluster, because one of its members had written or overruled them before. */
  readonly voidFences: readonly string[];
}

/** The circumstances in which an operator has replaced or removed a witness. */
export interface Retirement {
  /** The applied index at that time, or that of the snapshot in which a member has found the change. */
  readonly index: number;
  /** The voters that may have missed the change: those that did not respond, or all if that is unknown. */
  readonly absentIds: readonly bigint[];
  /** Whether the witness could not be read. The operator's command has reported that. */
  readonly wasUnreadable: boolean;
}

/** An operator's decision to take a witness from a cluster that may still run. */
export interface Takeover {
  /** Identifies the decision by the record that it overrules. */
  readonly fence: string;
  /** Whether the other cluster has had the time to stop. Until then, this one pauses its writes. */
  readonly isDone: boolean;
}

/**
 * A witness that a quorum recovery has fenced, or may have. A cluster claims it with its own fence, or by overruling
 * the one that it has.
 */
export interface OldWitness extends WitnessSetting {
  /**
   * The owner of this cluster's fences. Undefined in the cluster of the old members, which overrules fences instead.
   */
  readonly owner: FenceOwner | undefined;
  /** Undefined once the claim is known to be written. */
  readonly pending: PendingClaim | undefined;
  /** Set only until the witness is known to have a fence. */
  readonly retirement?: Retirement | undefined;
  /** The last takeover by this cluster, if any. */
  readonly takeover?: Takeover | undefined;
}

/**
 * A change of the old witnesses. `add` also replaces, `claimed` records that the cluster has the claim to a fenced
 * witness, `takeover` begins or ends one, and `clear` forgets all of them in a drill.
 */
export type OldWitnessChange =
  | { readonly type: "add"; readonly witnesses: readonly OldWitness[] }
  | { readonly type: "claimed" | "forget"; readonly id: bigint }
  | { readonly type: "takeover"; readonly id: bigint; readonly takeover: Takeover }
  | { readonly type: "clear" };

/**
 * Returns the ID under which an old witness is stored. It is the complement of the witness ID, which has the mark of
 * its removal.
 */
export function storageIdOf({ id }: WitnessSetting): bigint {
  return BigInt.asUintN(64, ~id);
}

/** Returns the old witnesses after a change. A change of a witness that is not among them does nothing. */
export function changeOldWitnesses(witnesses: readonly OldWitness[], change: OldWitnessChange): readonly OldWitness[] {
  switch (change.type) {
    case "add":
      return withinLimit(change.witnesses.reduce(withWitness, witnesses));
    case "claimed":
      return witnesses.map((one) =>
        one.id === change.id ? { ...one, pending: undefined, retirement: undefined } : one,
      );
    case "takeover":
      return witnesses.map((one) => (one.id === change.id ? withTakeover(one, change.takeover) : one));
    case "forget":
      return witnesses.filter(({ id }) => id !== change.id);
    case "clear":
      return [];
    default:
      return change satisfies never;
  }
}

/** Adds or replaces a witness. A takeover that is not done carries over, because the other cluster may still run. */
function withWitness(witnesses: readonly OldWitness[], added: OldWitness): readonly OldWitness[] {
  const former = witnesses.find(({ id }) => id === added.id);
  if (former === undefined) return [...witnesses, added];

  const inherits = added.takeover === undefined && former.takeover?.isDone === false;
  const next = inherits ? { ...added, takeover: former.takeover, retirement: undefined } : added;
  return witnesses.map((one) => (one === former ? next : one));
}

/**
 * Begins a takeover unless it has begun before, or ends it if it is the current one. Several members may propose
 * either.
 */
function withTakeover(witness: OldWitness, takeover: Takeover): OldWitness {
  const isCurrent = witness.takeover?.fence === takeover.fence;
  const hasEffect = takeover.isDone ? isCurrent && !witness.takeover.isDone : !isCurrent;
  return hasEffect ? { ...witness, takeover, retirement: undefined } : witness;
}

/** Drops the earliest witnesses that were changed with all voters present, beyond `orderlyMax`. */
function withinLimit(witnesses: readonly OldWitness[]): readonly OldWitness[] {
  const excess = witnesses
    .filter(({ retirement }) => retirement?.absentIds.length === 0)
    .sort((a, b) => b.retirement!.index - a.retirement!.index || Number(b.id - a.id))
    .slice(orderlyMax);
  return witnesses.filter((one) => !excess.includes(one));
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
  if (type === "add") return { oldWitness: { type, witnesses: change.witnesses.map(witnessFields) } };
  return { oldWitness: type === "clear" ? { type } : { ...change, id: formatId(change.id) } };
}

/** Returns the ConfChange that proposes a change, without its request ID. */
export function oldWitnessConfChange(change: OldWitnessChange): Omit<ConfChange, "id"> {
  return { type: ConfChangeType.updateNode, nodeId: 0n, context: encodeJson(oldWitnessContext(change)) };
}

/** Decodes the context of an update of member 0. Returns undefined if it holds no change of the old witnesses. */
export function decodeOldWitnessChange(context: Uint8Array): OldWitnessChange | undefined {
  const fields = fieldsOf(decodeJson(context)["oldWitness"]);
  const { type, witnesses, takeover } = fields;
  if (type === "clear") return { type };
  if (type === "add" && Array.isArray(witnesses))
    return { type, witnesses: witnesses.flatMap((one) => witnessOf(fieldsOf(one)) ?? []) };

  const id = parseId(String(fields["id"]));
  if (id === undefined) return undefined;
  if (type === "takeover") return { type, id, takeover: takeoverOf(fieldsOf(takeover)) };
  return type === "claimed" || type === "forget" ? { type, id } : undefined;
}

function witnessFields({ id, url, owner, pending, retirement, takeover }: OldWitness): object {
  return {
    id: formatId(id),
    url,
    survivor: owner && formatId(owner.survivorId),
    nonce: owner?.nonce,
    pending,
    retirement: retirement && retirementFields(retirement),
    takeover,
  };
}

function retirementFields({ index, absentIds, wasUnreadable }: Retirement): object {
  return { index, absent: absentIds.map(formatId), wasUnreadable };
}

function witnessOf(fields: Record<string, unknown>): OldWitness | undefined {
  const { survivor, nonce, pending, retirement, takeover } = fields;
  const setting = settingOf(fields);
  if (setting === undefined) return undefined;

  const survivorId = parseId(String(survivor));
  return {
    ...setting,
    owner: survivorId === undefined ? undefined : { survivorId, nonce: Number(nonce) },
    pending: pending === undefined ? undefined : pendingOf(fieldsOf(pending)),
    retirement: retirement === undefined ? undefined : retirementOf(fieldsOf(retirement)),
    takeover: takeover === undefined ? undefined : takeoverOf(fieldsOf(takeover)),
  };
}

function takeoverOf({ fence, isDone }: Record<string, unknown>): Takeover {
  return { fence: String(fence), isDone: isDone === true };
}

function retirementOf({ index, absent, wasUnreadable }: Record<string, unknown>): Retirement {
  const absentIds = Array.isArray(absent) ? absent.flatMap((id) => parseId(String(id)) ?? []) : [];
  return { index: Number(index) || 0, absentIds, wasUnreadable: wasUnreadable === true };
}

function pendingOf({ mayBeDrill, acceptsLoss, voidFences }: Record<string, unknown>): PendingClaim {
  return {
    mayBeDrill: mayBeDrill === true,
    acceptsLoss: acceptsLoss === true,
    voidFences: Array.isArray(voidFences) ? voidFences.map(String) : [],
  };
}
