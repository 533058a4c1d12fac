/** Tests that the client detects a restored or replaced cluster, and does not mistake a lagging member for one. */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  AuthenticateResponse,
  Event,
  grpcCodes,
  KeyValue,
  PutResponse,
  RangeRequest,
  RangeResponse,
  ResponseHeader,
  services,
  WatchRequest,
  WatchResponse,
} from "@etcd-ts/proto";
import type { GrpcServer, Metadata } from "@etcd-ts/wire";
import { EtcdClient, type EtcdClientOptions } from "./index.ts";
import { FakeMembers } from "./testing/index.ts";

const { Auth, KV, Watch } = services;
const text = new TextEncoder();
const auth = { username: "ann", password: "secret" };

/** A cluster with the single key `k`. Like Go's etcd, it does not respond to a token with a future Raft index. */
class FakeCluster {
  readonly members = new FakeMembers();
  clusterId = 1n;
  revision = 30;
  /** Number of revisions by which the response headers of watches and serializable reads lag. */
  lag = 0;
  stored = { value: "lost", modRevision: 30 };
  raftIndex = 100;
  hasQuorum = true;
  readonly counts = { logins: 0, puts: 0, loads: 0, watches: 0 };
  #notify: (() => void)[] = [];
  #wakers: (() => void)[] = [];

  constructor() {
    this.members.add("one", (server) => {
      this.#serveCalls(server);
      this.#serveWatches(server);
    });
  }

  client(options: Partial<EtcdClientOptions> = {}): EtcdClient {
    return new EtcdClient({ endpoints: "one", ports: this.members.ports, ...options });
  }

  /** Closes all connections, and overwrites the cluster's fields with `state`. */
  restart(state: Partial<FakeCluster>): void {
    this.members.cut("one");
    this.#notify = [];
    Object.assign(this, state);
  }

  put(value: string): void {
    this.stored = { value, modRevision: ++this.revision };
    for (const notify of this.#notify) notify();
  }

  async untilWatches(count: number): Promise<void> {
    while (this.counts.watches < count) await new Promise<void>((resolve) => this.#wakers.push(resolve));
  }

  #header(lag = 0): ResponseHeader {
    return ResponseHeader.create({ clusterId: this.clusterId, revision: this.revision - lag });
  }

  #pair(): KeyValue {
    const { value, modRevision } = this.stored;
    return KeyValue.create({ key: text.encode("k"), value: text.encode(value), modRevision });
  }

