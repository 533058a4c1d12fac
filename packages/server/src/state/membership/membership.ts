/**
 * The members of the cluster: a replicated, deterministic state machine that only committed entries change. As in etcd,
 * it is stored in the buckets `members` (ID in hexadecimal → JSON), `members_removed` (ID → who removed it) and
 * `cluster` (version, downgrade). A removed ID is never reused. The witness is part of the membership
 * (`witness-setting.ts`). Before a change is applied, `validate` checks that it is still valid; if not, every member
 * skips it.
 */

import { decodeText, type EtcdErrorCode, encodeText } from "@etcd-ts/proto";
import { assert, required } from "../../lib/assert.ts";
import { type Backend, type Bucket, buckets } from "../../ports/index.ts";
import { formatGeneration, type Generation, parseGeneration } from "./generation.ts";
import { compareIds, formatId, parseId } from "./ids.ts";
import { decodeMember, encodeMember, type ReadonlyMember } from "./member-json.ts";
import {
  changeOldWitnesses,
  decodeOldWitness,
  encodeOldWitness,
  type OldWitness,
  type OldWitnessChange,
  storageIdOf,
} from "./old-witness.ts";
import { decodeRemovalCause, encodeRemovalCause, type RemovalCause } from "./removal-cause.ts";
import {
  decodeStoredWitness,
  encodeStoredWitness,
  type StoredWitness,
  type WitnessChange,
  type WitnessSetting,
  witnessKey,
} from "./witness-setting.ts";

/** A membership change, as decoded from a log entry. */
export type MembershipChange =
  | { readonly type: "add"; readonly member: ReadonlyMember; readonly maxLearners?: number | undefined }
  | { readonly type: "promote"; readonly id: bigint }
  | { readonly type: "remove"; readonly id: bigint; readonly cause?: RemovalCause }
  | { readonly type: "update"; readonly id: bigint; readonly peerUrls: readonly string[] };

/** The error codes for a membership change that is no longer valid when it is applied. */
export type MembershipRefusal =
  | "membershipIdRemoved"
  | "membershipIdExists"
  | "membershipIdNotFound"
  | "membershipPeerUrlExists"
  | "membershipNotLearner"
  | "membershipTooManyLearners";

/**
 * A map from each reason for rejecting a membership change to the error that clients get. Between members, the original
 * error is used.
 */
export const refusalForClients = {
  membershipIdRemoved: "memberNotFound",
  membershipIdExists: "memberExist",
  membershipIdNotFound: "memberNotFound",
  membershipPeerUrlExists: "peerUrlExist",
  membershipNotLearner: "memberNotLearner",
  membershipTooManyLearners: "tooManyLearners",
} as const satisfies Record<MembershipRefusal, EtcdErrorCode>;

/** A downgrade in progress; `enabled: false` when there is none. */
export interface DowngradeInfo {
  readonly targetVersion: string;
  readonly enabled: boolean;
}

/** The name and client URLs that a member publishes after it has started. */
export interface MemberAttributes {
  readonly name: string;
  readonly clientUrls: readonly string[];
}

/** Thrown when a stored member record or cluster version is corrupt and cannot be decoded. */
export class MembershipCorruptionError extends Error {
  override readonly name = "MembershipCorruptionError";
  readonly bucket: Bucket;
  readonly key: string;

  constructor(options: { bucket: Bucket; key: string; reason: string }) {
    super(`bucket ${options.bucket}, key ${JSON.stringify(options.key)}: ${options.reason}`);
    this.bucket = options.bucket;
    this.key = options.key;
  }
}

/** Thrown when an entry comes from a member that was never added. The state has then diverged from the cluster's. */
export class UnknownMemberError extends Error {
  override readonly name = "UnknownMemberError";
}

/** The number of members read per page when loading. */
const pageEntries = 1000;
/** The value that is stored in bucket `members_removed` under the ID of a removed witness. */
const removedWitnessMark = "removed witness";
/** The value that replaces the record of an old witness which is no longer watched. */
const droppedWitnessMark = "dropped old witness";
const clusterVersionKey = encodeText("clusterVersion");
const downgradeKey = encodeText("downgrade");

type MembershipBackend = Pick<Backend, "get" | "put" | "delete" | "slice">;

export class Membership {
  readonly #backend: MembershipBackend;
  /** All members, sorted by ID. The array is never modified in place, so it can be returned without a copy. */
  #members: readonly ReadonlyMember[] = [];
  #removed = new Map<bigint, RemovalCause | undefined>();
  #clusterVersion: string | undefined;
  #downgrade: DowngradeInfo = { targetVersion: "", enabled: false };
  #witness: StoredWitness | undefined;
  #hadWitness = false;
  #generations: readonly Generation[] = [];
  #oldWitnesses: readonly OldWitness[] = [];

