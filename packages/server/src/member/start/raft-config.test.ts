import assert from "node:assert/strict";
import { test } from "node:test";
import { RecordedMetrics } from "../../ports/testing/index.ts";
import type { MemberOptions } from "../member-options.ts";
import { BareHost, baseOptions } from "../testing/index.ts";
import { openStorage } from "./open-storage.ts";
import { raftConfigOf } from "./raft-config.ts";

test("a member's Raft core checks its quorum and has etcd's limits, and campaigns late only with priority 0", async () => {
  const ports = { ...new BareHost(), metrics: new RecordedMetrics() };
  const storage = await openStorage(ports, baseOptions, async () => ({ memberId: 1n, clusterId: 2n }));
  const configOf = (changes: Partial<MemberOptions>) =>
    raftConfigOf({ ports, options: { ...baseOptions, ...changes }, storage });

  const { id, storage: _log, random: _random, ...settings } = configOf({});
  assert.equal(id, 1n);
  assert.deepEqual(settings, {
    electionTick: 10,
    electionJitterTick: 5,
    campaignDelayTick: 0,
    heartbeatTick: 1,
    asyncStorageWrites: true,
    maxSizePerMsg: 512 * 1024,
    maxInflightMsgs: 512,
    maxUncommittedEntriesSize: 1024 ** 3,
    checkQuorum: true,
    preVote: true,
    reportsLogWithVotes: true,
    forwardsTermWithReads: true,
  });
  assert.equal(configOf({ leaderPriority: 0 }).campaignDelayTick, 20);
});
