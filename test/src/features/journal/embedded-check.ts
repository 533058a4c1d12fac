/** Checks of `EtcdServer` with the option `postgres`, on a real PostgreSQL. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { EtcdServer, type EtcdServerOptions } from "@etcd-ts/embedded";
import {
  binFolder,
  eventually,
  inProcessEtcdctl,
  type PostgresProcess,
  type Resources,
  runProgram,
} from "../../harness/index.ts";
import { type ChecksOn, scratch, serve } from "./journal-fixture.ts";
import { password, type TestDatabase } from "./test-database.ts";

async function embed(t: Resources, options: EtcdServerOptions): Promise<EtcdServer> {
  const server = await EtcdServer.start(options);
  t.defer(() => server.stop());
  return server;
}

async function compactsByDefault(postgres: PostgresProcess, database: string): Promise<unknown> {
  return (await postgres.query("SELECT compacts_by_default FROM etcd_head", database))[0]?.["compacts_by_default"];
}

/** Returns a function that takes the journal back to its present end, as a failover to a lagging standby would. */
async function lagBehind(postgres: PostgresProcess, database: string): Promise<() => Promise<unknown>> {
  await postgres.query("CREATE TABLE standby AS TABLE etcd_head", database);
  const rewind = `UPDATE etcd_head SET (last_index, hash, term, holder) = (SELECT last_index, hash, term, holder FROM standby);
    DELETE FROM etcd_batches WHERE last_index > (SELECT last_index FROM standby); DROP TABLE standby`;
  return () => postgres.query(rewind, database);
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

  "a new instance ends the TTLs that passed while none ran, and trims the journal": async (t, postgres) => {
    const database = await postgres.createDatabase();
    const options = { postgres: postgres.url(database), flags: { "snapshot-count": 5, "snapshot-catchup-entries": 2 } };
    const first = await embed(t, options);
    await first.client().put("short", "1", { ttlSeconds: 600 });
    await first.client().put("long", "1", { ttlSeconds: 7200 });
    await first.stop();
    await postgres.query("UPDATE etcd_timers SET started_at = started_at - interval '1 hour'", database);

    const client = (await embed(t, options)).client();
    assert.deepEqual([await client.get("short"), (await client.get("long"))?.value], [undefined, "1"]);
    assert.equal((await postgres.query("SELECT 1 FROM etcd_head WHERE trimmed_index > 0", database)).length, 1);
  },

  "clients, locks and mirrors outlive the loss of entries without a change": async (t, postgres) => {
    const database = await postgres.createDatabase();
    const url = postgres.url(database);
    const client = (await embed(t, { postgres: url, dataDir: scratch(t) })).client();
    const standalone = await serve(t, { url });
    const lock = await client.lock("job", { ttlSeconds: 60 });
    const mirror = await client.mirror("a");

    const rewind = await lagBehind(postgres, database);
    const other = (await embed(t, { postgres: url })).client();
    await Promise.all([client.get("a"), standalone.get("a")]);
    await rewind();

    for (const each of [client, other]) await eventually("a read", () => each.count({ prefix: "job" }));
    await eventually("a write", () => client.put("a", "1", { guard: lock.guard }));
    await eventually("the mirror follows", async () => mirror.get("a"));
    await eventually("the standalone server follows", () => standalone.get("a"));
    assert.equal(await other.tryLock("job"), undefined);
  },

  "a write during a reload fails as unavailable, and tokens rise after a loss without a restart": async (
    t,
    postgres,
  ) => {
    const database = await postgres.createDatabase();
    const client = (
      await embed(t, { postgres: postgres.url(database), acceptDataLoss: true, onWarning() {} })
    ).client();
    const mirror = await client.mirror({ prefix: "report" });
    const rewind = await lagBehind(postgres, database);
    const lost = (await client.claimTick("report", 1))!.revision;
    await rewind();

    await client.put("a", "1").catch((error) => assert.equal(error.code, "unavailable"));
    await eventually("a read", () => client.count({ prefix: "report" }));
    assert.ok((await client.claimTick("report", 2))!.revision > lost);

    await eventually("the mirror reloads", async () => mirror.get("report@2"));
    assert.equal(mirror.get("report@1"), undefined);
  },

  "the defaults of the program's own pg do not reach the bundled server": async (_t, postgres) => {
    const program = `
      Object.assign(require("pg").defaults, { binary: true, query_timeout: 1, options: "-cno_such_setting=1" });
      require("etcd-ts").EtcdServer.start({ postgres: process.argv[1] }).then(async (server) => {
        await server.client().put("a", "1");
        console.log((await server.client().get("a")).value);
        await server.stop();
      });`;
    const args = ["-e", program, postgres.url(await postgres.createDatabase())];
    const { stdout, stderr } = await runProgram(process.execPath, args, { cwd: dirname(binFolder) });
    assert.equal(stdout + stderr, "1\n");
  },

  "history --who searches every server, with or without a port": async (t, postgres) => {
    const url = postgres.url(await postgres.createDatabase());
    const folder = scratch(t);
    const entry = await embed(t, { postgres: url, listen: true });
    const portless = await embed(t, { postgres: url, flags: { "audit-log": join(folder, "portless") } });
    // This server advertises a URL that leads to another one, as the default `localhost:2379` does on another host.
    const flags = ["--audit-log", join(folder, "standalone"), "--advertise-client-urls", entry.urls[0]!];
    const standalone = await serve(t, { url, flags });
    await portless.client().put("flag", "1");
    await standalone.put("flag", "2");

    const history = await inProcessEtcdctl.at(entry.urls[0]!).text("history flag --who");
    assert.match(history, /"1"\t\S+Z\t-\t-\tlocal\n.*"2"\t\S+Z\t-\t-\t127\.0\.0\.1\n/);
    assert.match(history, /Warning: member m1 \(\w+\) does not write an audit log/);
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

/** The checks of embedded servers that need TLS, a password or PgBouncer. */
export const guestChecks: ChecksOn<TestDatabase> = {
  "embedded servers create their schema behind PgBouncer": async (t, { postgres, pooled }) => {
    const database = await postgres.createDatabase();
    const options = { postgres: `${pooled(database)}?schema=public`, schema: "My etcd" };
    const [one, other] = await Promise.all([embed(t, options), embed(t, options)]);
    await one.client().lock("job");
    assert.equal(await other.client().tryLock("job"), undefined);

    const sql = "SELECT schemaname, count(*) FROM pg_stat_user_tables GROUP BY 1";
    assert.deepEqual(await postgres.query(sql, database), [{ schemaname: "My etcd", count: "5" }]);
  },

  "embedded servers take a pg configuration, and name their option in errors": async (t, { postgres, file }) => {
    await postgres.query("CREATE DATABASE guest OWNER app");
    const ssl = { ca: readFileSync(file("ca.pem")) };
    const config = {
      host: "127.0.0.1",
      port: postgres.port,
      user: "app",
      database: "guest",
      ssl,
      password: async ({ user }: { user: string }) => (user === "app" ? password : ""),
    };
    await embed(t, { postgres: config });
    await embed(t, { postgres: { ...config, ssl: { rejectUnauthorized: false } } });

    const noToken = () => Promise.reject(new Error("no token"));
    await assert.rejects(embed(t, { postgres: { ...config, password: noToken } }), /no token/);
    await assert.rejects(embed(t, { postgres: { ...config, ssl: true } }), /certificate/);
    await assert.rejects(embed(t, { postgres: { connectionString: undefined } }), /the URL is undefined/);
    await assert.rejects(embed(t, { postgres: "mysql://" }), /the option postgres is invalid/);
  },

  "embedded servers warn of weak TLS, a missing privilege and an outage": async (t, { postgres, address }) => {
    const database = await postgres.createDatabase();
    await (await embed(t, { postgres: postgres.url(database) })).stop();
    await postgres.query("DROP TABLE etcd_timers; GRANT ALL ON ALL TABLES IN SCHEMA public TO app", database);

    const warnings: string[] = [];
    const connectionString = `postgres://app@${address}/${database}?sslmode=require`;
    const server = await embed(t, {
      postgres: { connectionString, password },
      onWarning: (text) => warnings.push(text),
    });
    await server.client().put("a", "1", { ttlSeconds: 60 });
    assert.match(warnings.join(), /sslmode=require does not verify.*cannot create the table etcd_timers/);

    await postgres.query("REVOKE INSERT ON etcd_batches FROM app", database);
    await eventually("the cause", async () => warnings.find((text) => /denied for table etcd_batches/.test(text)));
  },
};
