/**
 * The endpoints with which releases before 2.0 describe the cluster and the member: version, leader, machines and
 * statistics.
 */

import { byName } from "../../lib/by-name.ts";
import { formatGoDuration } from "../../lib/go-duration.ts";
import { quote } from "../../lib/go-json.ts";
import type { HttpResponse } from "../../ports/index.ts";
import { jsonResponse } from "../http/index.ts";
import { type ClusterMember, formatFollower, timeText, transferStats } from "../v2/index.ts";
import type { LegacyParts } from "./legacy-dialect.ts";
import { parameterError, textResponse } from "./legacy-responses.ts";

/** Responds with the leader's peer URL, or with an error if there is no leader. */
export function showLeader(parts: LegacyParts): HttpResponse {
  const leader = leaderOf(parts);
  return leader === undefined ? parameterError(301, "", parts) : textResponse(leader.peerUrls[0] ?? "");
}

/** Responds with a comma-separated list of the members' client URLs, the leader's first. */
export function showMachines(parts: LegacyParts): HttpResponse {
  return textResponse(machineUrls(parts).join(", "));
}

/** Returns the first client URL of each member, starting with the leader's. */
function machineUrls(parts: LegacyParts): string[] {
  const leader = leaderOf(parts);
  const others = parts.member
    .members()
    .filter(({ id }) => id !== leader?.id)
    .toSorted(byName);
  const all = leader === undefined ? others : [leader, ...others];
  return all.flatMap(({ clientUrls }) => clientUrls.slice(0, 1));
}

/**
 * Responds with the store's operation counts. For 0.2, which had no compare-and-delete, the counts of that operation
 * are omitted.
 */
export function showStoreStats(parts: LegacyParts): HttpResponse {
  const { compareAndDeleteSuccess, compareAndDeleteFail, expireCount, watchers, ...counts } = parts.member.storeStats();
  const added = parts.traits.knowsDirectories ? { compareAndDeleteSuccess, compareAndDeleteFail } : {};
  return statsResponse(JSON.stringify({ ...counts, ...added, expireCount, watchers }), parts);
}

/** Responds with this member's statistics. As in the 0.x releases, `state` is empty in a cluster of one member. */
export function showSelfStats(parts: LegacyParts): HttpResponse {
  const { member, traits } = parts;
  const stats = member.selfStats();
  const started = stats.leaderStartTimeMs ?? member.nowMs();
  const startTime = traits.servesHead ? { startTime: timeText(started) } : {};
  const role = stats.isLeader ? "leader" : "follower";
  const body = {
    name: traits.flatEvents ? "" : ownName(parts),
    state: member.members().length === 1 ? "" : role,
    startTime: timeText(stats.startTimeMs),
    leaderInfo: {
      leader: leaderOf(parts)?.name ?? "",
      uptime: formatGoDuration(member.nowMs() - started),
      ...startTime,
    },
    ...transferStats(stats),
  };
  return statsResponse(JSON.stringify(body), parts);
}

/**
 * Responds with the leader's statistics for each follower, keyed by name. Responds with 403 if this member is not the
 * leader.
 */
export function showLeaderStats(parts: LegacyParts): HttpResponse {
  const followers = parts.member.followerStats();
  if (followers === undefined) return { ...textResponse("not current leader"), status: 403 };
  const names = new Map(parts.member.members().map(({ id, name }) => [id, name]));
  const body = followers.map((one) => `${quote(names.get(one.id) ?? one.id.toString(16))}:${formatFollower(one)}`);
  return statsResponse(`{"leader":${quote(ownName(parts))},"followers":{${body.join(",")}}}`, parts);
}

/** Returns the current leader, or undefined during an election. */
export function leaderOf({ member }: LegacyParts): ClusterMember | undefined {
  const leaderId = member.leaderId();
  return member.members().find(({ id }) => id === leaderId);
}

function ownName({ member }: LegacyParts): string {
  return member.members().find(({ id }) => id === member.id)?.name ?? "";
}

/** Returns statistics as JSON. Only 0.4 set their content type. */
function statsResponse(body: string, { traits }: LegacyParts): HttpResponse {
  return traits.servesHead ? jsonResponse(200, body) : textResponse(body);
}
