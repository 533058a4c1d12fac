/**
 * `node bench/dist/features/request-id-cost.js [--rounds 45] [--before FOLDER]`: small puts from the TypeScript client
 * with and without request IDs, in short alternating rounds on three members. `--before` names the built tree of an
 * earlier release, whose client and server are then the base of the ratios.
 */
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import * as currentClient from "@etcd-ts/client";
import { bin, numberOption, type ProcessCluster, parseOptions } from "@etcd-ts/test";
import { median } from "../measuring/median.ts";
import { cpuUsOf, startCluster } from "../measuring/servers.ts";

const options = parseOptions(process.argv.slice(2), ["rounds", "before"]);
const writersPerMember = 21;
const keyCount = 1_000;
const value = "x".repeat(256);
const warmUpMs = 10_000;
const roundMs = 500;
/** Lets a cluster commit its store before the next one is measured. */
const pauseMs = 150;

interface Round {
  readonly perSecond: number;
  readonly cpuUs: number;
}

/** A cluster, a client for each of its members, and their results. */
interface Side {
  readonly name: string;
  readonly cluster: ProcessCluster;
  readonly clients: readonly currentClient.EtcdClient[];
  readonly rounds: Round[];
}

async function startSide(name: string, { root, requestIds }: { root?: string; requestIds?: boolean }): Promise<Side> {
  const cluster = await startCluster(root === undefined ? bin("etcd") : join(root, "bin/etcd"), { members: 3 });
  const { EtcdClient }: typeof currentClient =
    root === undefined ? currentClient : await import(pathToFileURL(join(root, "packages/client/dist/index.js")).href);

  // Without the random source, each client would begin at any member, and that choice would decide the result.
  const all = cluster.members.map(({ endpoint }) => endpoint);
  const settings = { ports: { random: () => 0 }, ...(requestIds !== undefined && { requestIds }) };
  const clients = all.map(
    (_, at) => new EtcdClient({ endpoints: [...all.slice(at), ...all.slice(0, at)], ...settings }),
  );
  return { name, cluster, clients, rounds: [] };
}

async function runRound({ cluster, clients }: Side, durationMs: number): Promise<Round> {
  const cpuNowUs = () => cpuUsOf(cluster) + process.cpuUsage().user + process.cpuUsage().system;
  const cpuBeforeUs = cpuNowUs();
  const startMs = performance.now();

  let count = 0;
  const write = async (client: currentClient.EtcdClient) => {
    while (performance.now() < startMs + durationMs) await client.put(`key/${count++ % keyCount}`, value);
  };
  await Promise.all(clients.flatMap((client) => Array.from({ length: writersPerMember }, () => write(client))));
  const perSecond = (1_000 * count) / (performance.now() - startMs);

  await sleep(pauseMs);
  return { perSecond, cpuUs: (cpuNowUs() - cpuBeforeUs) / count };
}

function describeSide({ name, rounds }: Side, base: Side): string {
  const figure = (field: keyof Round) => {
    const ratio = median(rounds.map((round, at) => round[field] / base.rounds[at]![field]))!;
    return `${Math.round(median(rounds.map((round) => round[field]))!)} (${ratio.toFixed(3)})`;
  };
  return `${name}: ${figure("perSecond")} puts/s, ${figure("cpuUs")} µs of CPU time per put, with the client`;
}

const sides: Side[] = [];
try {
  const { before } = options;
  if (typeof before === "string") sides.push(await startSide("before", { root: resolve(before) }));
  sides.push(await startSide("without IDs", { requestIds: false }));
  sides.push(await startSide("with IDs", { requestIds: true }));
  for (const side of sides) await runRound(side, warmUpMs);

  for (let round = 0; round < numberOption(options, "rounds", 45); round++) {
    const first = round % sides.length;
    for (const side of [...sides.slice(first), ...sides.slice(0, first)])
      side.rounds.push(await runRound(side, roundMs));
  }
  for (const side of sides) console.log(describeSide(side, sides[0]!));
} finally {
  for (const { clients, cluster } of sides) {
    await Promise.all(clients.map((client) => client.close()));
    await cluster.stop();
  }
}
