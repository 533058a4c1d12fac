/**
 * Measures one member's capacity on this machine: its largest value, and the cost of keys, watchers, leases and
 * connections. Each part has its own server, so that their memory figures are independent.
 */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { PutRequest, services, WatchCreateRequest, WatchRequest, WatchResponse } from "@etcd-ts/proto";
import type { GrpcClient } from "@etcd-ts/wire";
import { bin, defineSuite, type OptionValues, processFigures, ServerProcess } from "../../harness/index.ts";
import { bytes, call, open } from "./stall-meter.ts";

const mebibyte = 1024 * 1024;
const quota = ["--quota-backend-bytes", String(32 * 1024 * mebibyte)];
const putPath = "/etcdserverpb.KV/Put";
/** The number of concurrent calls while a store is filled. */
const callsAhead = 256;
const shortTtlSeconds = 30;
const { LeaseGrant, LeaseLeases } = services.Lease;

interface Part {
  readonly flags?: readonly string[];
  run(server: ServerProcess, client: GrpcClient): Promise<string>;
}

const defaults = { exec: bin("etcd"), keys: 3_000_000, watchers: 200_000, leases: 200_000, connections: 5_000 };

function partsOf(options: OptionValues<typeof defaults>): Record<string, Part> {
  const { exec: binary, keys, watchers, leases, connections } = options;
  assert.ok(Math.min(keys, watchers, leases, connections) > 0, "every count must be at least 1");

  return {
    value: { run: (_, client) => largestValue(client, 4 * mebibyte) },
    "value-raised": {
      flags: ["--max-request-bytes", String(1024 * mebibyte)],
      run: (_, client) => doubledValue(client, 512 * mebibyte),
    },
    keys: { run: (server, client) => fillKeys(server, { binary, client, count: keys }) },
    watchers: { run: (server, client) => addWatchers(server, { client, count: watchers }) },
    leases: { run: (server, client) => grantLeases(server, { client, count: leases }) },
    connections: { run: (server, client) => connect(server, { client, count: connections }) },
  };
}

/** Finds the exact size of the largest value that a server with default flags accepts for a one-byte key. */
async function largestValue(client: GrpcClient, most: number): Promise<string> {
  let accepted = 0;
  let refused = most;
  let reason = "";
  while (refused - accepted > 1) {
    const size = Math.floor((accepted + refused) / 2);
    try {
      await put(client, "v", new Uint8Array(size));
      accepted = size;
    } catch (error) {
      [refused, reason] = [size, String(error)];
    }
  }

  assert.match(reason, /request is too large/);
  assert.ok(Math.abs(accepted - 1.5 * mebibyte) < 1024, `the limit is ${accepted} bytes instead of about 1.5 MiB`);
  return `${accepted} bytes; one more: ${reason}`;
}

async function doubledValue(client: GrpcClient, most: number): Promise<string> {
  const taken: string[] = [];
  for (let size = 16 * mebibyte; size <= most; size *= 2) {
    const begun = performance.now();
    try {
      await put(client, "v", new Uint8Array(size));
    } catch (error) {
      // The actual maximum depends on the machine, but the flag must have raised the limit.
      if (taken.length === 0) throw error;
      return `${taken.join(", ")}; ${size / mebibyte} MiB: ${String(error)}`;
    }
    taken.push(`${size / mebibyte} MiB in ${since(begun)}`);
  }
  return taken.join(", ");
}

async function fillKeys(
  server: ServerProcess,
  { binary, client, count }: { binary: string; client: GrpcClient; count: number },
): Promise<string> {
  const value = new Uint8Array(256).fill(120);
  const begun = performance.now();
  await inParallel(count, (index) => put(client, `limits/${String(index).padStart(12, "0")}`, value));
  const took = since(begun);
  const { dataDir } = server;
  const memory = memoryOf(server);
  await server.kill("SIGTERM");
  const restarted = performance.now();
  const again = await ServerProcess.start({ binary, flags: quota, dataDir, startTimeoutMs: 120_000 });
  const restart = `served again after ${since(restarted)}, ${memoryOf(again)} MB then`;
  await again.stop();
  return `${count} keys of 256 bytes in ${took}: ${memory} MB; ${restart}`;
}

