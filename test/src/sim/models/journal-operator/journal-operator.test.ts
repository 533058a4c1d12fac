import assert from "node:assert/strict";
import { test } from "node:test";
import { checkPinnedSeed } from "@etcd-ts/raft/testing";
import type { Member } from "@etcd-ts/server";
import type { JournalOrigin } from "@etcd-ts/server/testing";
import { runJournalOperator } from "./journal-operator.ts";
import type { JournalMutation } from "./journal-operator-server.ts";

const seedsMax = 200;

/**
 * Returns a database mutation that overrides the origin fields given in `alike`, so that different databases look the
 * same.
 */
function withOrigin(alike: Partial<JournalOrigin>): NonNullable<JournalMutation["database"]> {
  return (database) => ({
    read: (index) => database.read(index).then((reading) => ({ ...reading, origin: { ...reading.origin!, ...alike } })),
  });
}

/** Makes probes and pulses succeed without a commit. */
const withoutProbes: NonNullable<JournalMutation["database"]> = (database) => ({
  probeWrite: async () => {},
  pulse: async () => {
    const { head, origin } = await database.read(Number.MAX_SAFE_INTEGER);
    return { head, instance: origin?.instance, others: undefined };
  },
});

/** Bugs that the model must detect. All but the last reintroduce a behaviour of release 0.3.0. */
const mutations: readonly (JournalMutation & { name: string; seed: number; violation: RegExp })[] = [
  {
    name: "health needs no commit",
    seed: 2,
    violation: /is ready, but a write does not commit/,
    database: withoutProbes,
  },
  {
    name: "a leader that cannot append keeps leading",
    seed: 38,
    violation: /an overdue lease has not expired/,
    database: (database) => ({
      ...withoutProbes(database),
      append: (request) => database.append(request).catch(() => "duplicate"),
    }),
  },
  {
    name: "time without commits counts against leases",
    seed: 2,
    violation: /renewed on time has expired/,
    member: ({ lessor }) => {
      lessor.clock.during = (operation) => operation;
    },
  },
  {
    name: "--initial-cluster-state is ignored",
    seed: 26,
    violation: /has bootstrapped an empty one/,
    options: { initialClusterState: "new" },
  },
  {
    name: "any server that is ahead stops the journal",
    seed: 2,
    violation: /production is stopped/,
    database: withOrigin({ tables: "", timeline: 0, startedMs: 0 }),
  },
  {
    name: "an append reaches any database",
    seed: 6,
    violation: /clusters merge/,
    database: (database) => ({ append: (request) => database.append({ ...request, origin: undefined }) }),
  },
  {
    name: "a copy of a server displaces the original",
    seed: 2,
    violation: /has exited: JournalError: another server has started/,
    database: (database) => {
      let isRegistered = false;
      return {
        heartbeat: async (heartbeat) => {
          const rows = await database.heartbeat({ ...heartbeat, takesOver: !isRegistered });
          isRegistered = true;
          return rows;
        },
      };
    },
  },
  {
    name: "a physical clone counts as the original",
    seed: 2,
    violation: /production is stopped/,
    database: withOrigin({ timeline: 0, startedMs: 0 }),
  },
  {
    name: "no server can prove a loss",
    seed: 1,
    violation: /its journal is not stopped/,
    database: () => ({ stopJournal: async () => {} }),
  },
];

test("a journal cluster keeps its guarantees despite operator mistakes", async () => {
  for (let seed = 1; seed <= 25; seed++) {
    const { violations } = await runJournalOperator(seed);
    assert.deepEqual(violations, [], `npm run suite -- sim --journal-operator --seed ${seed}`);
  }
});

test("the same seed produces the same schedule", async () => {
  assert.deepEqual(await runJournalOperator(7), await runJournalOperator(7));
});

test("the model excuses and counts the exit of a server that starts at the same time as its copy", async (t) => {
  const shows = async (seed: number) => {
    const { violations, excused } = await runJournalOperator(seed);
    assert.deepEqual(violations, [], `seed ${seed}`);
    return "exit of an original that started together with its copy" in excused;
  };
  await checkPinnedSeed(t, { seed: 1653, seedsMax: 2_000, shows });
});

test("a server that is ahead of a trimmed journal exits before the checkpoint replaces its store", async (t) => {
  const shows = async (seed: number) => {
    const members: Member[] = [];
    const { violations } = await runJournalOperator(seed, { member: (member) => void members.push(member) });
    assert.deepEqual(violations, [], `seed ${seed}`);
    return members.some(({ failure }) => /checkpoint ends at revision/.test(String(failure)));
  };
  await checkPinnedSeed(t, { seed: 382, seedsMax: 2_000, shows });
});

for (const mutation of mutations) {
  const shows = async (seed: number) => {
    const { violations } = await runJournalOperator(seed, mutation);
    return violations.some((text) => mutation.violation.test(text));
  };
  test(`the journal operator model detects a bug in which ${mutation.name}`, (t) =>
    checkPinnedSeed(t, { seed: mutation.seed, seedsMax, shows }));
}