  /** Loads the membership from the backend. Throws `MembershipCorruptionError` if a record cannot be decoded. */
  constructor({ backend }: { backend: MembershipBackend }) {
    this.#backend = backend;
    this.reload();
  }

  /** Returns a copy that exists only in memory. Changing it affects neither this membership nor the backend. */
  copy(): Membership {
    const copy = new Membership({ backend: { get: () => undefined, slice: () => [], put() {}, delete() {} } });
    copy.#members = this.#members;
    copy.#removed = new Map(this.#removed);
    copy.#clusterVersion = this.#clusterVersion;
    copy.#downgrade = this.#downgrade;
    copy.#witness = this.#witness;
    copy.#hadWitness = this.#hadWitness;
    copy.#generations = this.#generations;
    copy.#oldWitnesses = this.#oldWitnesses;
    return copy;
  }

  /** Reloads everything after a snapshot has replaced the backend's content. */
  reload(): void {
    this.#removed.clear();
    const removed = this.#entries(buckets.membersRemoved);
    for (const { id, value } of removed) this.#removed.set(id, decodeRemovalCause(value));
    this.#witness = this.#readWitness();
    this.#generations = removed
      .flatMap(({ value }) => parseGeneration(decodeText(value)) ?? [])
      .sort((left, right) => left.index - right.index);
    for (const { id } of this.#generations) this.#removed.delete(id);
    this.#oldWitnesses = removed.flatMap(({ value }) => decodeOldWitness(value) ?? []);
    for (const witness of this.#oldWitnesses) this.#removed.delete(storageIdOf(witness));
    this.#hadWitness =
      this.#witness !== undefined || removed.some(({ value }) => decodeText(value) === removedWitnessMark);

    const members = this.#entries(buckets.members).map(({ id, key, value }) => {
      const member = decodeMember(value, id);
      if (!member.ok) throw new MembershipCorruptionError({ bucket: buckets.members, key, reason: member.error });
      return member.value;
    });
    this.#members = members.sort((left, right) => compareIds(left.id, right.id));

    const version = this.#backend.get(buckets.cluster, clusterVersionKey);
    this.#clusterVersion = version && decodeText(version);
    this.#downgrade = this.#readDowngrade();
  }

  /**
   * All members, sorted by id. The returned array and its members are immutable: a membership change creates a new
   * array.
   */
  get members(): readonly ReadonlyMember[] {
    return this.#members;
  }

  /** Returns all members but one, sorted by id. */
  others(ownId: bigint): readonly ReadonlyMember[] {
    return this.members.filter(({ id }) => id !== ownId);
  }

  /** Members that vote, sorted by id. */
  get voters(): readonly ReadonlyMember[] {
    return this.#members.filter((member) => !member.isLearner);
  }

  /** Members that do not vote, sorted by id. */
  get learners(): readonly ReadonlyMember[] {
    return this.#members.filter((member) => member.isLearner);
  }

  /** The member with this id, if there is one. */
  member(id: bigint): ReadonlyMember | undefined {
    return this.#members.find((member) => member.id === id);
  }

  /** Returns whether the ID belongs to a removed member. Such an ID is never reused. */
  isRemoved(id: bigint): boolean {
    return this.#removed.has(id);
  }

  /** Returns who removed a member; undefined if that is unknown, or if it was not removed. */
  removalCause(id: bigint): RemovalCause | undefined {
    return this.#removed.get(id);
  }

  /** The cluster version as `major.minor.0`, or `undefined` while the cluster has not agreed on one. */
  get clusterVersion(): string | undefined {
    return this.#clusterVersion;
  }

  /** The downgrade state. Its `enabled` field is false unless a downgrade is in progress. */
  get downgrade(): DowngradeInfo {
    return this.#downgrade;
  }

  /** The witness, if one is set. */
  get witness(): StoredWitness | undefined {
    return this.#witness;
  }

  /** Whether a witness is set, or ever was. */
  get hadWitness(): boolean {
    return this.#hadWitness;
  }

  /** The generations that forced recoveries have begun, oldest first. */
  get generations(): readonly Generation[] {
    return this.#generations;
  }

