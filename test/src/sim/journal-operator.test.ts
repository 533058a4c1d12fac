import assert from "node:assert/strict";
import { test } from "node:test";
import type { JournalOrigin } from "@etcd-ts/server/testing";
import { runJournalOperator } from "./journal-operator.ts";
import type { JournalMutation } from "./journal-operator-server.ts";

const seedsMax = 200;

/** Returns a mutation's port, on which all databases seem alike in some fields of their origin. */
function withOrigin(alike: Partial<JournalOrigin>): NonNullable<JournalMutation["database"]> {
  return (database) => ({
    read: (index) => database.read(index).then((reading) => ({ ...reading, origin: { ...reading.origin!, ...alike } })),
  });
}

/** All but the last restore a behaviour of release 0.3.0. */
const mutations: readonly JournalMutation[] = [
  {
    name: "health needs no commit",
    violation: /is ready, but a write does not commit/,
    database: () => ({ probeWrite: async () => {} }),
  },
  {
    name: "a leader that cannot append keeps leading",
    violation: /an overdue lease has not expired/,
    database: (database) => ({
      probeWrite: async () => {},
      append: (request) => database.append(request).catch(() => "duplicate"),
    }),
  },
  {
    name: "time without commits counts against leases",
    violation: /renewed on time has expired/,
    member: ({ lessor }) => {
      lessor.clock.during = (operation) => operation;
    },
  },
  {
    name: "--initial-cluster-state is ignored",
    violation: /has bootstrapped an empty one/,
    options: { initialClusterState: "new" },
  },
  {
    name: "any server that is ahead stops the journal",
    violation: /production is stopped/,
    database: withOrigin({ tables: "", timeline: 0, startedMs: 0 }),
  },
  {
    name: "an append reaches any database",
    violation: /clusters merge/,
    database: (database) => ({ append: (request) => database.append({ ...request, origin: undefined }) }),
  },
  {
    name: "a copy of a server displaces the original",
    violation: /has exited: another server has started/,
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
    violation: /production is stopped/,
    database: withOrigin({ timeline: 0, startedMs: 0 }),
  },
  {
    name: "no server can prove a loss",
    violation: /its journal is not stopped/,
    database: () => ({ stopJournal: async () => {} }),
  },
];

test("a journal cluster keeps its promises under operators' mistakes", async () => {
  for (let seed = 1; seed <= 25; seed++) {
    const { violations } = await runJournalOperator(seed);
    assert.deepEqual(violations, [], `npm run sim -- --journal-operator --seed ${seed}`);
  }
});

test("one seed gives one schedule", async () => {
  assert.deepEqual(await runJournalOperator(7), await runJournalOperator(7));
});

for (const mutation of mutations) {
  test(`the model fails if ${mutation.name}`, async () => {
    for (let seed = 1; seed <= seedsMax; seed++) {
      const { violations } = await runJournalOperator(seed, mutation);
      if (violations.some((text) => mutation.violation.test(text))) return;
    }
    assert.fail(`none of ${seedsMax} seeds reports it`);
  });
}
