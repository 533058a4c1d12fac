/** The statistics of `/v2/stats`, in the format of etcd 2.0 and later. */
import { formatGoDuration } from "../../lib/go-duration.ts";
import type { FollowerStats, HttpResponse } from "../../ports/index.ts";
import { formatTime, nanosOf } from "../../state/v2/index.ts";
import { jsonResponse, messageResponse } from "../http/index.ts";
import type { SelfStats, V2Member } from "./v2-member.ts";

/** Returns this member's counts of operations on the tree. */
export function storeStats(member: V2Member): HttpResponse {
  return jsonResponse(200, JSON.stringify(member.storeStats()));
}

/** Returns this member's statistics: its role, start time and peer traffic. */
export function selfStats(member: V2Member): HttpResponse {
  const own = member.members().find(({ id }) => id === member.id);
  const stats = member.selfStats();
  const { leaderStartTimeMs: since } = stats;
  const leaderInfo = {
    leader: member.leaderId()?.toString(16) ?? "",
    uptime: formatGoDuration(since === undefined ? 0 : member.nowMs() - since),
    startTime: since === undefined ? "0001-01-01T00:00:00Z" : timeText(since),
  };
  const head = {
    name: own?.name ?? "",
    id: member.id.toString(16),
    state: stats.isLeader ? "StateLeader" : "StateFollower",
    startTime: timeText(stats.startTimeMs),
    leaderInfo,
  };
  return jsonResponse(200, JSON.stringify({ ...head, ...transferStats(stats) }));
}

/** Returns the send and receive statistics. A rate that is zero or unknown is omitted. */
export function transferStats(stats: SelfStats): Record<string, number> {
  return {
    recvAppendRequestCnt: stats.recvAppendRequestCount,
    ...rates({ recvPkgRate: stats.recvPackageRate, recvBandwidthRate: stats.recvBandwidthRate }),
    sendAppendRequestCnt: stats.sendAppendRequestCount,
    ...rates({ sendPkgRate: stats.sendPackageRate, sendBandwidthRate: stats.sendBandwidthRate }),
  };
}

function rates(figures: Record<string, number | undefined>): Record<string, number> {
  return Object.fromEntries(
    Object.entries(figures).filter((entry): entry is [string, number] => entry[1] !== undefined && entry[1] !== 0),
  );
}

/** Responds with the leader's statistics for each follower. Responds with 403 if this member is not the leader. */
export function leaderStats(member: V2Member): HttpResponse {
  const followers = member.followerStats();
  if (followers === undefined) return messageResponse(403, "not current leader");
  const body = followers.map((follower) => `"${follower.id.toString(16)}":${formatFollower(follower)}`).join(",");
  return jsonResponse(200, `{"leader":"${member.id.toString(16)}","followers":{${body}}}`);
}

/** Returns the statistics of one follower as JSON. */
export function formatFollower({ latencyMs, failCount, successCount }: FollowerStats): string {
  return JSON.stringify({ latency: latencyMs, counts: { fail: failCount, success: successCount } });
}

/** Formats a timestamp for the statistics' JSON. */
export function timeText(ms: number): string {
  return formatTime(nanosOf(ms));
}
