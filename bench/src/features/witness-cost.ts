/**
 * `npm run bench -- witness [--seconds S --rounds N --latency-ms MS]`: put throughput of two members with a witness,
 * healthy and degraded, compared with two members without one. The witness is `minio` from PATH, behind a proxy that
 * adds the latency to each round trip.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { EtcdClient, services } from "@etcd-ts/client";
import { eventually, Link, numberOption, openMinio, parseOptions, useTestCredentials } from "@etcd-ts/test";
import { loads } from "../generator/loads.ts";
import { measure } from "../measuring/measurement.ts";
import { median } from "../measuring/median.ts";
import { startCluster, targetOf } from "../measuring/servers.ts";

/** The kinds of cluster that are compared. Each is named after the witness state that the cluster must report. */
const kinds = ["none", "ready", "degraded"] as const;
type Kind = (typeof kinds)[number];

/** Runs the benchmark and prints its figures. */
export async function main(args: readonly string[], binary: string): Promise<void> {
  const options = parseOptions(args, ["seconds", "rounds", "latency-ms"]);
  const seconds = numberOption(options, "seconds", 6);
  useTestCredentials();
  const dir = mkdtempSync(join(tmpdir(), "etcd-bench-witness-"));
  const minio = await openMinio(dir);
  const link = await Link.open(() => minio.port);
  link.delayMs = numberOption(options, "latency-ms", 50) / 2;
  const rates: Record<Kind, number[]> = { none: [], ready: [], degraded: [] };
  try {
    for (let round = 0; round < numberOption(options, "rounds", 3); round++) {
      for (const at of kinds.keys()) {
        const kind = kinds[(at + round) % kinds.length]!;
        rates[kind].push(await measurePuts(kind, { binary, seconds, url: minio.urlAt(link.port) }));
      }
    }
  } finally {
    link.close();
    await minio.stop();
    rmSync(dir, { recursive: true, force: true });
  }
  for (const kind of kinds) {
    const rate = median(rates[kind])!;
    const all = rates[kind].map(Math.round).join(", ");
    console.log(
      `witness ${kind}: ${Math.round(rate)} puts/s (${all}), ${(rate / median(rates.none)!).toFixed(3)} times`,
    );
  }
}

/** Starts a two-member cluster of the given kind, and returns the put throughput of its leader, per second. */
async function measurePuts(
  kind: Kind,
  { binary, seconds, url }: { binary: string; seconds: number; url: string },
): Promise<number> {
  const cluster = await startCluster(binary, { members: 2, flags: kind === "none" ? [] : ["--witness-url", url] });
  const leader = cluster.processes[0]!;
  const client = new EtcdClient({ endpoints: leader.endpoint });
  const reach = (state: Kind) =>
    eventually(
      `the witness is ${state}`,
      async () => (await client.call(services.Witness.Status, {})).state === state || undefined,
    );
  try {
    if (kind === "degraded") await reach("ready").then(() => cluster.processes[1]!.kill());
    await reach(kind);
    const load = loads.find(({ name }) => name === "put-256")!;
    const { figures } = await measure(targetOf(leader), {
      client: "wire",
      warmUpSeconds: 2,
      fill: false,
      load,
      seconds,
    });
    return figures.throughput!;
  } finally {
    client.close();
    await cluster.stop();
  }
}
