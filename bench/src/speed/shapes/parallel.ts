/**
 * `npm run bench -- threads --only parallel`: tests whether one I/O thread helps on two cores. `h2load` reads the
 * pages, because it only decrypts and discards them; a gRPC client takes as much CPU time as the server. `h2load`
 * cannot send a client certificate.
 */
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { RangeRequest, services } from "@etcd-ts/proto";
import type { ProcessCluster } from "@etcd-ts/test";
import { brief } from "../../measuring/comparison.ts";
import { inTurn } from "../../measuring/in-turn.ts";
import { median } from "../../measuring/median.ts";
import { startWithMutualTls } from "./mutual-tls.ts";
import { runTool, type SimpleLoad } from "./simple-load.ts";

const pages = { limit: 500, clients: 4, total: 800 } as const;
const withoutClientCertificates = ["--trusted-ca-file=", "--client-cert-auth=false"];

/**
 * Prints the page rate with 0 and 1 I/O threads, and the p99 of one client's puts during page reads. `put` fills the
 * store.
 */
export async function compareParallel(
  binary: string,
  { put, rounds }: { put: SimpleLoad & { kind: "put"; tool: string }; rounds: number },
): Promise<number> {
  const sides: { cluster: ProcessCluster; rates: number[]; p99s: number[] }[] = [];
  try {
    for (const count of [0, 1]) {
      const flags = [`--io-threads=${count}`, ...withoutClientCertificates];
      const cluster = await startWithMutualTls(binary, { members: 1, flags });
      sides.push({ cluster, rates: [], p99s: [] });
      await runTool(cluster, put);
      await readPages(cluster, put.valueBytes);
    }
    for (let round = 0; round < rounds; round++)
      for (const { cluster, rates } of inTurn(sides, round)) rates.push(await readPages(cluster, put.valueBytes));
    for (let round = 0; round < rounds; round++) {
      for (const { cluster, p99s } of inTurn(sides, round)) {
        const reading = new AbortController();
        const puts = runTool(cluster, { ...put, clients: 1, total: 500 }).finally(() => reading.abort());
        while (!reading.signal.aborted) await readPages(cluster, put.valueBytes, reading.signal);
        p99s.push((await puts).p99Ms);
      }
    }
  } finally {
    for (const { cluster } of sides) await cluster.stop();
  }
  console.log("| I/O threads | pages per second | p99 of puts beside pages, ms |\n| --- | --- | --- |");
  for (const [count, { rates, p99s }] of sides.entries())
    console.log(`| ${count} | ${brief(median(rates)!)} | ${brief(median(p99s)!)} |`);
  return 0;
}

/**
 * Reads pages with `h2load` and returns the pages per second, or 0 if aborted. Rejects if less data arrived than
 * expected, because `h2load` itself ignores gRPC errors.
 */
async function readPages(cluster: ProcessCluster, valueBytes: number, signal?: AbortSignal): Promise<number> {
  const { limit, clients, total } = pages;
  const request = RangeRequest.encode(
    RangeRequest.create({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), limit }),
  );
  const body = join(cluster.dir, "range");
  writeFileSync(body, Uint8Array.of(0, 0, 0, 0, request.length, ...request));
  const args = [
    ...[`--requests=${total}`, `--clients=${clients}`, `--data=${body}`],
    ...["--header=content-type: application/grpc", "--header=te: trailers"],
    `${cluster.members[0]!.clientUrl}${services.KV.Range.path}`,
  ];
  try {
    const { stdout } = await promisify(execFile)("h2load", args, { signal });
    const dataBytes = Number(/\((\d+)\) data/.exec(stdout)?.[1]);
    if (!(dataBytes >= total * limit * valueBytes)) throw new Error(`h2load did not get all pages: ${stdout}`);
    return Number(/([\d.]+) req\/s/.exec(stdout)![1]);
  } catch (error) {
    if (signal?.aborted === true) return 0;
    throw error;
  }
}