/** Watches one key per watcher over ten streams, and measures the latency from a put to its event. */
async function addWatchers(
  server: ServerProcess,
  { client, count }: { client: GrpcClient; count: number },
): Promise<string> {
  const before = memoryOf(server);
  const begun = performance.now();
  let created = 0;
  let gotEvent = () => {};
  await new Promise<void>((resolve, reject) => {
    const onMessage = (message: Uint8Array): void => {
      const response = WatchResponse.decode(message);
      if (response.created && ++created === count) resolve();
      if (response.events.length > 0) gotEvent();
    };
    const onEnd = ({ message }: { message: string }): void => reject(new Error(`a watch stream ended: ${message}`));
    const streams = Array.from({ length: 10 }, () =>
      client.stream("/etcdserverpb.Watch/Watch", {}, { onMessage, onEnd }),
    );
    for (let index = 0; index < count; index++) {
      const createRequest = WatchCreateRequest.create({ key: bytes(`watched/${index}`) });
      streams[index % streams.length]?.send(WatchRequest.encode(WatchRequest.create({ createRequest })));
    }
  });
  const took = since(begun);
  const memory = memoryOf(server) - before;
  const delays: number[] = [];
  for (let round = 0; round < 200; round++) {
    const started = performance.now();
    const event = new Promise<void>((resolve) => {
      gotEvent = resolve;
    });
    await put(client, `watched/${(round * 7919) % count}`, bytes("x"));
    await event;
    delays.push(performance.now() - started);
  }
  const median = delays.sort((a, b) => a - b)[100] ?? 0;
  return `${count} watchers in ${took}: ${memory} MB; from a put to its event ${median.toFixed(1)} ms at the median`;
}

/**
 * Measures the memory of `count` long leases. Then grants `count` short leases, and measures how late the last one
 * expires.
 */
async function grantLeases(
  server: ServerProcess,
  { client, count }: { client: GrpcClient; count: number },
): Promise<string> {
  const grant = async (ttl: number): Promise<void> => {
    await call(client, LeaseGrant.path, LeaseGrant.request.encode(LeaseGrant.request.create({ ttl })));
  };
  const before = memoryOf(server);
  const begun = performance.now();
  await inParallel(count, () => grant(3600));
  const took = since(begun);
  const memory = memoryOf(server) - before;
  await inParallel(count, () => grant(shortTtlSeconds));
  const dueMs = performance.now() + shortTtlSeconds * 1000;
  const list = LeaseLeases.request.encode(LeaseLeases.request.create({}));
  await sleep(shortTtlSeconds * 1000);
  while (LeaseLeases.response.decode(await call(client, LeaseLeases.path, list)).leases.length > count)
    await sleep(100);
  return (
    `${count} leases in ${took}: ${memory} MB; ` +
    `the last of as many that expire together was gone ${since(dueMs)} late`
  );
}

async function connect(
  server: ServerProcess,
  { client, count }: { client: GrpcClient; count: number },
): Promise<string> {
  const before = memoryOf(server);
  const begun = performance.now();
  const clients: GrpcClient[] = [];
  await inParallel(count, async (index) => {
    const another = open(server.endpoint);
    clients.push(another);
    await put(another, `connection/${index}`, bytes("x"));
  });
  const response = `${count} connections in ${since(begun)}: ${memoryOf(server) - before} MB`;
  await put(client, "still", bytes("serves"));
  for (const one of clients) one.close();
  return response;
}

async function inParallel(count: number, run: (index: number) => Promise<void>): Promise<void> {
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < count) await run(next++);
  };
  await Promise.all(Array.from({ length: callsAhead }, work));
}

async function put(client: GrpcClient, key: string, value: Uint8Array): Promise<void> {
  await call(client, putPath, PutRequest.encode(PutRequest.create({ key: bytes(key), value })));
}

function since(begunMs: number): string {
  return `${((performance.now() - begunMs) / 1000).toFixed(1)} s`;
}

function memoryOf({ pid }: ServerProcess): number {
  return Math.round(processFigures(pid).rssBytes / 1e6);
}

/** Runs the limits suite, and returns the exit code. */
export const main = defineSuite({
  name: "limits",
  options: defaults,
  checks: ({ options }) =>
    Object.entries(partsOf(options)).map(([name, { flags = [], run }]) => ({
      name,
      timeoutMs: 60 * 60_000,
      run: async ({ defer }) => {
        const server = await ServerProcess.start({ binary: options.exec, flags: [...quota, ...flags] });
        const client = open(server.endpoint);
        defer(() => server.stop());
        defer(() => client.close());

        return await run(server, client);
      },
    })),
});
