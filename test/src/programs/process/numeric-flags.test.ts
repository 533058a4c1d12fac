/**
 * Runs three-member clusters with generated values for every numeric and duration flag. Each member gets its own
 * values, so three clusters cover every boundary value of every flag. `FLAG_CLUSTERS` sets the number of clusters, and
 * `FLAG_SEED` the seed.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { type FlagRow, flagRows } from "@etcd-ts/server/testing";
import { type ClusterMember, eventually, type Message, ProcessCluster, SeededRandom } from "../../harness/index.ts";

const clusterCount = Number(process.env["FLAG_CLUSTERS"] ?? 3);
const random = new SeededRandom(Number(process.env["FLAG_SEED"] ?? 1));

const beyond32Bits = ["2147483648", "4294967297", "9007199254740993", "9223372036854775807"];
const boundaries: Partial<Record<FlagRow["kind"], readonly string[]>> = {
  unsigned: ["0", "1", "3", ...beyond32Bits, "18446744073709551615"],
  signed: ["0", "1", "-1", ...beyond32Bits, "-9223372036854775808"],
  uint32: ["0", "1", "2147483648", "4294967295"],
  duration: ["0", "1ns", "500us", "271.5ms", "-1s", "596h31m23.648s", "1193h2m47.297s", "2562047h"],
};

/**
 * Map from a flag to the values to test in place of `boundaries`.
 * For these flags, some boundary values are invalid, or would rightly make a member refuse or delay the test's
 * requests.
 */
const restricted: Readonly<Record<string, readonly string[]>> = {
  "quota-backend-bytes": ["0", "-1", "33554433", ...beyond32Bits],
  "max-request-bytes": ["1001", ...beyond32Bits, "18446744073709551615"],
  "max-txn-ops": ["1", "3", ...beyond32Bits],
  "target-voters": ["0", "4294967295"],
  "min-voters": ["1", "3", "2147483648", "4294967295"],
  // Only 0 is tested, because any other value needs --join.
  "bootstrap-expect": ["0"],
  "max-concurrent-streams": ["0", "3", "2147483648", "4294967295"],
  "compaction-batch-limit": ["0", "-1", "101", ...beyond32Bits],
  "compact-hash-check-time": ["1ns", "271.5ms", "596h31m23.648s", "2562047h"],
  "grpc-keepalive-timeout": ["0", "-1s", "30000.5ms", "596h31m23.648s", "2562047h"],
  "self-signed-cert-validity": ["1", "30", "8000", "300000", ...beyond32Bits],
  // The flag table declares `auto-compaction-retention` as a string, because its unit depends on another flag.
  "auto-compaction-retention": ["0", "1", "1.5h", "596h31m23.648s", "2562047h", "2147483648"],
};

/**
 * The two timing flags, which depend on each other and must be equal on all members. `timings` lists non-round and
 * extreme pairs of values for them.
 */
const timingFlags = ["heartbeat-interval", "election-timeout"];
const timings = [
  [53, 521],
  [1, 1001],
  [333, 3333],
  [10_000, 50_000],
  [49, 271],
];

/** Flags that enable optional features, without which some of the numeric flags would have no effect. */
const features = ["--feature-gates=CompactHashCheck=true", "--peer-auto-tls", "--enable-v2"];

const rows = [...flagRows.values()].filter(
  ({ name, kind, status, only04, twinOf }) =>
    (kind in boundaries || name in restricted) &&
    status !== "later" &&
    !only04 &&
    !twinOf &&
    !timingFlags.includes(name),
);

/**
 * Yields a flag's test values endlessly, in seeded order. For a flag that is not in `restricted`, each pass over the
 * values adds one random value.
 */
function* valuesOf({ name, kind }: FlagRow): Generator<string, never> {
  for (;;) {
    const arbitrary = kind === "duration" ? `${1 + random.below(2 ** 31)}us` : `${1 + random.below(100_000)}`;
    yield* random.shuffled(restricted[name] ?? [...boundaries[kind]!, arbitrary]);
  }
}

const sources = rows.map((row) => ({ name: row.name, values: valuesOf(row) }));
const bytes = (text: string) => Buffer.from(text);

