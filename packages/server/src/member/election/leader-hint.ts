/**
 * The field `leader_id` of response headers, which etcd 3.8 added: the leader as the responding member knows it. It is
 * advisory.
 */
import { compareMinor } from "../../lib/compare-minor.ts";

/** Returns the `leader_id` header value for a leader's ID; undefined omits the field. */
export type LeaderHint = (leaderId: bigint) => bigint | undefined;

/**
 * Creates the `LeaderHint` of a member that reports `version`. `leader_id` is omitted without a leader, and always
 * before 3.5.
 */
export function createLeaderHint(version: string): LeaderHint {
  if (compareMinor(version, "3.5.0") < 0) return () => undefined;
  return (leaderId) => (leaderId === 0n ? undefined : leaderId);
}