  #hangs(metadata: Metadata): boolean {
    return Number(metadata.get("token")?.split(".")[1]) > this.raftIndex;
  }

  #serveCalls(server: GrpcServer): void {
    server.unary(Auth.Authenticate.path, (call) => {
      this.counts.logins++;
      if (!this.hasQuorum) return call.fail({ code: grpcCodes.unavailable, message: "etcdserver: no leader" });
      call.reply(AuthenticateResponse.encode(AuthenticateResponse.create({ token: `abc.${++this.raftIndex}` })));
    });
    server.unary(KV.Put.path, (call) => {
      if (this.#hangs(call.metadata)) return;
      this.counts.puts++;
      // Delay the response, so that a put takes longer than a login.
      this.members.clock.setTimer(20, () => call.reply(PutResponse.encode(PutResponse.create())));
    });
    server.unary(KV.Range.path, (call) => {
      if (this.#hangs(call.metadata)) return;
      const { serializable, countOnly, keysOnly } = RangeRequest.decode(call.message);
      if (!serializable && !countOnly && !keysOnly) this.counts.loads++;
      const header = this.#header(serializable ? this.lag : 0);
      call.reply(RangeResponse.encode(RangeResponse.create({ header, kvs: [this.#pair()], count: 1 })));
    });
  }

  #serveWatches(server: GrpcServer): void {
    server.stream(Watch.Watch.path, (call) => {
      const send = (response: Partial<WatchResponse>) =>
        call.send(WatchResponse.encode(WatchResponse.create({ header: this.#header(this.lag), ...response })));
      call.onMessage((message) => {
        const { createRequest } = WatchRequest.decode(message);
        if (createRequest === undefined || this.#hangs(call.metadata)) return;
        const watchId = this.counts.watches++;
        send({ watchId, created: true });
        this.#notify.push(() => {
          if (this.revision >= createRequest.startRevision)
            send({ watchId, events: [Event.create({ kv: this.#pair() })] });
        });
        for (const wake of this.#wakers.splice(0)) wake();
      });
    });
  }
}

const restores: Record<string, Partial<FakeCluster>> = {
  "a lower revision": { revision: 5, stored: { value: "restored", modRevision: 5 } },
  "another cluster id at the same revision": { clusterId: 2n, stored: { value: "restored", modRevision: 30 } },
  "another cluster id at a higher revision": {
    clusterId: 2n,
    revision: 90,
    stored: { value: "restored", modRevision: 5 },
  },
};

for (const [name, state] of Object.entries(restores)) {
  test(`after a restore with ${name}, a watch fails with historyChanged, and a new watch receives events`, async () => {
    const cluster = new FakeCluster();
    using client = cluster.client();
    const watcher = client.watch("k");
    await watcher.started();
    cluster.restart(state);
    await assert.rejects(watcher.next(), { code: "historyChanged" });
    const next = client.watch("k", { startRevision: cluster.revision + 1 });
    await next.started();
    cluster.put("new");
    assert.equal((await next.next()).value?.value, "new");
  });

  test(`after a restore with ${name}, a watch that continues from an earlier read fails with historyChanged`, async () => {
    const cluster = new FakeCluster();
    using client = cluster.client();
    const { revision } = await client.getAll({ prefix: "k" });
    cluster.restart(state);
    await assert.rejects(client.watch("k", { startRevision: revision + 1 }).next(), { code: "historyChanged" });
  });

  test(`after a restore with ${name}, a mirror reloads its keys and reports the changes`, async () => {
    const cluster = new FakeCluster();
    using client = cluster.client();
    const mirror = await client.mirror({ prefix: "k" });
    const changed = new Promise((resolve) =>
      mirror.onChange(([one]) => resolve([one?.previous?.value, one?.entry?.value])),
    );
    cluster.restart(state);
    assert.deepEqual(await changed, ["lost", "restored"]);
    assert.equal(mirror.revision, cluster.revision);
  });

  test(`after a restore with ${name}, a mirror's sync() waits for a reload, even if its watch was not interrupted`, async () => {
    const cluster = new FakeCluster();
    using client = cluster.client();
    const mirror = await client.mirror({ prefix: "k" });
    await cluster.untilWatches(1);
    Object.assign(cluster, state);
    await mirror.sync();
    assert.equal(mirror.get("k")?.value, "restored");
  });
}

test("after a restore with a revision bump, a mirror's sync() times out instead of confirming lost writes", async () => {
  const cluster = new FakeCluster();
  using client = cluster.client();
  const mirror = await client.mirror({ prefix: "k" });
  Object.assign(cluster, { revision: 1_000, stored: { value: "restored", modRevision: 5 } });
  await assert.rejects(mirror.sync({ timeoutMs: 100 }), { code: "deadlineExceeded" });
});

test("an older revision from a lagging member or a serializable read does not fail a watch or reload a mirror", async () => {
  const cluster = new FakeCluster();
  using client = cluster.client();
  const mirror = await client.mirror({ prefix: "k" });
  const watcher = client.watch("k");
  await watcher.started();
  cluster.restart({ lag: 20 });
  // Each of the two watches is created three times: at first, after the reconnect, and after a read has ruled out a
  // restore.
  await cluster.untilWatches(6);
  assert.equal((await client.getAll({ prefix: "k" }, { serializable: true })).revision, 10);
  cluster.put("new");
  assert.equal((await watcher.next()).value?.value, "new");
  await mirror.sync();
  assert.equal(mirror.get("k")?.value, "new");
  assert.equal(cluster.counts.loads, 1);
});

test("a watch that starts at a future revision resumes at that revision after a reconnect", async () => {
  const cluster = new FakeCluster();
  using client = cluster.client();
  await client.get("k");
  const watcher = client.watch("k", { startRevision: 33 });
  await watcher.started();
  cluster.restart({});
  await cluster.untilWatches(2);
  for (const value of ["31", "32", "33"]) cluster.put(value);
  assert.equal((await watcher.next()).value?.value, "33");
});

test("calls and watches with a token from before a restore are repeated with a new token", async () => {
  const cluster = new FakeCluster();
  using client = cluster.client({ auth });
  const watcher = client.watch("k");
  await watcher.started();
  cluster.restart({ raftIndex: 3, clusterId: 2n });
  await client.get("k");
  await assert.rejects(watcher.next(), { code: "historyChanged" });
  assert.equal(cluster.counts.logins, 2);
});

test("a write after a reconnect is applied once, whether or not its token is from before a restore", async () => {
  for (const raftIndex of [3, 200]) {
    const cluster = new FakeCluster();
    using client = cluster.client({ auth });
    await client.get("k");
    cluster.restart({ raftIndex });
    // Wait for the client to notice the closed connection, without making a call that would log in.
    await new Promise<void>((resolve) => cluster.members.clock.setTimer(5, resolve));
    await client.put("k", "v");
    assert.deepEqual([cluster.counts.puts, cluster.counts.logins], [1, 2]);
  }
});

test("a serializable read after a reconnect does not wait for a login", async () => {
  const cluster = new FakeCluster();
  using client = cluster.client({ auth });
  await client.get("k");
  cluster.restart({ hasQuorum: false });
  assert.equal((await client.get("k", { serializable: true }))?.value, "lost");
});
