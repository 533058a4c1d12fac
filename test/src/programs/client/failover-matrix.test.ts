/**
 * Every method that the method table calls safe to repeat, when its member fails. Each call has a client, and a proxy,
 * of its own, so that no other call can detect the failure for it.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type EtcdClient, type EtcdError, services } from "@etcd-ts/client";
import { allMethods, grpcCodes, type MethodInfo, methodRulesOf } from "@etcd-ts/proto";
import type { SimulatedHost } from "../../sim/index.ts";
import { SimulatedCluster } from "./simulated-cluster.ts";

const { Audit, Auth, Doctor, Election, KV, Lease, Maintenance, Watch, Witness } = services;
const limitMs = 3_000;
const foreverMs = 600_000;
const bytes = (text: string) => new TextEncoder().encode(text);

/** Makes one call. `key` belongs to this call alone. */
type Call = (client: EtcdClient, about: { readonly key: string; readonly isProxied: boolean }) => Promise<unknown>;

const faults: Record<string, (cluster: SimulatedCluster, host: SimulatedHost) => unknown> = {
  "is killed": (_, host) => host.crash("kill", foreverMs),
  freezes: (_, host) => host.pause(foreverMs),
  "is cut off for 0.6 s": (cluster, host) => cluster.cutOff(host, 600),
  "is cut off": (cluster, host) => cluster.cutOff(host, foreverMs),
  "has long been cut off": (cluster, host) => {
    cluster.cutOff(host, foreverMs);
    return cluster.pass(8_000);
  },
};

/** The requests that must not be empty, by method path. */
const requests: Record<string, (key: Uint8Array) => object> = {
  [KV.Range.path]: (key) => ({ key }),
  [KV.RangeStream.path]: (key) => ({ key }),
  [services.Browse.List.path]: (prefix) => ({ prefix }),
  [services.Browse.History.path]: (key) => ({ key }),
  [KV.Put.path]: (key) => ({ key }),
  [KV.DeleteRange.path]: (key) => ({ key }),
  [KV.Txn.path]: (key) => ({ success: [{ requestPut: { key } }] }),
  [Watch.Watch.path]: (key) => ({ createRequest: { key } }),
  [Lease.LeaseGrant.path]: () => ({ ttl: 60 }),
  [Lease.LeaseKeepAlive.path]: () => ({ id: 1n }),
  [Lease.LeaseTimeToLive.path]: () => ({ id: 1n }),
  [Auth.Authenticate.path]: () => ({ name: "ann", password: "ann" }),
  [Auth.UserGet.path]: () => ({ name: "ann" }),
  [Auth.RoleGet.path]: () => ({ role: "app" }),
  [Election.Leader.path]: () => ({ name: bytes("office") }),
  [Election.Observe.path]: () => ({ name: bytes("office") }),
};

function callOf(method: MethodInfo<unknown, unknown>): Call {
  return (client, { key, isProxied }) => {
    const request = requests[method.path]?.(bytes(key)) ?? {};
    if (method.kind === "unary") return client.call(method, request);

    const read = async (): Promise<void> => {
      const stream = client.stream(method, { requireLeader: method.path === Watch.Watch.path });
      void stream.send(request);
      if (method.kind === "serverStream") stream.finish();
      await stream.next();
      stream.cancel();
    };
    // A raw stream is reopened by its owner: the proxy, or else the application.
    return isProxied ? read() : client.retry(read);
  };
}

/** The repeatable methods among the exceptions in docs/failover.md. They depend on one member, or wait for all. */
const exceptions = [Maintenance.MoveLeader, Witness.Remove, Doctor.Examine, Audit.FindChanges].map(
  ({ path }): string => path,
);

const repeatable = allMethods.filter((method) => {
  const { retry, takesRequestId } = methodRulesOf(method.path);
  return (retry !== "never" || takesRequestId) && !exceptions.includes(method.path);
});

const calls: Record<string, Call> = {
  ...Object.fromEntries(repeatable.map((method) => [method.path, callOf(method)])),
  update: (client, { key }) => client.json<number>().update(key, (count) => (count ?? 0) + 1),
  increment: (client, { key }) => client.increment(key),
  transact: (client, { key }) => client.transact(async (attempt) => attempt.put(key, `${await attempt.get(key)}+`)),
  lock: (client, { key }) => client.withLock(key, async () => {}),
  "watch and put": (client, { key }) =>
    Promise.all([client.watch(key, { startRevision: 1 }).next(), client.put(key, "")]),
};

/** Resolves to "ok", or to the message of an error with which a healthy member may respond to an empty request. */
function outcomeOf(call: Promise<unknown>): Promise<string> {
  const failures: readonly unknown[] = [undefined, grpcCodes.unavailable, grpcCodes.unimplemented];
  return call.then(
    () => "ok",
    ({ grpc, message }: EtcdError) => (failures.includes(grpc) ? `FAILED: ${message}` : message),
  );
}

/** Returns a cell for each call: direct and proxied, from a client that is connected and from a new one. */
async function prepareCells(cluster: SimulatedCluster, user: string | undefined, used: SimulatedHost) {
  const ports = { random: () => (cluster.hosts.indexOf(used) + 0.5) / cluster.hosts.length };
  await cluster.root.call(Lease.LeaseGrant, { id: 1n, ttl: 600 });
  await cluster.root.put("office/1", "", { lease: 1n });

  const cells = Object.entries(calls).flatMap(([name, call]) => {
    const expected = outcomeOf(call(cluster.root, { key: `healthy ${name}`, isProxied: false }));

    return ["old direct", "new direct", "old proxied", "new proxied"].map(async (variant) => {
      const isProxied = variant.endsWith("proxied");
      const direct = cluster.client(isProxied ? undefined : user, { ports });
      const client = isProxied ? cluster.proxied(user, direct) : direct;
      if (variant.startsWith("old")) await client.delete("absent");
      assert.equal(cluster.hostOf(direct), used);
      assert.doesNotMatch(await expected, /^FAILED/, name);

      const key = `${variant} ${name}`;
      return { key, expected: await expected, run: () => outcomeOf(call(client, { key, isProxied })) };
    });
  });
  return Promise.all(cells);
}

for (const [seed, tokens] of (["none", "simple", "jwt"] as const).entries()) {
  for (const role of ["follower", "leader", ...(tokens === "simple" ? ["follower's leader"] : [])]) {
    for (const [fault, inject] of Object.entries(faults)) {
      test(`every repeatable call ends within 3 s when its ${role} ${fault} (tokens: ${tokens})`, async () => {
        using cluster = await SimulatedCluster.start({ seed: seed + 1, tokens, ttlMs: foreverMs });
        const hostOf = (isLeader: boolean) => cluster.hosts.find(({ life }) => life!.member!.isLeader === isLeader)!;
        const used = hostOf(role === "leader");
        const cells = await cluster.finish(prepareCells(cluster, tokens === "none" ? undefined : "root", used));

        await inject(cluster, hostOf(role !== "follower"));
        const outcomes = new Map<string, string>();
        for (const { key, run } of cells) void run().then((outcome) => outcomes.set(key, outcome));
        await cluster.pass(limitMs);

        const wrong = cells.filter(({ key, expected }) => outcomes.get(key) !== expected);
        assert.equal(wrong.map(({ key }) => `${key}: ${outcomes.get(key) ?? "pending"}`).join("\n"), "");

        const { entries } = await cluster.finish(cluster.root.getAll({ prefix: "" }));
        assert.deepEqual(new Set(entries.map(({ version }) => version)), new Set([1]));
      });
    }
  }
}
