import assert from "node:assert/strict";
import { test } from "node:test";
import { RecordedMetrics } from "../../ports/testing/index.ts";
import type { MemberOptions } from "../member-options.ts";
import { BareHost, baseOptions } from "../testing/index.ts";
import { memberOf } from "../testing/scripted-peers.ts";
import { storageOf } from "../testing/stored-files.ts";
import { bootstrapPeers } from "./bootstrap-peers.ts";
import { openStorage } from "./open-storage.ts";
import { raftConfigOf } from "./raft-config.ts";

test("a member's Raft core checks its quorum and has limits, and campaigns late only with priority 0", async () => {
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
    maxInflightMsgs: 4096,
    maxInflightBytes: 64 * 1024 ** 2,
    maxUncommittedEntriesSize: 1024 ** 3,
    keepsLastVoter: true,
    checkQuorum: true,
    preVote: true,
    reportsLogWithVotes: true,
    forwardsTermWithReads: true,
  });
  assert.equal(configOf({ leaderPriority: 0 }).campaignDelayTick, 20);
});

test("without pre-vote the Raft core keeps its own jitter, and a simulation may lower its limits", async () => {
  const host = new BareHost();
  const options = { ...baseOptions, preVote: false, raftTuning: { messageBytesMax: 7, inflightMessagesMax: 3 } };

  const config = raftConfigOf({ ports: host, options, storage: await storageOf(host) });

  assert.deepEqual([config.electionJitterTick, config.maxSizePerMsg, config.maxInflightMsgs], [undefined, 7, 3]);
});

test("the legacy form of a bootstrap entry is used only on request, and only for a single member", () => {
  const areLegacy = (ids: readonly bigint[], options: { bootstrapsLegacy?: boolean }) =>
    bootstrapPeers(
      ids.map((id) => memberOf(id)),
      options,
    ).map(({ context }) => new TextDecoder().decode(context).includes('"legacy":true'));

  assert.deepEqual(areLegacy([1n], { bootstrapsLegacy: true }), [true]);
  assert.deepEqual(areLegacy([1n, 2n], { bootstrapsLegacy: true }), [false, false]);
  assert.deepEqual(areLegacy([1n], {}), [false]);
});
