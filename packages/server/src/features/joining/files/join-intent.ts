/**
 * `member/join.json` stores the ID that a new member has chosen and, later, its cluster. Each is durable before any
 * peer learns of it, so that an interrupted join or bootstrap can resume.
 *
 * Invariant: an ID is used with at most one WAL, because a member that lost its WAL has forgotten its votes and
 * acknowledged entries.
 */

import * as v from "valibot";
import { assert } from "../../../lib/assert.ts";
import { fieldsOf, maybe, validated } from "../../../lib/json-schema.ts";
import { type MemberOptions, memberPaths, type StartPlan } from "../../../member/index.ts";
import { type Disk, readTextFile, replaceTextFile } from "../../../ports/index.ts";
import { parseInitialCluster } from "../../../state/membership/index.ts";
import { removeFile, writeJsonFile } from "../../recovery/index.ts";
import { memberOf, numericId, participantSchema, placementSchema } from "../peers/protocol.ts";

/** The values of `--join` and `--bootstrap-expect`. */
export interface JoinConfig {
  readonly urls: readonly string[];
  /** The number of initial members, from `--bootstrap-expect`; 0 if this member never bootstraps a cluster. */
  readonly bootstrapExpect: number;
  /**
   * The number of replicas of the StatefulSet, if this member is one of its pods. If set, a member that left in a
   * scale-down may join again.
   */
  readonly replicas?: number;
}

const intentSchema = v.object({
  self: participantSchema,
  placement: maybe(placementSchema),
  /** Whether this ID has been used with a WAL. It is set just before the member first uses its WAL. */
  hasWal: maybe(v.boolean()),
});

/**
 * The stored progress of a member's first start: its chosen identity and, once decided, the cluster that it bootstraps
 * or joins.
 */
export type JoinIntent = Readonly<v.InferOutput<typeof intentSchema>>;

/**
 * Returns the stored join intent, or undefined if there is none or it is malformed. The caller then picks a new member
 * ID, which is always safe.
 */
export async function readIntent(disk: Disk, options: MemberOptions): Promise<JoinIntent | undefined> {
  return validated(intentSchema, fieldsOf(await readTextFile(disk, memberPaths(options).joinIntent)));
}

/** Stores the intent atomically and durably. The member's directory must exist. */
export async function writeIntent(disk: Disk, options: MemberOptions, intent: JoinIntent): Promise<void> {
  await writeJsonFile(disk, memberPaths(options).joinIntent, intent);
  await disk.syncDirectory(options.dataDir);
}

/** Returns the plan for the first start of a member that has a place in a cluster. */
export function planOf({ self, placement }: JoinIntent): StartPlan {
  assert(placement !== undefined, "a member gets a WAL only after it has a place in a cluster");

  const { clusterId, isBootstrap } = placement;
  const members = placement.members.map(memberOf);
  const identity = { memberId: numericId(self.id), clusterId: numericId(clusterId) };
  return { identity, members, bootstrapMembers: isBootstrap ? members : [] };
}

/**
 * Makes the next empty start join a cluster, even without `--join`: at these URLs, or else at those of
 * `--initial-cluster`.
 */
export function requestJoin(disk: Disk, dataDir: string, urls: readonly string[]): Promise<void> {
  return replaceTextFile(disk, { path: memberPaths({ dataDir }).joinRequest, text: urls.join("\n") });
}

/** Returns the URLs at which `requestJoin` makes an empty member join; undefined if it was not called. */
export async function readJoinRequest(disk: Disk, options: MemberOptions): Promise<string[] | undefined> {
  const urls = (await readTextFile(disk, memberPaths(options).joinRequest))?.split("\n").filter(Boolean);
  return urls?.length === 0 ? initialUrlsOf(options) : urls;
}

/** Withdraws a `requestJoin`, and returns whether there was one. */
export function removeJoinRequest(disk: Disk, dataDir: string): Promise<boolean> {
  return removeFile(disk, memberPaths({ dataDir }).joinRequest);
}

/** Returns the peer URLs in `--initial-cluster`; none if the flag is malformed. */
export function initialUrlsOf({ initialCluster }: MemberOptions): string[] {
  const cluster = parseInitialCluster(initialCluster);
  return cluster.ok ? [...cluster.value.values()].flat().map(({ text }) => text) : [];
}
