/**
 * `npm run bench -- browse [--other BINARY] [--keys 1000000]`: lists 1,000 folders, and finds one key in each by a
 * pattern. `--other` is a server without the Browse service, for which the client reads ranges instead.
 */
import assert from "node:assert/strict";
import { EtcdClient, type OpenTelemetry, op } from "@etcd-ts/client";
import { numberOption, parseOptions, ServerProcess, textOption } from "@etcd-ts/test";
import { runCommand } from "../measuring/command.ts";
import { brief, markdownTable } from "../measuring/comparison.ts";
import { median } from "../measuring/median.ts";

const folderCount = 1_000;
const batchKeys = 100;
const rounds = 5;
const value = "x".repeat(256);

const listings = {
  folders: (client: EtcdClient) => client.list("tenants/"),
  pattern: (client: EtcdClient) => client.match("tenants/*/plan"),
};

/** Runs the command and returns its exit code. `ours` is the server to measure. */
export function main(args: readonly string[], ours: string): Promise<number> {
  return runCommand(async () => {
    const options = parseOptions(args, ["other", "keys"]);
    const rows: string[][] = [];
    for (const [name, binary] of Object.entries({ "etcd-ts": ours, other: textOption(options, "other", "") })) {
      if (binary === "") continue;
      const server = await ServerProcess.start({ binary });
      const measuring = measure(server.endpoint, numberOption(options, "keys", 1_000_000));
      for (const row of await measuring.finally(() => server.stop())) rows.push([name, ...row]);
    }
    console.log(markdownTable(["server", "listing", "writes", "requests", "median, ms"], rows));
  });
}

async function measure(endpoints: string, keyCount: number): Promise<string[][]> {
  let requestCount = 0;
  const span = { setAttribute() {}, setStatus() {}, end: () => void requestCount++ };
  const trace = { setSpan() {}, getTracer: () => ({ startSpan: () => span }) };
  const openTelemetry: OpenTelemetry = { context: { active() {} }, propagation: { inject() {} }, trace };
  await using reader = new EtcdClient({ endpoints, openTelemetry });
  await using writer = new EtcdClient({ endpoints });
  await fill(writer, keyCount / folderCount);

  const rows: string[][] = [];
  for (const writes of ["none", "one at a time"]) {
    let isOver = writes === "none";
    const writing = (async () => {
      while (!isOver) await writer.put("other", value);
    })();

    for (const [name, list] of Object.entries(listings)) {
      const timesMs: number[] = [];
      requestCount = 0;
      while (timesMs.length < rounds) timesMs.push(await time(list(reader)));
      rows.push([name, writes, String(requestCount / rounds), brief(median(timesMs)!)]);
    }
    isOver = true;
    await writing;
  }
  return rows;
}

async function fill(client: EtcdClient, keysPerFolder: number): Promise<void> {
  for (let folder = 0; folder < folderCount; folder++) {
    const names = Array.from({ length: keysPerFolder }, (_, at) => (at === 0 ? "plan" : `${at % 2 ? "a" : "z"}/${at}`));
    const puts = names.map((name) => op.put(`tenants/${folder}/${name}`, value));
    const batches = Array.from({ length: Math.ceil(puts.length / batchKeys) }, (_, at) => at * batchKeys);
    await Promise.all(batches.map((start) => client.do(...puts.slice(start, start + batchKeys)).commit()));
  }
}

async function time(items: AsyncIterable<unknown>): Promise<number> {
  const startMs = performance.now();
  let count = 0;
  for await (const _ of items) count++;
  assert.equal(count, folderCount);
  return performance.now() - startMs;
}
