/**
 * Checks `PostgresJournal` on a real PostgreSQL: `journalDatabaseContract`, PgBouncer, TLS, passwords, privileges and
 * standbys.
 */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { chmodSync, readFileSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { TLSSocket } from "node:tls";
import { silentLogger } from "@etcd-ts/server";
import { journalDatabaseContract, openSha256, PostgresJournal } from "@etcd-ts/server/testing";
import pg from "pg";
import { eventually, postgresProgram, type Resources } from "../../harness/index.ts";
import { type ChecksOn, refusal, serve } from "./journal-fixture.ts";
import { password, type TestDatabase } from "./test-database.ts";

const initial = { clusterId: 1n, hash: new Uint8Array(32), stopReason: undefined };
const content = { entryCount: 1, data: Uint8Array.of(1), digest: new Uint8Array(32) };
const sender = { clusterId: 1n, writer: 7n, hint: "change" } as const;
const request = { ...sender, sequence: 1, ...content, afterIndex: 0, claim: undefined };

function connect(t: Resources, url: string, env: Record<string, string> = {}): PostgresJournal {
  const journal = new PostgresJournal(url, { log: silentLogger, env: { HOME: t.dir, ...env } });
  t.defer(() => journal.close());
  return journal;
}

/** Starts a plain TCP server in place of a database, and returns its port. */
async function listen(t: Resources, onConnection: Parameters<typeof createServer>[1]): Promise<number> {
  const listener = createServer(onConnection).listen(0, "127.0.0.1");
  t.defer(() => listener.close());
  await once(listener, "listening");
  return (listener.address() as AddressInfo).port;
}

const ways = [
  { way: "direct", database: "plain", isPooled: false },
  { way: "at SERIALIZABLE", database: "strict", isPooled: false },
  { way: "through PgBouncer", database: "plain", isPooled: true },
];

const contractChecks = ways.flatMap(({ way, database, isPooled }) =>
  journalDatabaseContract.map(({ name, run }) => {
    const check = async (t: Resources, { postgres, pooled }: TestDatabase) => {
      const url = isPooled ? pooled(database) : postgres.url(database);
      await postgres.query(
        "DROP TABLE IF EXISTS etcd_head, etcd_batches, etcd_checkpoints, etcd_servers, etcd_timers",
        database,
      );
      await run({ openDigest: openSha256, connect: () => connect(t, url) });
    };
    return [`${way}: ${name}`, check] as const;
  }),
);

/** The checks of the PostgreSQL adapter. */
export const databaseChecks: ChecksOn<TestDatabase> = {
  ...Object.fromEntries(contractChecks),

  "two servers work through PgBouncer in transaction mode, by polling": async (t, { postgres, pooled }) => {
    const url = pooled(await postgres.createDatabase());
    const [one, other] = await Promise.all([serve(t, { url }), serve(t, { url })]);
    const watch = other.client.stream("Watch.Watch").on("error", () => {});
    watch.write({ createRequest: { key: Buffer.from("a"), startRevision: 1 } });
    await one.put("a", "1");
    for await (const { events } of watch) if (events[0]?.kv.value.toString() === "1") break;
    assert.equal(await other.get("a"), "1");
  },

  "behind PgBouncer, a server whose schema option is dropped refuses to join the journal in public": async (
    t,
    { postgres, pooled },
  ) => {
    const database = await postgres.createDatabase();
    const first = await serve(t, { url: pooled(database) });
    await first.put("owner", "first");
    await postgres.query("CREATE USER second SUPERUSER PASSWORD 'p'; CREATE SCHEMA cluster2", database);
    assert.match(await refusal(t, { url: `${pooled(database)}?options=-csearch_path%3Dcluster2` }), /ALTER ROLE/);
    await postgres.query("ALTER ROLE second SET search_path = cluster2");
    const second = await serve(t, { url: pooled(database).replace("postgres@", "second@") });
    assert.equal(await second.get("owner"), undefined);
  },

  "a direct connection delivers hints": async (t, { postgres }) => {
    const url = postgres.url(await postgres.createDatabase());
    const journal = connect(t, url);
    await journal.create(initial);
    await journal.open();
    await journal.read(0);
    const hinted = new Promise((resolve) => journal.onHint(resolve));
    await journal.append(request);
    assert.deepEqual(await hinted, { kind: "change", writer: 7n, index: 1 });

    const next = new Promise((resolve) => journal.onHint(resolve));
    await journal.append({ ...request, sequence: 2, hint: undefined });
    await journal.append({ ...request, sequence: 3, hint: "request" });
    assert.deepEqual(await next, { kind: "request", writer: 7n, index: 3 });
  },

  "batches and chunks are stored compressed, and a read is bounded by their original size": async (t, { postgres }) => {
    const database = await postgres.createDatabase();
    const journal = connect(t, postgres.url(database));
    await journal.create(initial);
    await journal.open();
    const data = new Uint8Array(3 * 1024 * 1024).fill(7);
    for (const sequence of [1, 2, 3]) await journal.append({ ...request, sequence, data });
    const { head, batches } = await journal.read(0);
    assert.equal(head.appendedBytes, 3 * data.length);
    assert.equal(batches.length, 2);
    const draft = (await journal.beginCheckpoint({ clusterId: 1n, term: 0 }))!;
    await journal.writeChunk(draft, { number: 0, data });
    for (const read of [batches[1]!.data, await journal.readChunk(draft.id, 0)])
      assert.equal(Buffer.compare(read!, data), 0);
    const rows = "SELECT data FROM etcd_batches UNION ALL SELECT data FROM etcd_checkpoints";
    assert.deepEqual(await postgres.query(`SELECT 1 FROM (${rows}) stored WHERE length(data) > 100000`, database), []);
  },

  "reads of a long journal are planned once": async (t, { postgres }) => {
    const database = await postgres.createDatabase();
    const journal = connect(t, postgres.url(database));
    await journal.create(initial);
    await journal.open();
    await postgres.query(
      `INSERT INTO etcd_batches SELECT n, '', 0, 0, 0, n, 0, '' FROM generate_series(1, 20000) n; ANALYZE;
    CREATE EXTENSION pg_stat_statements; SELECT pg_stat_statements_reset()`,
      database,
    );
    for (let i = 0; i < 20; i++) await journal.read(20_000);
    const sql = "SELECT calls, plans FROM pg_stat_statements WHERE query LIKE 'SELECT head.%'";
    assert.deepEqual(await postgres.query(sql, database), [{ calls: "20", plans: "1" }]);
  },

  "no statement is JIT-compiled": async (t, { postgres }) => {
    const database = await postgres.createDatabase();
    await postgres.query("CREATE EXTENSION pg_stat_statements", database);
    const journal = connect(t, postgres.url(database));
    await journal.create(initial);
    await journal.open();
    await journal.append(request);
    await journal.read(0);

    const sql = `SELECT query FROM pg_stat_statements JOIN pg_database ON dbid = oid
      WHERE datname = current_database() AND jit_functions > 0`;
    assert.deepEqual(await postgres.query(sql, database), []);
  },

  "the tables stop growing while checkpoints replace the batches": async (t, { postgres }) => {
    const database = await postgres.createDatabase();
    const journal = connect(t, postgres.url(database));
    await journal.create(initial);
    await journal.open();
    // Use incompressible data: `small` is stored in the table's own pages, and `large` in its TOAST table.
    const [small, large] = [3_000, 40_000].map((outputLength) => createHash("shake256", { outputLength }).digest());
    const sizes: number[] = [];
    for (let index = 1; index <= 800; index++) {
      await journal.append({ ...request, sequence: index, afterIndex: index - 1, data: index % 2 ? small! : large! });
      if (index % 40 !== 0) continue;
      const draft = (await journal.beginCheckpoint({ clusterId: 1n, term: 0 }))!;
      await journal.writeChunk(draft, { number: 0, data: large! });
      const checkpoint = { id: draft.id, index, chunkCount: 1, sizeBytes: large!.length };
      await journal.publishCheckpoint(draft, { checkpoint, trimmedIndex: index });
      await journal.trim();
      const sql = "SELECT sum(pg_total_relation_size(relid)) AS bytes FROM pg_stat_user_tables";
      sizes.push(Number((await postgres.query(sql, database))[0]!["bytes"]));
    }
    // Leave a margin, because a VACUUM skips a table that autovacuum is processing. Without any vacuum, the size would
    // quadruple.
    assert.ok(sizes.at(-1)! < 2 * sizes[4]!, `sizes: ${sizes}`);
  },

  "an append commits while its server is busy applying the previous batch": async (t, { postgres }) => {
    const url = postgres.url(await postgres.createDatabase());
    const journal = connect(t, url);
    await journal.create(initial);
    await journal.open();
    await journal.append(request);
    const appended = journal.append({ ...request, sequence: 2 });
    // Block this process's event loop until psql has seen the second append commit.
    const wait = "DO 'BEGIN WHILE (SELECT last_index FROM etcd_head) < 2 LOOP PERFORM pg_sleep(0.01); END LOOP; END'";
    execFileSync(postgresProgram("psql"), [url, "-c", "SET statement_timeout = '20s'", "-c", wait]);
    await appended;
  },

  "a server that freezes inside a statement loses the head's lock": async (t, { postgres }) => {
    const database = await postgres.createDatabase();
    const journal = connect(t, postgres.url(database));
    await journal.create(initial);
    await journal.open();
    const frozen = new pg.Client({ connectionString: postgres.url(database), application_name: "etcd-journal" });
    await frozen.on("error", () => {}).connect();
    // Send every protocol message of the statement except the final Sync, which would commit it.
    const wire = frozen.connection;
    wire.parse({ name: "", text: "UPDATE etcd_head SET last_index = 99", types: [] }, false);
    wire.bind({}, false);
    wire.execute({}, false);
    const holders = "SELECT 1 FROM pg_stat_activity WHERE backend_xid IS NOT NULL AND wait_event = 'ClientRead'";
    await eventually("the lock is held", async () => (await postgres.query(holders))[0]);
    await eventually("an append succeeds", () => journal.append(request));
    assert.equal((await journal.read(0)).head.index, 1);
  },

  "the password comes from the URL, PGPASSWORD, a password file or a service file": async (
    t,
    { postgres, address },
  ) => {
    const url = `postgres://app@${address}/postgres`;
    await connect(
      t,
      `postgres://app:${encodeURIComponent(password)}@${address}/postgres?channel_binding=require`,
    ).open();
    const variables = { PGHOST: "127.0.0.1", PGPORT: String(postgres.port), PGUSER: "app", PGDATABASE: "postgres" };
    await connect(t, "postgres://", { ...variables, PGPASSWORD: password }).open();
    await assert.rejects(connect(t, url).open(), /there is no password file/);
    writeFileSync(
      join(t.dir, ".pgpass"),
      `# comment\r\nother:*:*:app:no\r\n*:*:*:app:${password.replace(/[\\:]/g, "\\$&")}\r\n`,
      { mode: 0o644 },
    );
    await assert.rejects(connect(t, url).open(), /group or world access/);
    chmodSync(join(t.dir, ".pgpass"), 0o600);
    await connect(t, url).open();
    writeFileSync(
      join(t.dir, ".pg_service.conf"),
      `[a]\nport=1\n[b]\nhost=127.0.0.1\nport=${postgres.port}\nuser=app\ndbname=postgres\n`,
    );
    await connect(t, "postgres://?service=b").open();
    await assert.rejects(
      connect(t, url, { PGPASSWORD: "wrong" }).open(),
      /password authentication failed for user "app"/,
    );
    await assert.rejects(
      connect(t, `${url}?sslmode=disable&channel_binding=require`).open(),
      /channel_binding is required/,
    );
  },

  "sslmode has libpq's meanings": async (t, { postgres, file }) => {
    let count = 0;
    const isEncrypted = async (query: string, env: Record<string, string> = {}) => {
      const name = `tls${++count}`;
      await connect(t, `${postgres.url()}?application_name=${name}&${query}`, env).open();
      const sql = `SELECT ssl FROM pg_stat_ssl JOIN pg_stat_activity USING (pid) WHERE application_name = '${name}'`;
      return (await postgres.query<{ ssl: boolean }>(sql))[0]!.ssl;
    };
    const ca = `sslrootcert=${file("ca.pem")}`;
    for (const query of [
      "",
      "sslmode=require",
      `sslmode=verify-full&${ca}`,
      `sslmode=verify-ca&${ca}&host=a.test&hostaddr=127.0.0.1`,
    ])
      assert.equal(await isEncrypted(query), true, query);
    assert.equal(await isEncrypted("sslmode=allow"), false);
    assert.equal(await isEncrypted("", { PGSSLMODE: "disable" }), false);
    await assert.rejects(isEncrypted(`sslmode=verify-full&${ca}&host=a.test&hostaddr=127.0.0.1`), /does not match/);
    await assert.rejects(isEncrypted(`sslmode=require&sslrootcert=${file("other.pem")}`), /certificate/);
    await assert.rejects(isEncrypted("sslmode=verify-ca"), /cannot read the sslrootcert/);
  },

  "an sslcert without a key is the CA, as in Prisma": async (t, { postgres, file }) => {
    for (const query of ["sslmode=require", "sslmode=require&sslaccept=strict"]) {
      const open = (name: string) => connect(t, `${postgres.url()}?${query}&sslcert=${file(name)}`).open();
      await open("ca.pem");
      await assert.rejects(open("other.pem"), /verify|self-signed/);
    }

    const forgotten = `${postgres.url()}?sslmode=require&sslcert=${file("client.pem")}`;
    await assert.rejects(connect(t, forgotten).open(), /cannot read the sslkey/);
  },

  "the parameters of PostgreSQL 16 to 18 have libpq's meanings": async (t, { postgres, address }) => {
    const withPassword = `postgres://app:${encodeURIComponent(password)}@${address}/postgres`;
    await connect(t, `${withPassword}?require_auth=scram-sha-256&max_protocol_version=latest`).open();
    await assert.rejects(connect(t, `${withPassword}?require_auth=md5`).open(), /method "scram-sha-256"/);
    await assert.rejects(connect(t, `${postgres.url()}?require_auth=!none`).open(), /method "none"/);

    const secure = `${postgres.url()}?sslmode=require`;
    await connect(t, `${secure}&ssl_max_protocol_version=TLSv1.2&application_name=capped`).open();
    const sql = "SELECT version FROM pg_stat_ssl JOIN pg_stat_activity USING (pid) WHERE application_name = 'capped'";
    assert.deepEqual((await postgres.query(sql))[0], { version: "TLSv1.2" });

    await connect(t, `${secure}&sslcertmode=disable&sslcert=missing.pem`).open();
    await assert.rejects(connect(t, `${secure}&sslcertmode=require`).open(), /cannot read the sslcert/);
    await assert.rejects(connect(t, `${secure}&sslcrldir=${t.dir}`).open(), /has no CRL/);

    // A server before PostgreSQL 17 closes a connection that starts with TLS.
    const [row] = await postgres.query<{ server_version_num: string }>("SHOW server_version_num");
    const direct = connect(t, `${secure}&sslnegotiation=direct`).open();
    await (Number(row!.server_version_num) >= 170_000 ? direct : assert.rejects(direct));
  },

  "a client certificate logs in, and a missing one is named": async (t, { postgres, address, file }) => {
    const rules = join(postgres.dataDir, "pg_hba.conf");
    writeFileSync(rules, `hostssl all holder 127.0.0.1/32 cert\n${readFileSync(rules, "utf8")}`);
    await postgres.query("CREATE USER holder; SELECT pg_reload_conf()");
    const url = `postgres://holder@${address}/postgres?sslmode=verify-full&sslrootcert=${file("ca.pem")}`;
    const variables = { PGSSLCERT: file("client.pem"), PGSSLKEY: file("client-key.pem") };
    await eventually("the rule is loaded", () =>
      connect(t, url, variables)
        .open()
        .then(() => true),
    );
    await connect(t, `${url}&sslcert=${file("client.pem")}&sslkey=${file("client-key.pem")}`).open();
    await assert.rejects(connect(t, url).open(), /requires a valid client certificate/);
    await assert.rejects(
      connect(t, url, { ...variables, PGSSLKEY: file("server-key.pem") }).open(),
      /sslcert and sslkey/,
    );
  },

  "a proxy that has no database behind it yet is worth a retry": async (t) => {
    const port = await listen(t, (socket) => socket.resume().end());
    await assert.rejects(connect(t, `postgres://127.0.0.1:${port}/etcd`).open(), { name: "JournalUnavailableError" });
  },

  "the host is sent as the TLS server name when hostaddr gives the address": async (t) => {
    const names: string[] = [];
    const SNICallback = (name: string, done: (error: Error) => void) => done(new Error(`${names.push(name)}`));
    const port = await listen(t, (socket) => {
      socket.once("data", () =>
        socket.write("S", () =>
          new TLSSocket(socket, { isServer: true, SNICallback }).on("error", () => socket.destroy()),
        ),
      );
    });
    await assert.rejects(connect(t, `postgres://a.test:${port}/etcd?hostaddr=127.0.0.1&sslmode=require`).open());
    assert.deepEqual(names, ["a.test"]);
  },

  "the database is told to drop a session whose server has stopped responding": async (t, { postgres }) => {
    const database = await postgres.createDatabase();
    await connect(t, postgres.url(database)).create(initial);
    const settings = "current_setting('tcp_user_timeout') || ' ' || current_setting('tcp_keepalives_idle')";
    await postgres.query(`ALTER TABLE etcd_servers ADD settings text DEFAULT ${settings}`, database);
    const urls = [postgres.url(database), `${postgres.url(database)}?options=-ctcp_keepalives_idle%3D7`];
    for (const [at, url] of urls.entries())
      await connect(t, url).heartbeat({ id: BigInt(at), session: 1n, info: "", ttlMs: 1, takesOver: true });
    const rows = await postgres.query("SELECT settings FROM etcd_servers ORDER BY id", database);
    assert.deepEqual(rows, [{ settings: "30000 10" }, { settings: "30000 7" }]);
  },

  "a URL for Prisma or pg works, and selects its schema": async (t, { postgres }) => {
    const database = await postgres.createDatabase();
    await postgres.query('CREATE SCHEMA "My ""app"""', database);
    const url = `${postgres.url(database)}?pgbouncer=true&connection_limit=5&sslmode=no-verify`;

    await connect(t, `${url}&schema=My%20%22app%22`).create(initial);
    assert.equal((await connect(t, `${url}&schema=My%20%22app%22`).open())?.clusterId, 1n);
    assert.equal(await connect(t, `${url}&schema=public`).open(), undefined);
    await assert.rejects(connect(t, `${url}&sslmode=verify-full`).open(), /certificate/);
  },

  "the system's CAs can verify the database": async (t, { postgres, file }) => {
    const url = postgres.url(await postgres.createDatabase());
    for (const query of ["sslrootcert=system", "sslmode=verify-full"]) {
      const server = await serve(t, { url: `${url}?${query}`, env: { SSL_CERT_FILE: file("ca.pem") } });
      await server.put("query", query);
      assert.equal(await server.get("query"), query);
    }
  },

  "neither the program's type parsers nor bytea_output change what is read": async (t, { postgres }) => {
    const { BYTEA } = pg.types.builtins;
    const parser = pg.types.getTypeParser(BYTEA);
    // Other checks run meanwhile, so only this check's value is parsed differently.
    pg.types.setTypeParser(BYTEA, (text) => (text.startsWith("probe") ? text : parser(text)));
    t.defer(() => pg.types.setTypeParser(BYTEA, parser));

    const hash = Uint8Array.from(Buffer.from("probe\\001\0\xff", "latin1"));
    const journal = connect(t, `${postgres.url(await postgres.createDatabase())}?options=-cbytea_output%3Descape`);
    await journal.create({ ...initial, hash });
    assert.deepEqual((await journal.open())?.hash, hash);
  },

  "the batches that a restore adds to another journal are deleted, but not those without a head": async (
    t,
    { postgres },
  ) => {
    const database = await postgres.createDatabase();
    const journal = connect(t, postgres.url(database));
    await journal.create(initial);
    await journal.append(request);
    await postgres.query("INSERT INTO etcd_batches VALUES (150, '', 1, 1, 1, 1, 0, '')", database);
    await assert.rejects(journal.read(0), /batches of another journal/);
    assert.equal((await journal.read(0)).batches.length, 1);

    await postgres.query("DELETE FROM etcd_head", database);
    await assert.rejects(journal.create(initial), /a restore is not complete/);
  },

  "new tables get no default grants, and an added one gets those of the journal": async (t, { postgres }) => {
    const database = await postgres.createDatabase();
    await postgres.query("ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT ALL ON TABLES TO app, PUBLIC", database);
    await connect(t, postgres.url(database)).create(initial);
    await connect(t, postgres.url(database)).readTimers();

    const sql = "SELECT DISTINCT grantee FROM information_schema.table_privileges WHERE table_name LIKE 'etcd%'";
    assert.deepEqual(await postgres.query(sql, database), [{ grantee: "postgres" }]);

    await postgres.query("GRANT SELECT ON etcd_head TO app", database);
    await connect(t, postgres.url(database)).open();
    const granted = `SELECT privilege_type FROM information_schema.table_privileges
      WHERE table_name = 'etcd_timers' AND grantee = 'app'`;
    assert.deepEqual(await postgres.query(granted, database), [{ privilege_type: "SELECT" }]);
  },

  "a missing database or privilege is named": async (t, { postgres, address }) => {
    await assert.rejects(connect(t, postgres.url("none")).open(), /database "none" does not exist/);
    const database = await postgres.createDatabase();
    await postgres.query("REVOKE CREATE ON SCHEMA public FROM PUBLIC", database);
    const app = connect(t, `postgres://app@${address}/${database}`, { PGPASSWORD: password });
    await assert.rejects(app.create(initial), /permission denied for schema public.*GRANT CREATE/);
    await connect(t, postgres.url(database)).create(initial);
    await assert.rejects(app.open(), /permission denied for table etcd_head.*GRANT SELECT/);
    await postgres.query("GRANT SELECT ON ALL TABLES IN SCHEMA public TO app", database);
    await assert.rejects(app.open(), /no INSERT privilege on etcd_head/);
  },

  "a standby is skipped, and named if there is no primary": async (t, { postgres, address }) => {
    const standby = await postgres.copy({ isStandby: true });
    t.defer(() => standby.stop());
    await assert.rejects(connect(t, standby.url()).open(), /read-only \(a standby\)/);
    const journal = connect(
      t,
      `postgres://postgres@127.0.0.1:${standby.port},${address}/${await postgres.createDatabase()}`,
    );
    await journal.create(initial);
    assert.equal((await journal.open())?.clusterId, 1n);
  },
};
