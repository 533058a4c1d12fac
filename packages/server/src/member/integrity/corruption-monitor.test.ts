// Tests the schedule of the corruption checks, and the alarms that they propose.
import assert from "node:assert/strict";
import { test } from "node:test";
import { AlarmType } from "@etcd-ts/proto";
import { RecordedLog } from "../../ports/testing/index.ts";
import { formatId } from "../../state/membership/index.ts";
import type { MemberOptions } from "../member-options.ts";
import { BareHost } from "../testing/index.ts";
import { PeerHashes } from "./peer-hashes.ts";

async function fixture(options: Partial<MemberOptions>) {
  const host = new BareHost();
  const log = new RecordedLog();
  host.log = log;
  const member = await host.start(options);
  const pass = async (ms: number) => {
    for (let passedMs = 0; passedMs < ms; passedMs += 50) await host.pass(50);
  };
  return { member, log, pass };
}

test("the periodic check is announced, and is given up with a warning if its linearizable read fails", async (t) => {
  const { member, log, pass } = await fixture({ corruptCheckMs: 500 });
  t.mock.method(member.requests, "linearizableRead", (done: (error: Error) => void) => done(new Error("no leader")));
  await pass(800);

  assert.deepEqual(log.take(/corruption|hash/), [
    ["info: enabled corruption checking", { "local-member-id": formatId(member.memberId), interval: "500ms" }],
    ["warn: failed to check hash KV", { error: "no leader" }],
  ]);
});

test("no check starts while the previous one is running", async (t) => {
  const at = t.mock.method(PeerHashes.prototype, "at", () => new Promise<never>(() => {}));
  await (await fixture({ corruptCheckMs: 200 })).pass(900);
  assert.equal(at.mock.callCount(), 1);
});

test("the compaction hashes are compared at their own interval, until the shutdown", async () => {
  const { member, log, pass } = await fixture({ compactHashCheckMs: 500 });
  await pass(600);
  await member.stop();
  await pass(600);
  assert.deepEqual(log.takeTexts(/starting compact hash|corruption/), ["info: starting compact hash check"]);
});

test("an alarm is proposed once for each corrupt member", async (t) => {
  const { member, pass } = await fixture({ corruptCheckMs: 200 });
  const propose = t.mock.method(member.requests, "propose");
  const ahead = { hash: 0, compactRevision: -5, currentRevision: 99 };
  for (const id of [2n, 3n]) {
    const peer = { id, urls: [], found: ahead, failure: undefined };
    const at = t.mock.method(PeerHashes.prototype, "at", async () => [peer]);
    await pass(700);
    at.mock.restore();
  }

  const accused = member.alarms.get(AlarmType.CORRUPT).map(({ memberId }) => memberId);
  assert.deepEqual(accused, [2n, 3n]);
  assert.equal(propose.mock.calls.filter((call) => call.arguments[0] === "alarm").length, 2);
});