  /** Applies the entry that begins a generation. Does nothing if the generation is already recorded. */
  applyGeneration(generation: Generation): void {
    if (this.#generations.some(({ id }) => id === generation.id)) return;

    this.#generations = [...this.#generations, generation];
    const key = encodeText(formatId(generation.id));
    this.#backend.put(buckets.membersRemoved, key, encodeText(formatGeneration(generation)));
  }

  /**
   * The witnesses that quorum recoveries have fenced or may fence, in no particular order. A change replaces the object
   * of its witness.
   */
  get oldWitnesses(): readonly OldWitness[] {
    return this.#oldWitnesses;
  }

  /** Applies a change of the old witnesses. */
  applyOldWitness(change: OldWitnessChange): void {
    for (const witness of this.#oldWitnesses) {
      this.#removed.set(storageIdOf(witness), undefined);
      this.#backend.put(buckets.membersRemoved, oldWitnessKey(witness), encodeText(droppedWitnessMark));
    }

    this.#oldWitnesses = changeOldWitnesses(this.#oldWitnesses, change);
    for (const witness of this.#oldWitnesses) {
      this.#removed.delete(storageIdOf(witness));
      this.#backend.put(buckets.membersRemoved, oldWitnessKey(witness), encodeOldWitness(witness));
    }
  }

  /**
   * Adds the old witnesses that a snapshot at `index` has lost, given the state `before` it. Release 1.1 stores neither
   * their records nor the marks of their end, so a witness for which the snapshot has either is left as it is. Returns
   * whether anything was added.
   */
  keepOldWitnesses(before: Pick<Membership, "witness" | "oldWitnesses">, index: number): boolean {
    const known = this.#oldWitnesses;

    const lost = before.oldWitnesses.filter((witness) => !this.#wasRecorded(witness));
    if (lost.length > 0) this.applyOldWitness({ type: "add", witnesses: lost });
    this.#retire(before.witness, index);

    return this.#oldWitnesses !== known;
  }

  /** Returns why the change must be skipped, or `undefined` if it is valid. Every member checks before applying. */
  validate(change: MembershipChange): MembershipRefusal | undefined {
    const id = change.type === "add" ? change.member.id : change.id;
    if (this.#removed.has(id)) return "membershipIdRemoved";

    const member = this.member(id);
    switch (change.type) {
      case "add":
        if (member !== undefined) return "membershipIdExists";
        if (this.#isTaken(change.member.peerUrls, id)) return "membershipPeerUrlExists";
        return change.member.isLearner && this.learners.length >= (change.maxLearners ?? Number.POSITIVE_INFINITY)
          ? "membershipTooManyLearners"
          : undefined;
      case "promote":
        if (member === undefined) return "membershipIdNotFound";
        return member.isLearner ? undefined : "membershipNotLearner";
      case "remove":
        return member === undefined ? "membershipIdNotFound" : undefined;
      case "update":
        if (member === undefined) return "membershipIdNotFound";
        return this.#isTaken(change.peerUrls, id) ? "membershipPeerUrlExists" : undefined;
      default:
        return change satisfies never;
    }
  }

  /** Applies a change that `validate` has accepted at the same log position. */
  apply(change: MembershipChange): void {
    assert(this.validate(change) === undefined, () => `membership change ${change.type} does not hold`);

    if (this.#witness !== undefined && this.#changesVoters(change)) this.#saveWitness({ ...this.#witness, epoch: 0 });
    if (change.type === "add") return this.#save(change.member);

    const { id } = change;
    const member = this.#changedMember(id);
    if (change.type === "promote") return this.#save({ ...member, isLearner: false });
    if (change.type === "update") return this.#save({ ...member, peerUrls: [...change.peerUrls] });

    this.#members = this.#members.filter((other) => other !== member);
    this.#removed.set(id, change.cause);
    this.#backend.delete(buckets.members, encodeText(formatId(id)));
    this.#backend.put(buckets.membersRemoved, encodeText(formatId(id)), encodeRemovalCause(change.cause));
  }

  /**
   * Applies the witness change in the log entry at `index`. A repeated or obsolete change does nothing. The former
   * witness becomes an old one, unless the change `isForced`: a quorum recovery records its own, and a drill must leave
   * it to the original cluster.
   */
  applyWitness(change: WitnessChange, index: number, { isForced = false } = {}): void {
    const current = this.#witness;
    const epoch = this.voters.length % 2 === 0 ? index : 0;
    if (change.type === "remove") this.#removeWitness();
    else if (change.type !== "set") {
      if (current?.epoch === 0) this.#saveWitness({ ...current, epoch });
    } else if (change.id !== current?.id && !this.#removed.has(change.id) && !(change.onlyFirst && this.#hadWitness)) {
      this.#removeWitness();
      this.#saveWitness({ id: change.id, url: change.url, epoch });
    }

    if (!isForced) this.#retire(current, index);
  }

  /** Sets the attributes that a member has published. A late update for a removed member is ignored. */
  setAttributes(id: bigint, { name, clientUrls }: MemberAttributes): void {
    const member = this.member(id);
    if (member !== undefined) this.#save({ ...member, name, clientUrls: [...clientUrls] });
    else if (!this.#removed.has(id))
      throw new UnknownMemberError(`attributes of ${formatId(id)}, which was never a member`);
  }

  /** Sets the cluster version, in the form `major.minor.0`. */
  setClusterVersion(version: string): void {
    this.#clusterVersion = version;
    this.#backend.put(buckets.cluster, clusterVersionKey.slice(), encodeText(version));
  }

  /** Starts or ends a downgrade. */
  setDowngrade(downgrade: DowngradeInfo): void {
    this.#downgrade = downgrade;
    const value = JSON.stringify({ "target-version": downgrade.targetVersion, enabled: downgrade.enabled });
    this.#backend.put(buckets.cluster, downgradeKey.slice(), encodeText(value));
  }

  #changedMember(id: bigint): ReadonlyMember {
    return required(this.member(id), "a validated change names an existing member");
  }

  #changesVoters(change: MembershipChange): boolean {
    if (change.type === "add") return !change.member.isLearner;
    return change.type === "promote" || (change.type === "remove" && !this.#changedMember(change.id).isLearner);
  }

  #saveWitness(witness: StoredWitness): void {
    this.#witness = witness;
    this.#hadWitness = true;
    this.#backend.put(buckets.membersRemoved, encodeText(witnessKey), encodeStoredWitness(witness));
  }

  #removeWitness(): void {
    if (this.#witness === undefined) return;
    const { id } = this.#witness;
    this.#witness = undefined;
    this.#removed.set(id, undefined);
    this.#backend.delete(buckets.membersRemoved, encodeText(witnessKey));
    this.#backend.put(buckets.membersRemoved, encodeText(formatId(id)), encodeText(removedWitnessMark));
  }

  /**
   * Records `former` as an old witness if it is no longer in use and has had no record, as after a change through
   * release 1.1.
   */
  #retire(former: WitnessSetting | undefined, index: number): void {
    if (former === undefined || former.id === this.#witness?.id || this.#wasRecorded(former)) return;

    const { id, url } = former;
    const retirement = { index, absentIds: this.voters.map((voter) => voter.id), wasUnreadable: false };
    this.applyOldWitness({ type: "add", witnesses: [{ id, url, owner: undefined, pending: undefined, retirement }] });
  }

  /** Returns whether a witness is an old one, or was until it was dropped. */
  #wasRecorded(witness: WitnessSetting): boolean {
    return this.#oldWitnesses.some(({ id }) => id === witness.id) || this.#removed.has(storageIdOf(witness));
  }

  #readWitness(): StoredWitness | undefined {
    const bucket = buckets.membersRemoved;
    const value = this.#backend.get(bucket, encodeText(witnessKey));
    const witness = value && decodeStoredWitness(value);
    if (value === undefined || witness !== undefined) return witness;
    throw new MembershipCorruptionError({ bucket, key: witnessKey, reason: "not a witness setting" });
  }

  #isTaken(peerUrls: readonly string[], byOtherThan: bigint): boolean {
    const others = this.#members.filter((member) => member.id !== byOtherThan);
    return others.some((member) => member.peerUrls.some((url) => peerUrls.includes(url)));
  }

  #save(member: ReadonlyMember): void {
    const others = this.#members.filter((other) => other.id !== member.id);
    this.#members = [...others, member].sort((left, right) => compareIds(left.id, right.id));
    this.#backend.put(buckets.members, encodeText(formatId(member.id)), encodeMember(member));
  }

