/**
 * From 1.37 on, kube-apiserver fills its watch cache with one RangeStream over a resource's prefix, then watches from
 * the next revision. The kube-apiserver of CI is older, so this test makes those calls itself.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EtcdClient, services } from "@etcd-ts/client";
import { RangeRequest, type RangeResponse } from "@etcd-ts/proto";
import { bin, ServerProcess } from "../../harness/index.ts";

const pods = { key: Buffer.from("/registry/pods/"), rangeEnd: Buffer.from("/registry/pods0") };
const keys = Array.from({ length: 200 }, (_, index) => `/registry/pods/default/pod-${1000 + index}`);

test("RangeStream omits concurrent writes, a watch from the next revision sees them, and RangeStream rejects a compacted revision", async (t) => {
  const server = await ServerProcess.start({ binary: bin("etcd") });
  const client = new EtcdClient({ endpoints: server.endpoint });
  t.after(() => client.close());
  t.after(() => server.stop());
  const put = (key: string) => client.put(key, Buffer.alloc(50_000), { timeoutMs: 60_000 });
  await Promise.all([...keys, "/registry/podtemplates/default/other"].map(put));
  const lastKey = keys.at(-1)!;
  const list = async (revision: number) => {
    const stream = client.stream(services.KV.RangeStream);
    void stream.send(RangeRequest.create({ ...pods, revision }));
    stream.finish();
    const chunks: RangeResponse[] = [];
    for await (const { rangeResponse } of stream) if (chunks.push(rangeResponse!) === 1) await put(lastKey);
    return chunks;
  };

  const chunks = await list(0);
  const { header, count, more } = chunks.at(-1)!;
  const revision = header!.revision;
  const listed = chunks.flatMap(({ kvs }) => kvs);
  assert.ok(chunks.length > 1);
  assert.deepEqual(
    listed.map(({ key }) => Buffer.from(key).toString()),
    keys,
  );
  assert.deepEqual([count, more], [keys.length, false]);
  assert.ok(listed.every(({ version, modRevision }) => version === 1 && modRevision <= revision));

  for await (const event of client.watch({ prefix: "/registry/pods/" }, { startRevision: revision + 1 })) {
    assert.deepEqual([event.type, event.key], ["put", lastKey]);
    break;
  }

  await client.compact(revision + 1);
  await assert.rejects(list(revision), { code: "compacted" });
});
