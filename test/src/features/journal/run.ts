/**
 * `npm run suite -- journal [chaos|http|checks|events|grpc…]`: tests the journal on a real PostgreSQL. `README.md`
 * lists the options.
 */

import { type Check, defineSuite, kubeApiServer, PostgresProcess, type SuiteContext } from "../../harness/index.ts";
import { checkersFail, detectsLoss, journalFaultNames, survivesFaults } from "../../resilience/chaos/index.ts";
import { databaseChecks } from "./database-check.ts";
import { embeddedChecks, guestChecks } from "./embedded-check.ts";
import { eventChecks } from "./events/index.ts";
import { checkFailover } from "./failover-check.ts";
import type { ChecksOn } from "./journal-fixture.ts";
import { checkKubernetes } from "./kubernetes-check.ts";
import { recordingChecks } from "./recording-checks.ts";
import { checkReleasedJournal } from "./released-journal-check.ts";
import { serverChecks } from "./servers-check.ts";
import { openTestDatabase } from "./test-database.ts";

const sampledFaults = ["wipe the leader", "promote the standby"];
const roundTimeoutMs = 20 * 60_000;

/** Runs the journal suite, and returns the exit code. */
export const main = defineSuite({
  name: "journal",
  options: { all: false, seed: Date.now() % 1_000_000, times: 1, root: "" },
  allowPositionals: true,
  concurrency: 3,
  checks({ options, positionals, isSample, fixture }) {
    const recordings = recordingChecks({ isAll: options.all, isSample, fixture });
    const events = eventChecks(options.root);
    const parts = new Map([
      ["chaos", () => chaosChecks(options, isSample)],
      ["http", recordings.http],
      ["checks", () => [...postgresChecks(fixture), ...events.filter(({ isInSample }) => isInSample)]],
      ["events", () => events],
      ["grpc", recordings.grpc],
    ]);

    const names = [...parts.keys()];
    const selected = (positionals.length > 0 ? positionals : names).flatMap((name) => {
      const checks = parts.get(name);
      if (checks === undefined) throw new Error(`"${name}" is not one of ${names.join(", ")}`);
      return checks();
    });
    return [...new Set(selected)];
  },
});

function chaosChecks({ all, seed, times }: { all: boolean; seed: number; times: number }, isSample: boolean): Check[] {
  if (times === 0) throw new Error("--times must be at least 1");

  const defaultFaults = isSample ? sampledFaults : [];
  const round = (title: string, run: typeof survivesFaults): Check => ({
    name: `chaos with seed ${seed}, ${title}`,
    timeoutMs: roundTimeoutMs * times,
    run: ({ parts, print }) => run({ seed, times, only: parts.length > 0 ? parts : defaultFaults, print }),
  });

  return [
    { ...round("synchronous standby", survivesFaults), parts: journalFaultNames },
    round("asynchronous standby", detectsLoss),
    { ...round("a loss that no server saw", checkersFail), isOnDemand: !all },
  ];
}

function postgresChecks(fixture: SuiteContext["fixture"]): Check[] {
  const postgres = fixture(() => PostgresProcess.start({ fsync: "off" }));
  return [
    ...inLane("servers", { checks: serverChecks, open: postgres }),
    ...inLane("embedded", { checks: embeddedChecks, open: postgres }),
    ...inLane("database", { checks: { ...databaseChecks, ...guestChecks }, open: fixture(openTestDatabase) }),
    { name: "kube-apiserver loses no acknowledged write", needs: [kubeApiServer], run: checkKubernetes },
    { name: "a journal of 0.3.0 opens and accepts writes", run: checkReleasedJournal },
    { name: "a database failover fails no write", run: checkFailover },
  ];
}

function inLane<Fixture>(
  lane: string,
  { checks, open }: { checks: ChecksOn<Fixture>; open: () => Promise<Fixture> },
): Check[] {
  return Object.entries(checks).map(([title, run]) => ({
    name: `${lane}: ${title}`,
    lane,
    run: async (context) => run(context, await open()),
  }));
}
