/** Checks of `EtcdServer` with the option `postgres`, on a real PostgreSQL. */
import assert from "node:assert/strict";
import { EtcdServer, type EtcdServerOptions } from "@etcd-ts/embedded";
import { eventually, type PostgresProcess, type Resources } from "../harness/index.ts";
import { type ChecksOn, serve } from "./journal-fixture.ts";

async function embed(t: Resources, options: EtcdServerOptions): Promise<EtcdServer> {
  const server = await EtcdServer.start(options);
  t.defer(() => server.stop());
  return server;
}

async function compactsByDefault(postgres: PostgresProcess, database: string): Promise<unknown> {
  return (await postgres.query("SELECT compacts_by_default FROM etcd_head", database))[0]?.["compacts_by_default"];
}

/** The checks of embedded servers, by name. Each creates a database of its own. */
export const embeddedChecks: ChecksOn<PostgresProcess> = {
  "servers start together, share locks and ticks, and load a checkpoint into memory": async (t, postgres) => {
    const database = await postgres.createDatabase();
    const flags = { "snapshot-count": 10, "snapshot-catchup-entries": 2, "journal-checkpoint-interval": "0s" };
    const options = { postgres: postgres.url(database), flags };
    const servers = await Promise.all([1, 2, 3].map(() => embed(t, options)));
    const clients = servers.map((server) => server.client());

    const claims = await Promise.all(clients.map((client) => client.claimTick("report", 1)));
    const locks = await Promise.all(clients.map((client) => client.tryLock("job", { ttlSeconds: 600 })));
    assert.deepEqual([claims.filter(Boolean).length, locks.filter(Boolean).length], [1, 1]);

    await eventually("the journal is trimmed", async () => {
      await clients[0]!.put("a", "1");
      return (await postgres.query("SELECT 1 FROM etcd_head WHERE trimmed_index > 0", database))[0];
    });
    assert.equal(await (await embed(t, options)).client().tryLock("job"), undefined);
  },

  "every method works, or is refused with the alternative": async (t, postgres) => {
    const cluster = await EtcdServer.startCluster(2, { postgres: postgres.url(await postgres.createDatabase()) });
    t.defer(() => cluster.stop());
    const leader = await eventually("a leader", async () => cluster.leader);
    await leader.client().put("a", "1");

    await assert.rejects(cluster.clone(), /without the option postgres/);
    await assert.rejects(cluster.advance(1), /without the option postgres/);
    await assert.rejects(leader.isolate(), /use stop/);

    await leader.stop();
    await eventually("another leader", async () => cluster.leader);
    await leader.restart();
    assert.equal((await leader.client().get("a"))?.value, "1");
  },

  "only a journal that an embedded server created compacts by default": async (t, postgres) => {
    const fresh = await postgres.createDatabase();
    const existing = await postgres.createDatabase();
    await serve(t, { url: postgres.url(existing), name: "a" });
    for (const database of [fresh, existing]) await embed(t, { postgres: postgres.url(database) });

    assert.deepEqual(
      [await compactsByDefault(postgres, fresh), await compactsByDefault(postgres, existing)],
      [true, null],
    );
  },
};
