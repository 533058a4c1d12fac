/**
 * Fills each server with `effort.bigStoreKeys` keys, then measures its memory, count-only ranges, paginated ranges and
 * restart time. The fill runs once. The ranges and the restarts alternate between the servers.
 */
import { rmSync } from "node:fs";
import { bigStoreLoads, type Load } from "../generator/loads.ts";
import { addResidents } from "../generator/resident-clients.ts";
import { inTurn } from "../measuring/in-turn.ts";
import { type Measurement, measure, residentMb } from "../measuring/measurement.ts";
import { type Binaries, type Effort, type Side, sides, startServer, targetOf } from "../measuring/servers.ts";
import { type Row, rowOf } from "./report.ts";

type Server = Awaited<ReturnType<typeof startServer>>;

/** Runs all of `bigStoreLoads` on etcd-ts and on Go etcd, and returns one row per load. */
export async function measureBigStore({ binaries, effort }: { binaries: Binaries; effort: Effort }): Promise<Row[]> {
  const servers = {} as Record<Side, Server>;
  const present = sides.filter((side) => binaries[side] !== undefined);
  const run = (side: Side, load: Load, seconds = effort.seconds): Promise<Measurement> =>
    measure(targetOf(servers[side]), {
      ...effort,
      load: { ...load, keyCount: effort.bigStoreKeys },
      fill: false,
      seconds,
    });
  const alternating = async (
    load: { name: string },
    measureOnce: (side: Side) => Promise<Measurement>,
  ): Promise<Row> => {
    const rounds = noRounds();
    for (let round = 0; round < effort.rounds; round++)
      for (const side of inTurn(present, round)) rounds[side].push(await measureOnce(side));
    return rowOf(load.name, rounds);
  };

  try {
    const fill = noRounds();
    const memory = noRounds();
    for (const side of present) {
      servers[side] = await startServer(binaries[side]!);
      await addResidents([servers[side].endpoint]);
      fill[side].push(await run(side, bigStoreLoads.fill, 0));
      memory[side].push({ figures: { rssMb: residentMb(targetOf(servers[side])) }, generatorBusy: 0 });
    }

    return [
      rowOf(bigStoreLoads.fill.name, fill),
      rowOf(bigStoreLoads.memory.name, memory),
      await alternating(bigStoreLoads.count, (side) => run(side, bigStoreLoads.count)),
      await alternating(bigStoreLoads.page, (side) => run(side, bigStoreLoads.page)),
      await alternating(bigStoreLoads.restart, async (side) => {
        await servers[side].kill("SIGTERM");
        const begun = performance.now();
        servers[side] = await startServer(binaries[side]!, { dataDir: servers[side].dataDir });
        return restartOf(servers[side], performance.now() - begun);
      }),
    ];
  } finally {
    for (const server of Object.values(servers)) {
      await server.stop();
      rmSync(server.dataDir, { recursive: true, force: true });
    }
  }
}

function noRounds(): Record<Side, Measurement[]> {
  return { ours: [], etcd: [] };
}

function restartOf(server: Server, tookMs: number): Measurement {
  const figures = { throughput: 1_000 / tookMs, p50Ms: tookMs, p99Ms: tookMs, rssMb: residentMb(targetOf(server)) };
  return { figures, generatorBusy: 0 };
}
