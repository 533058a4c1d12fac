/**
 * A program that writes numbered keys through a Service and keeps a lease alive, until its standard input closes. It
 * then prints a `WriterReport`. Its argument is a `WriterTarget` as JSON. The client is a plain gRPC client, which
 * repeats no request.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { EtcdClient, eventually, type Message } from "../../harness/index.ts";
import type { WriterReport, WriterTarget } from "./release.ts";

const paceMs = 100;
const callTimeoutMs = 5_000;

const { endpoint, password, tls }: WriterTarget = JSON.parse(process.argv[2]!);
const files = tls && { ca: Buffer.from(tls.ca), cert: Buffer.from(tls.cert), key: Buffer.from(tls.key) };
const client = new EtcdClient(endpoint, files);
const call = (method: string, request: Message) => eventually(method, () => client.call(method, request), 300_000);

if (password !== undefined) client.token = (await call("Auth.Authenticate", { name: "root", password })).token;
const { ID } = await call("Lease.LeaseGrant", { TTL: 60 });
const prefix = `written/${ID}/`;
await call("KV.Put", { key: Buffer.from(`${prefix}leased`), lease: ID });
const renewals = setInterval(() => {
  const stream = client.stream("Lease.LeaseKeepAlive").on("error", () => {});
  stream.resume().end({ ID });
}, 5_000);
console.log("started");

const input = process.stdin.resume();
const acknowledged = [`${prefix}leased`];
let failedCount = 0;
let longestPauseMs = 0;
let lastMs = performance.now();

// The loop ends only after a success, so that a pause at the end is measured too.
for (let number = 0, hasFailed = false; !input.readableEnded || hasFailed; number++) {
  const key = `${prefix}${number}`;
  hasFailed = await client.call("KV.Put", { key: Buffer.from(key) }, callTimeoutMs).then(
    () => false,
    (error) => {
      console.error(`${new Date().toISOString()} ${error}`);
      return true;
    },
  );
  if (hasFailed) failedCount++;
  else {
    acknowledged.push(key);
    longestPauseMs = Math.max(longestPauseMs, Math.round(performance.now() - lastMs));
    lastMs = performance.now();
  }
  await sleep(paceMs);
}

const { kvs } = await call("KV.Range", { key: Buffer.from(prefix), rangeEnd: Buffer.from(`${prefix}~`) });
const stored = new Set(kvs.map(({ key }: Message) => String(key)));
const lost = acknowledged.filter((key) => !stored.has(key));
const report: WriterReport = { acknowledgedCount: acknowledged.length, failedCount, longestPauseMs, lost };
console.log(JSON.stringify(report));

clearInterval(renewals);
client.close();
