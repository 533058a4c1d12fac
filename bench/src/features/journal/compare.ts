/**
 * Compares journal servers with kine on the same PostgreSQL, and with three Raft members. Each round has fresh
 * deployments.
 */
import type { PostgresProcess } from "@etcd-ts/test";
import { median } from "../../measuring/median.ts";
import { databaseCpuUs, startDatabase, walBytes } from "./database.ts";
import { Deployment, journalServers, kineServers, type StartServer } from "./deployment.ts";
import { PodWrites, type Written, writersMax } from "./pod-writes.ts";
import { printHeading, printRow, type Settings } from "./settings.ts";

/** Enough for the first checkpoint, which would otherwise dominate a load of a few seconds. */
const warmUpUpdates = 16_000;

interface Running {
  readonly deployment: Deployment;
  readonly pods: PodWrites;
  readonly seconds: number;
}

/** The loads by name. They run in this order, so that the store is still small during the single-client loads. */
const loads = {
  "update-1": ({ pods, seconds }) => pods.run({ kind: "update", writers: 1, seconds: seconds / 2 }),
  "create-1": ({ pods, seconds }) => pods.run({ kind: "create", writers: 1, seconds: seconds / 2 }),
  "watch-same": ({ pods, deployment, seconds }) => pods.watch(deployment.clients[0]!, { seconds: seconds / 2 }),
  "watch-other": ({ pods, deployment, seconds }) => pods.watch(deployment.clients[1]!, { seconds }),
  "update-64": ({ pods, seconds }) => pods.run({ kind: "update", writers: writersMax, seconds }),
  "create-64": ({ pods, seconds }) => pods.run({ kind: "create", writers: writersMax, seconds }),
} satisfies Record<string, (running: Running) => Promise<Written>>;
type LoadName = keyof typeof loads;

const allLoads = Object.keys(loads) as LoadName[];
const oneServerLoads = allLoads.filter((load) => load !== "watch-other");
const sides = [
  { name: "journal-1", engine: "journal", servers: 1, loads: oneServerLoads },
  { name: "kine-1", engine: "kine", servers: 1, loads: oneServerLoads },
  { name: "kine-2", engine: "kine", servers: 2, loads: ["watch-other"] },
  { name: "journal-3", engine: "journal", servers: 3, loads: allLoads },
  { name: "raft-3", engine: "raft", servers: 3, loads: allLoads },
] as const;
type Side = (typeof sides)[number];

/** The names of the compared deployments, which `--only` accepts. */
export const comparedNames = sides.map(({ name }) => name);

/**
 * Runs the comparison and prints the medians of its rounds. If no kine binary is given, the rows for kine are omitted.
 */
export async function compare(settings: Settings): Promise<void> {
  const chosen = sides.filter(
    ({ name, engine }) => settings.wants(name) && (engine !== "kine" || settings.kine !== undefined),
  );
  if (chosen.length === 0) return;
  const rounds = new Map<string, number[][]>();
  const postgres = await startDatabase();
  try {
    for (let round = 0; round < settings.rounds; round++) {
      for (const side of round % 2 === 0 ? chosen : chosen.toReversed()) {
        for await (const { row, figures } of measureSide(side, { postgres, settings }))
          rounds.set(row, [...(rounds.get(row) ?? []), figures]);
      }
    }
  } finally {
    await postgres.stop();
  }
  printHeading(
    "load",
    "servers",
    "per second",
    "p50 ms",
    "p99 ms",
    "server CPU µs",
    "database CPU µs",
    "database WAL bytes",
  );
  for (const [load, name] of allLoads.flatMap((load) => chosen.map(({ name }) => [load, name]))) {
    const figures = rounds.get(`${load} ${name}`);
    if (figures !== undefined)
      printRow(load, name, ...figures[0]!.map((_, at) => median(figures.map((round) => round[at]!))));
  }
}

async function* measureSide(side: Side, { postgres, settings }: { postgres: PostgresProcess; settings: Settings }) {
  const { ours, kine = "", seconds } = settings;
  const isRaft = side.engine === "raft";
  const deployment = await (isRaft ? Deployment.onRaft(ours, side.servers) : Deployment.onDatabase(postgres));
  try {
    const start: StartServer = side.engine === "kine" ? kineServers(kine) : journalServers(ours);
    while (deployment.servers.length < side.servers)
      await deployment.add(await start(postgres.url(deployment.database)));
    const pods = new PodWrites(deployment.clients);
    await pods.prepare();
    if (side.name !== "kine-2") {
      for (let count = 0; count < warmUpUpdates; )
        count += (await pods.run({ kind: "update", writers: writersMax, seconds: seconds / 2 })).count;
      await pods.watch(deployment.clients[0]!, { seconds: seconds / 2 });
    }
    const used = async () =>
      isRaft ? [deployment.cpuUs] : [deployment.cpuUs, databaseCpuUs(postgres), await walBytes(postgres)];
    for (const load of side.loads) {
      const before = await used();
      const { count, perSecond, p50Ms, p99Ms } = await loads[load]({ deployment, pods, seconds });
      const perWrite = (await used()).map((after, at) => (after - before[at]!) / count);
      yield { row: `${load} ${side.name}`, figures: [perSecond, p50Ms, p99Ms, ...perWrite] };
    }
    await pods.verify(deployment.clients.at(-1)!);
  } catch (error) {
    throw new Error(`${side.name}: ${(error as Error).message}`, { cause: error });
  } finally {
    await deployment.stop();
  }
}
