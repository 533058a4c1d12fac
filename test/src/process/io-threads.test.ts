import assert from "node:assert/strict";
import { after, test } from "node:test";
import { EtcdClient, EtcdProcess, endAll, type Message } from "../harness/index.ts";
import { freshDirectory, memberFlags, startMember } from "./start-member.ts";

after(endAll);

const hasThreads = Number.parseInt(process.versions.node, 10) >= 26;
const env = { ETCD_IO_THREADS: "2" };
const keyOf = (n: number) => Buffer.from(`k${String(n).padStart(5, "0")}`);
const contentOf = (n: number, round: number) =>
  Buffer.alloc(n % 50 === 0 ? 100_000 : 100 + ((n * 37) % 9000), `${n}/${round} `);
const everything = { key: Buffer.from("k"), rangeEnd: Buffer.from("l") };

async function write(client: EtcdClient, numbers: readonly number[], round: number): Promise<void> {
  for (let at = 0; at < numbers.length; at += 100) {
    const success = numbers
      .slice(at, at + 100)
      .map((n) => ({ requestPut: { key: keyOf(n), value: contentOf(n, round) } }));
    await client.call("KV.Txn", { success });
  }
}

test("the threads run where Node allows them, and the member says so otherwise", async (t) => {
  const { etcd, endpoint } = await startMember(freshDirectory(t), [], env);
  const metrics = await (await fetch(`http://${endpoint}/metrics`)).text();
  // Later releases of older lines may be able to transfer sockets too.
  if (!hasThreads && metrics.includes("\netcd_ts_io_threads 0\n"))
    await etcd.logged("running without I/O threads: this release of Node cannot transfer sockets");
  else assert.match(metrics, /^etcd_ts_io_threads 2$/m);
  assert.deepEqual(await etcd.stop(), { code: 0, signal: null });
  const refused = new EtcdProcess(memberFlags(freshDirectory(t)), { env: { ETCD_IO_THREADS: "17" } });
  await refused.exited;
  assert.match(refused.stderr, /expected auto, or 0 to 16/);
});

test("lists of stored, cached and staged records are right during writes, a compaction and a defragmentation", async (t) => {
  const dataDir = freshDirectory(t);
  const numbers = Array.from({ length: 3000 }, (_, n) => n);
  const first = await startMember(dataDir, [], env);
  const writer = new EtcdClient(first.endpoint);
  await write(writer, numbers, 0).finally(() => writer.close());
  await first.etcd.stop();
  const { etcd, endpoint } = await startMember(dataDir, [], env);
  const client = new EtcdClient(endpoint);
  t.after(() => client.close());
  const isChanged = (n: number) => n % 7 === 0;
  await write(client, numbers.filter(isChanged), 1);
  const { revision } = (await client.call("KV.Range", { key: keyOf(0) })).header;
  const check = async (request: Message, expected: readonly number[]) => {
    const { kvs, count, more } = await client.call("KV.Range", { ...everything, revision, ...request });
    assert.deepEqual(
      [kvs.length, Number(count), more],
      [expected.length, numbers.length, expected.length < numbers.length],
    );
    for (const [i, n] of expected.entries())
      assert.ok(kvs[i].key.equals(keyOf(n)) && kvs[i].value.equals(contentOf(n, Number(isChanged(n)))), `key ${n}`);
  };
  const lists = () => [
    check({ limit: 1 }, [0]),
    check({ limit: 500 }, numbers.slice(0, 500)),
    check({ limit: 2200 }, numbers.slice(0, 2200)),
    check({ limit: 700, sortOrder: 2 }, numbers.slice(-700).reverse()),
    // More than a thread holds for one response.
    check({}, numbers),
  ];
  await Promise.all(lists());
  const upkeep = client
    .call("KV.Compact", { revision, physical: true })
    .then(() => client.call("Maintenance.Defragment", {}));
  await Promise.all([
    upkeep,
    write(client, numbers.slice(0, 1000), 2),
    ...lists(),
    upkeep.then(() => Promise.all(lists())),
  ]);
  assert.deepEqual(await etcd.stop(), { code: 0, signal: null });
});