  #readDowngrade(): DowngradeInfo {
    const value = this.#backend.get(buckets.cluster, downgradeKey);
    if (value === undefined) return { targetVersion: "", enabled: false };
    try {
      const fields = JSON.parse(decodeText(value)) as Record<string, unknown>;
      return { targetVersion: String(fields["target-version"] ?? ""), enabled: fields["enabled"] === true };
    } catch {
      throw new MembershipCorruptionError({ bucket: buckets.cluster, key: "downgrade", reason: "not a JSON object" });
    }
  }

  #entries(bucket: Bucket): { id: bigint; key: string; value: Uint8Array }[] {
    const found: { id: bigint; key: string; value: Uint8Array }[] = [];
    let start: Uint8Array = new Uint8Array(0);
    for (;;) {
      const page = this.#backend.slice(bucket, { start, limit: pageEntries });
      for (const { key: bytes, value } of page) {
        const key = decodeText(bytes);
        if (key === witnessKey) continue;
        const id = parseId(key);
        if (id === undefined) throw new MembershipCorruptionError({ bucket, key, reason: "not a member id" });
        found.push({ id, key, value });
      }

      if (page.length < pageEntries) return found;
      start = Uint8Array.of(...page.at(-1)!.key, 0);
    }
  }
}

function oldWitnessKey(witness: WitnessSetting): Uint8Array {
  return encodeText(formatId(storageIdOf(witness)));
}