/** Retries an RPC until it succeeds, because a short election timeout causes leader changes on a busy machine. */
const call = ({ client }: ClusterMember, method: string, request: Message) =>
  eventually<Message>(method, () => client.call(method, request));

/**
 * Exercises the features that the flags configure: writes, transactions, leases, watch progress notifications and
 * compaction.
 */
async function exercise(member: ClusterMember): Promise<void> {
  const key = bytes(member.name);
  const watch = member.client.stream("Watch.Watch").on("error", () => {});
  const responses: Message[] = [];
  const startedMs = performance.now();
  watch.on("data", (response) => responses.push(response));
  watch.write({ createRequest: { key, progressNotify: true } });
  await once(watch, "data");
  const { ID: lease } = await call(member, "Lease.LeaseGrant", { TTL: 600 });
  for (let count = 0; count < 8; count++) await call(member, "KV.Put", { key, value: bytes(`${count}`), lease });
  const { header } = await call(member, "KV.Txn", { success: [{ requestPut: { key, value: bytes("last") } }] });
  const lastValue = () => responses.flatMap(({ events }) => events).at(-1)?.kv.value;
  await eventually("the watch reports the last put", async () => String(lastValue()) === "last" || undefined);
  await call(member, "KV.Compact", { revision: header.revision });
  await eventually("the compaction ends", async () => {
    return member.process!.output.includes(`"compact-revision":${header.revision},"took"`) || undefined;
  });
  assert.equal(String((await call(member, "KV.Range", { key })).kvs[0].value), "last");
  const progressCount = responses.filter(({ events, created }) => events.length === 0 && !created).length;
  assert.ok(progressCount <= (performance.now() - startedMs) / 100, `${progressCount} progress notifications`);
  watch.cancel();
}

test("the flag table yields more than 30 numeric flags, including every restricted one", () => {
  const names = rows.map(({ name }) => name);
  assert.ok(names.length > 30, `${names.length} flags`);
  for (const name of Object.keys(restricted)) assert.ok(names.includes(name), name);
});

for (let index = 0; index < clusterCount; index++) {
  const timing = timingFlags.map((name, at) => `--${name}=${timings[index % timings.length]![at]}`);
  const draws = [1, 2, 3].map(() => sources.map(({ name, values }) => `--${name}=${values.next().value}`));
  test(`cluster ${index + 1} works with generated flag values and ${timing.join(" ")}`, async (t) => {
    const cluster = new ProcessCluster({ flags: [...timing, ...features, "--log-level=info"] });
    t.after(() => cluster.stop());
    for (const name of ["m1", "m2", "m3"]) await cluster.plan(name);
    const { members } = cluster;
    try {
      await Promise.all(members.map((member, at) => cluster.run(member, "new", { flags: draws[at]! })));
      for (const member of members) await exercise(member);
      await cluster.agreeOnKeys();
      for (const { process } of members) assert.doesNotMatch(process!.output, /\(node:\d+\)|NaN|"level":"error"/);
    } catch (error) {
      for (const [at, flags] of draws.entries()) t.diagnostic(`m${at + 1} ${flags.join(" ")}`);
      throw error;
    }
  });
}

test("a cluster with the smallest limits starts, and rejects requests with etcd's errors", async (t) => {
  const cluster = new ProcessCluster({ flags: ["--max-txn-ops=0", "--max-concurrent-streams=1"] });
  t.after(() => cluster.stop());
  const limits = [
    ["--max-request-bytes=0", /request is too large/],
    ["--max-request-bytes=1", /request is too large/],
    ["--quota-backend-bytes=1", /database space exceeded/],
  ] as const;
  for (const name of ["m1", "m2", "m3"]) await cluster.plan(name);
  await Promise.all(cluster.members.map((member, at) => cluster.spawn(member, "new", { flags: [limits[at]![0]] })));
  const key = bytes("key");
  for (const [at, member] of cluster.members.entries()) {
    assert.deepEqual((await call(member, "KV.Range", { key })).kvs, []);
    await assert.rejects(member.client.call("KV.Put", { key }), limits[at]![1]);
    await assert.rejects(member.client.call("KV.Txn", { success: [{ requestRange: { key } }] }), /too many operations/);
  }
});
