/** Tests the gRPC proxy in front of a simulated cluster. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type EtcdError, services } from "@etcd-ts/client";
import { allMethods, WatchCreateRequest } from "@etcd-ts/proto";
import { SimulatedCluster } from "./simulated-cluster.ts";

const foreverMs = 600_000;
const start = (tokens: "none" | "simple") => SimulatedCluster.start({ seed: 1, tokens, ttlMs: foreverMs });

for (const [idleMs, outcome] of [
  [0, "ok"],
  [60_000, "unavailable"],
] as const) {
  test(`a write that is resent to restarted members, with a token unused for ${idleMs} ms, ends with ${outcome}`, async () => {
    using cluster = await start("simple");
    const upstream = cluster.client(undefined);
    const client = cluster.proxied("ann", upstream);
    await cluster.finish(client.get("stable/a"));

    const used = cluster.hostOf(upstream);
    for (const host of cluster.hosts.filter((other) => other !== used)) {
      await cluster.pass(1_000);
      host.crash("stop", 100);
      await cluster.pass(4_000);
    }
    await cluster.pass(idleMs);

    // The write reaches the member, which freezes before it can respond to anything else.
    cluster.schedule = (call, handle) => {
      if (call.path === services.Requests.Position.path) return handle();
      if (call.path !== services.KV.Put.path) return;
      cluster.schedule = undefined;
      used.pause(foreverMs);
    };
    const put = client.put("stable/a", "1").then(
      () => "ok",
      ({ code }: EtcdError) => code,
    );
    assert.equal(await cluster.finish(put), outcome);
  });
}

test("the proxy serves every unary method", async () => {
  using cluster = await start("simple");
  const anonymous = cluster.proxied(undefined, cluster.client(undefined));

  for (const method of allMethods.filter(({ kind }) => kind === "unary")) {
    const code = await cluster.finish(anonymous.call(method, {}).catch((error: EtcdError) => error.code));
    assert.notEqual(code, "unimplemented", method.path);
  }
});

for (const isCompacted of [false, true]) {
  test(`a slow watcher catches up from the cluster's history, ${isCompacted ? "and so notices a compaction" : "and misses nothing"}`, async () => {
    using cluster = await start("none");
    const client = cluster.proxied(undefined, cluster.client(undefined));
    const slow = client.stream(services.Watch.Watch);
    void slow.send({ createRequest: WatchCreateRequest.create({ key: Uint8Array.of(97) }) });
    await cluster.finish(slow.next());
    const quick = client.watch("a");
    await cluster.finish(quick.started());

    const written: number[] = [];
    while (written.length < 70) {
      written.push((await cluster.finish(cluster.root.put("a", "x".repeat(150_000)))).revision);
      assert.equal((await cluster.finish(quick.next())).value?.revision, written.at(-1));
    }
    if (isCompacted) await cluster.finish(cluster.root.compact(written.at(-1)!));

    const read: number[] = [];
    while (read.length < written.length) {
      const { events, compactRevision } = (await cluster.finish(slow.next())).value!;
      if (compactRevision > 0) break;
      read.push(...events.map(({ kv }) => kv!.modRevision));
    }
    assert.deepEqual(read, written.slice(0, read.length));
    assert.equal(read.length < written.length, isCompacted);
  });
}
