/**
 * Tracks the generations of a cluster (ADR 0033). A new cluster has none, and each forced quorum recovery appends one
 * to the cluster's lineage (its list of generations).
 *
 * The log entry for a generation is an update of member 0, which Go etcd and earlier releases reject without effect. A
 * generation is stored under its ID in the `members_removed` bucket, so those releases treat it as a removed member,
 * and every restore discards it.
 */
import { type ConfChange, ConfChangeType } from "@etcd-ts/raft";
import { computeMemberId, formatId, parseId } from "./ids.ts";
import { decodeJson, encodeJson } from "./json-fields.ts";
import { type OldWitnessChange, oldWitnessContext } from "./old-witness.ts";

/**
 * Whether a forced recovery may have lost committed writes. `none`: it cannot have, because the surviving member was
 * part of every commit quorum. `accepted`: it may have, and the operator has accepted the loss. `unknown`: it may have,
 * and the operator has not accepted the loss.
 */
export type GenerationLoss = "none" | "unknown" | "accepted";

/** One line of a cluster's history, begun by a forced quorum recovery. */
export interface Generation {
  readonly id: bigint;
  /** The index and term of the last log entry that this generation inherited from the previous one. */
  readonly index: number;
  readonly term: number;
  /** The index of the last entry from the previous generation that the surviving member knew to be committed. */
  readonly commit: number;
  readonly loss: GenerationLoss;
  /** The ID of the member whose data the quorum recovery started from. */
  readonly survivorId: bigint;
  /**
   * The `addressHash` of the peer URLs of the member on which the recovery ran. In a recovery drill on a copy of the
   * data, these differ from the original member's URLs.
   */
  readonly survivorAddress: bigint;
}

const pattern =
  /^([0-9a-f]{1,16})\.(\d{1,15})\.(\d{1,15})\.(\d{1,15})\.(none|unknown|accepted)\.([0-9a-f]{1,16})\.([0-9a-f]{1,16})$/;
/** The text that stands for the empty list of generations, in a cluster that never had a forced recovery. */
const initial = "initial";
/**
 * Maximum number of generations that a member reports to its peers. Only the newest are sent, so that the header stays
 * small.
 */
const exchangedMax = 32;

/** Returns the text of a generation, as it is stored and sent. */
export function formatGeneration({ id, index, term, commit, loss, survivorId, survivorAddress }: Generation): string {
  return [formatId(id), index, term, commit, loss, formatId(survivorId), formatId(survivorAddress)].join(".");
}

/** Returns a hash that identifies a set of peer URLs. */
export function addressHash(peerUrls: readonly string[]): bigint {
  return computeMemberId(peerUrls, { token: "" });
}

/** Parses the output of `formatGeneration`. Returns undefined for any other text. */
export function parseGeneration(text: string): Generation | undefined {
  const [, id, index, term, commit, loss, survivor, address] = pattern.exec(text) ?? [];
  if (id === undefined || survivor === undefined || address === undefined) return undefined;

  const branch = { index: Number(index), term: Number(term), commit: Number(commit) };
  const origin = { survivorId: parseId(survivor)!, survivorAddress: parseId(address)! };
  return { id: parseId(id)!, ...branch, loss: loss as GenerationLoss, ...origin };
}

/** Formats a member's lineage (its generations, oldest first) as the header value that it sends to peers. */
export function formatLineage(generations: readonly Generation[]): string {
  return generations.slice(-exchangedMax).map(formatGeneration).join(",") || initial;
}

/**
 * Parses the header value that `formatLineage` produces into a peer's generations, oldest first. Returns undefined if
 * the peer sent none, or if this release cannot parse them.
 */
export function parseLineage(text: string | undefined): readonly Generation[] | undefined {
  if (text === initial) return [];

  const generations = text?.split(",", exchangedMax).map(parseGeneration);
  return generations?.every((one) => one !== undefined) ? generations : undefined;
}

/** Returns the name of the newest generation of a lineage, as operators see it. */
export function generationName(generations: readonly Generation[]): string {
  const current = generations.at(-1);
  return current === undefined ? initial : formatId(current.id);
}

/**
 * Returns how a peer's generation relates to this member's: the same one, an ancestor (`earlier`), a descendant
 * (`later`), or neither (`rival`).
 */
export function compareLineage(
  peer: readonly Generation[],
  own: readonly Generation[],
): "same" | "earlier" | "later" | "rival" {
  if (peer.at(-1)?.id === own.at(-1)?.id) return "same";
  if (descendsFrom(own, peer)) return "earlier";
  return descendsFrom(peer, own) ? "later" : "rival";
}

/** Returns the generations of `lineage` after the last one that it shares with `other`. */
export function generationsBeyond(lineage: readonly Generation[], other: readonly Generation[]): Generation[] {
  const lastShared = lineage.findLastIndex(({ id }) => other.some((one) => one.id === id));
  return lineage.slice(lastShared + 1);
}

function descendsFrom(lineage: readonly Generation[], ancestor: readonly Generation[]): boolean {
  const last = ancestor.at(-1);
  return last === undefined || lineage.some(({ id }) => id === last.id);
}

/**
 * Returns the membership change that begins a generation. The entry also has `oldWitness`, so that no crash can
 * separate the two.
 */
export function generationConfChange(generation: Generation, oldWitness?: OldWitnessChange): ConfChange {
  const context = encodeJson({
    generation: formatGeneration(generation),
    ...(oldWitness && oldWitnessContext(oldWitness)),
  });
  return { id: 0n, type: ConfChangeType.updateNode, nodeId: 0n, context };
}

/** Returns the generation that a membership change begins, or undefined for any other change. */
export function decodeGenerationChange({ type, nodeId, context }: ConfChange): Generation | undefined {
  if (type !== ConfChangeType.updateNode || nodeId !== 0n) return undefined;

  const { generation } = decodeJson(context);
  return typeof generation === "string" ? parseGeneration(generation) : undefined;
}
