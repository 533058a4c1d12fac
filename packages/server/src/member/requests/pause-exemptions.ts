/**
 * The proposals that pass while writes are paused (`Services.writePause`). They let a member start, and an operator log
 * in and end the pause. None changes a client's data.
 */
import { DecodeError } from "@etcd-ts/proto";
import { type Entry, EntryType } from "@etcd-ts/raft";
import { readLogRequest } from "../../state/apply/index.ts";

const exemptFields: ReadonlySet<string | undefined> = new Set([
  "authenticate",
  "clusterMemberAttrSet",
  "clusterVersionSet",
]);

/** Returns whether a request of this type may be proposed while writes are paused. */
export function isExemptField(field: string | undefined): boolean {
  return exemptFields.has(field);
}

/**
 * Returns whether an entry that a peer proposes may be appended while writes are paused. Every membership change may.
 */
export function isExemptEntry({ type, data }: Entry): boolean {
  if (type !== EntryType.normal) return true;

  try {
    return isExemptField(readLogRequest(data).field);
  } catch (error) {
    if (error instanceof DecodeError) return false;
    throw error;
  }
}
