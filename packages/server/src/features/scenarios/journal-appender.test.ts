/** Tests journal appends during a database outage, with a whole member that runs on fakes. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { trackedPut } from "../../member/testing/index.ts";
import type { AppendRequest } from "../journal/index.ts";
import { JournalUnavailableError } from "../journal/index.ts";
import { FakeJournalCluster } from "../testing/index.ts";

/** Starts a server whose appends fail until `recover` has resolved. */
async function fixture(t: TestContext) {
  const cluster = new FakeJournalCluster();
  const connect = t.mock.method(cluster.journal, "connect");
  const member = await cluster.run(cluster.add("a"));
  const pass = async (ms: number) => {
    for (let passedMs = 0; passedMs < ms; passedMs += 10) await cluster.pass(10);
  };
  await cluster.finish(member.published());
  await pass(200);

  const database = connect.mock.calls[0]!.result!;
  const { append } = database;
  const failed: AppendRequest[] = [];
  database.append = (request) => {
    failed.push(request);
    return Promise.reject(new JournalUnavailableError("connection reset"));
  };

  return {
    member,
    pass,
    appliedCount: () => member.store.currentRevision - 1,
    deliverFirstAttempt: () => cluster.finish(append(failed[0]!)),
    refuseOnce: () => {
      database.append = async () => {
        database.append = append;
        return "refused";
      };
    },
    recover: async () => {
      await pass(3_000);
      database.append = append;
      await pass(1_000);
    },
  };
}

for (const wasStored of [false, true]) {
  test(`a put whose first attempt was ${wasStored ? "stored" : "lost"} is applied once after an outage`, async (t) => {
    const { member, pass, deliverFirstAttempt, recover, appliedCount } = await fixture(t);
    const put = trackedPut(member);
    await pass(10);
    if (wasStored) await deliverFirstAttempt();
    await recover();

    assert.equal(put.outcome, "ok");
    assert.equal(appliedCount(), 1);
  });
}

test("writes of clients that cancel during an outage are dropped, whether in flight or queued", async (t) => {
  const { member, pass, recover, appliedCount } = await fixture(t);
  const inFlight = trackedPut(member);
  const awaited = trackedPut(member);
  await pass(10);
  inFlight.isAwaited = false;
  trackedPut(member).isAwaited = false;
  await recover();

  assert.equal(awaited.outcome, "ok");
  assert.equal(appliedCount(), 1);
});

test("a batch is proposed again if the journal refuses its first append", async (t) => {
  const { member, pass, refuseOnce, appliedCount } = await fixture(t);
  refuseOnce();
  trackedPut(member);
  await pass(500);

  assert.equal(appliedCount(), 1);
});

test("a batch is not proposed again if the journal refuses a retry of its append, because the first attempt may still be stored", async (t) => {
  const { member, pass, refuseOnce, deliverFirstAttempt, appliedCount } = await fixture(t);
  trackedPut(member);
  await pass(10);
  refuseOnce();
  await pass(500);
  await deliverFirstAttempt();
  await pass(500);

  assert.equal(appliedCount(), 1);
});
