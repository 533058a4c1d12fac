/**
 * The objects of one witness. Each `witness set` generates a new ID, so it never touches the objects of another cluster
 * or of an earlier witness at the same URL:
 *
 *   etcd-witness-<ID>/record            the state of the protocol (`witness-record.ts`)
 *   etcd-witness-<ID>/overruled         the fence that the old members have overruled (`witness-claim.ts`)
 *   etcd-witness-<ID>/replaced-<nonce>  the one record that a pending fence with an accepted loss may replace
 *                                       (`witness-claim.ts`)
 *   etcd-witness-<ID>/token-<member>    the token that detects a cloned member (`clone-guard.ts`)
 *   etcd-witness-<ID>/probe-<member>*   the objects on which a member tests the store (`probe-store.ts`)
 */

import type { Random, WitnessStore } from "../../ports/index.ts";
import { formatId, parseId } from "../../state/membership/index.ts";

/** A witness, and the member that uses it. */
export interface WitnessPlace {
  readonly store: WitnessStore;
  readonly random: Random;
  readonly witnessId: bigint;
  readonly clusterId: bigint;
  readonly memberId: bigint;
}

/** Returns the folder that holds the objects of a witness. */
export function folderOf(witnessId: bigint): string {
  return `etcd-witness-${formatId(witnessId)}`;
}

/** Returns the IDs of the witnesses whose folders a URL names as segments of its path. */
export function witnessIdsIn(url: string): bigint[] {
  const segments = url.replace(/[?#].*/s, "").split("/");
  return segments.flatMap((segment) => parseId(/^etcd-witness-(.+)$/.exec(segment)?.[1] ?? "") ?? []);
}

/** Returns the name of an object of the witness. */
export function objectName(
  { witnessId, memberId }: WitnessPlace,
  kind: "record" | "overruled" | "token" | "probe",
): string {
  const isShared = kind === "record" || kind === "overruled";
  return `${folderOf(witnessId)}/${kind}${isShared ? "" : `-${formatId(memberId)}`}`;
}

/**
 * Why a member cannot use a witness that responds. `missing`, `damaged` and `foreign` describe the record. `unsafe`:
 * the store does not enforce conditional writes. `cloned`: the data directory or the store is a copy. `contended`:
 * other writers won every attempt.
 */
export type WitnessFailure = "missing" | "damaged" | "foreign" | "unsafe" | "cloned" | "contended";

/** The error for a witness that responds, but must not be used. The message never contains credentials. */
export class WitnessError extends Error {
  override readonly name = "WitnessError";
  readonly failure: WitnessFailure;

  constructor(failure: WitnessFailure, message: string) {
    super(message);
    this.failure = failure;
  }
}
