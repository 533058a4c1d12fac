import assert from "node:assert/strict";
import { test } from "node:test";
import { checkConfig, type RaftConfig } from "./config.ts";
import { MemoryStorage } from "./log/index.ts";
import { appendThread, applyThread } from "./message.ts";

const required = {
  id: 1n,
  electionTick: 10,
  heartbeatTick: 1,
  storage: new MemoryStorage(),
  random: { below: () => 0 },
};
const check = (more: Partial<RaftConfig>) => checkConfig({ ...required, ...more });

test("by default every optional feature is off, and only the number of inflight messages is limited", () => {
  assert.deepEqual(check({}), {
    ...required,
    electionJitterTick: 10,
    campaignDelayTick: 0,
    applied: 0,
    asyncStorageWrites: false,
    maxSizePerMsg: Infinity,
    maxCommittedSizePerReady: Infinity,
    maxUncommittedEntriesSize: Infinity,
    maxInflightMsgs: 256,
    maxInflightBytes: Infinity,
    checkQuorum: false,
    preVote: false,
    reportsLogWithVotes: false,
    readOnlyOption: "safe",
    forwardsTermWithReads: false,
    disableProposalForwarding: false,
    disableConfChangeValidation: false,
    keepsLastVoter: false,
    stepDownOnRemoval: false,
    logger: undefined,
    earlierLog: undefined,
  });
});

test("every option that is set is kept", () => {
  const options = {
    electionJitterTick: 3,
    campaignDelayTick: 4,
    applied: 5,
    asyncStorageWrites: true,
    maxSizePerMsg: 6,
    maxCommittedSizePerReady: 7,
    maxUncommittedEntriesSize: 8,
    maxInflightMsgs: 9,
    maxInflightBytes: 6,
    checkQuorum: true,
    preVote: true,
    reportsLogWithVotes: true,
    readOnlyOption: "lease-based",
    forwardsTermWithReads: true,
    disableProposalForwarding: true,
    disableConfChangeValidation: true,
    keepsLastVoter: true,
    stepDownOnRemoval: true,
    logger: console,
    earlierLog: { read: () => "pending" as const, findConflict: () => 0 },
  } as const;

  assert.deepEqual(check(options), { ...required, ...options });
});

test("the limit on committed entries defaults to the message size, but lets at least one entry through", () => {
  assert.equal(check({ maxSizePerMsg: 100 }).maxCommittedSizePerReady, 100);
  assert.equal(check({ maxSizePerMsg: 0 }).maxCommittedSizePerReady, 1);
});

test("the inflight bytes may be limited without a limit on the message size", () => {
  assert.equal(check({ maxInflightBytes: 1 }).maxInflightBytes, 1);
});

test("an invalid configuration is rejected with the field and its value", () => {
  const invalid: [Partial<RaftConfig>, string][] = [
    [{ id: 0n }, "id must not be 0"],
    ...[-1n, appendThread, applyThread, 2n ** 64n].map((id): [Partial<RaftConfig>, string] => [
      { id },
      `id ${id} is reserved or no unsigned 64-bit number`,
    ]),
    [{ heartbeatTick: 0 }, "heartbeatTick 0 must be greater than 0"],
    [{ heartbeatTick: 10 }, "electionTick 10 must be greater than heartbeatTick 10"],
    [{ electionJitterTick: 0 }, "electionJitterTick 0 must be greater than 0"],
    [{ maxInflightMsgs: 0 }, "maxInflightMsgs 0 must be greater than 0"],
    [{ maxSizePerMsg: 9, maxInflightBytes: 8 }, "maxInflightBytes 8 must be at least maxSizePerMsg 9"],
    [{ readOnlyOption: "lease-based" }, "checkQuorum must be on for lease-based reads"],
  ];

  for (const [options, problem] of invalid) {
    assert.throws(() => check(options), new RangeError(`raft configuration: ${problem}`));
  }
});
