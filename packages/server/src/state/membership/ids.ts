/**
 * Computes member and cluster IDs as etcd does, so that the same `--initial-cluster` gives the same IDs in both
 * implementations. A member ID is the hash of the member's sorted peer URLs and the cluster token (and, for a member
 * added at run time, the time of the addition in seconds). The cluster ID is the hash of the initial members' IDs.
 */
import { encodeText } from "@etcd-ts/proto";
import { sha1Prefix64 } from "../../lib/sha1.ts";
import { compareText } from "./urls.ts";

/** Computes the ID of a member. Pass `unixSeconds` only for a member that is added to a running cluster. */
export function computeMemberId(
  peerUrls: readonly string[],
  { token, unixSeconds }: { token: string; unixSeconds?: number | undefined },
): bigint {
  const moment = unixSeconds === undefined ? "" : String(Math.floor(unixSeconds));
  const text = [...peerUrls].sort(compareText).join("") + token + moment;
  return sha1Prefix64(encodeText(text));
}

/** Computes the ID of a cluster from the IDs of its initial members. */
export function computeClusterId(memberIds: readonly bigint[]): bigint {
  const sorted = [...memberIds].sort(compareIds);
  const bytes = new DataView(new ArrayBuffer(8 * sorted.length));
  for (const [i, id] of sorted.entries()) bytes.setBigUint64(8 * i, id);
  return sha1Prefix64(new Uint8Array(bytes.buffer));
}

/** Formats an ID in hexadecimal without leading zeros, the form in which IDs are printed, logged and stored. */
export function formatId(id: bigint): string {
  return id.toString(16);
}

/** Parses a hexadecimal ID; `undefined` if the text is invalid. */
export function parseId(text: string): bigint | undefined {
  return /^[0-9a-fA-F]{1,16}$/.test(text) ? BigInt(`0x${text}`) : undefined;
}

/** Compares two IDs numerically, for sorting in ascending order. */
export function compareIds(left: bigint, right: bigint): number {
  if (left === right) return 0;
  return left < right ? -1 : 1;
}
