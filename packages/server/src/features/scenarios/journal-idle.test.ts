/** Tests the database traffic of idle journal servers, and that they still notice every failure in time. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { type JournalDatabase, JournalUnavailableError } from "../journal/index.ts";
import { FakeJournalCluster } from "../testing/index.ts";

const operations = ["append", "read", "probeWrite", "pulse", "heartbeat"] as const;
const livenessMs = 2_000;

async function startIdle(t: TestContext, names = ["a", "b", "c"]) {
  const cluster = new FakeJournalCluster({ heartbeatMs: 100, electionMs: 1_000 });
  const connect = t.mock.method(cluster.journal, "connect");
  const members = [];
  for (const name of names) {
    const member = await cluster.run(cluster.add(name));
    await cluster.finish(member.published());
    members.push(member);
  }
  await cluster.elapse(2_000);

  assert.equal(members[0]!.isLeader, true);
  return { cluster, members, databases: connect.mock.calls.map(({ result }) => result!) };
}

function breakOperations(database: JournalDatabase, names: readonly string[]): void {
  for (const name of names) Reflect.set(database, name, () => Promise.reject(new JournalUnavailableError("down")));
}

test("three idle servers make at most 6 transactions a second", async (t) => {
  const { cluster, databases } = await startIdle(t);
  const mocks = databases.flatMap((database) => operations.map((name) => t.mock.method(database, name).mock));
  await cluster.elapse(10_000);

  const count = mocks.reduce((sum, mock) => sum + mock.callCount(), 0);
  assert.ok(count <= 60, `${count} transactions in 10 s`);
});

for (const [what, broken, limitMs] of [
  ["is cut off", operations, livenessMs + 300],
  ["can only read and send heartbeats", ["append", "probeWrite", "pulse"], livenessMs + 650],
] as const) {
  test(`an idle leader that ${what} is replaced within ${limitMs} ms, whenever that begins`, async (t) => {
    for (let phaseMs = 0; phaseMs < 600; phaseMs += 100) {
      const { cluster, members, databases } = await startIdle(t);
      await cluster.elapse(phaseMs);
      breakOperations(databases[0]!, broken);

      await cluster.elapse(limitMs);
      assert.ok(members[1]!.isLeader || members[2]!.isLeader, `at phase ${phaseMs}`);
    }
  });
}

test("a server whose pulses hang stays in the member list through its heartbeats", async (t) => {
  const { cluster, members, databases } = await startIdle(t);
  databases[1]!.pulse = () => new Promise(() => {});

  for (let passedMs = 0; passedMs < 3 * livenessMs; passedMs += 100) {
    await cluster.elapse(100);
    assert.equal(members[0]!.membership.members.length, 3);
  }
});

test("an entry whose hint is lost reaches the other servers with their next pulse", async (t) => {
  const { cluster, members, databases } = await startIdle(t);
  const { append } = databases[0]!;
  databases[0]!.append = (request) => append({ ...request, hint: undefined });
  const before = members[1]!.appliedIndex;
  members[0]!.proposeWhileLeading("leaseCheckpoint", new Uint8Array(0), () => {});

  await cluster.elapse(650);
  assert.equal(members[1]!.appliedIndex, before + 1);
});

test("among six servers, an entry reaches all within a tick, at any time after a burst", async (t) => {
  const { cluster, members } = await startIdle(t, ["a", "b", "c", "d", "e", "f"]);
  const write = () => members[0]!.proposeWhileLeading("leaseCheckpoint", new Uint8Array(0), () => {});

  for (let pauseMs = 0; pauseMs <= 1_800; pauseMs += 150) {
    for (let count = 0; count < 70; count++) {
      write();
      await cluster.elapse(5);
    }
    await cluster.elapse(pauseMs);
    write();

    await cluster.elapse(110);
    assert.equal(new Set(members.map(({ appliedIndex }) => appliedIndex)).size, 1, `after ${pauseMs} ms`);
  }
});

test("among six servers, an entry every second costs each of them one read", async (t) => {
  const { cluster, members, databases } = await startIdle(t, ["a", "b", "c", "d", "e", "f"]);
  const reads = t.mock.method(databases[1]!, "read").mock;

  for (let second = 0; second < 10; second++) {
    members[0]!.proposeWhileLeading("leaseCheckpoint", new Uint8Array(0), () => {});
    await cluster.elapse(1_000);
  }
  assert.ok(reads.callCount() <= 12, `${reads.callCount()} reads`);
});
