/** Checks of operator tasks on real journal servers and a real PostgreSQL. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { promisify } from "node:util";
import { EtcdClient as LibraryClient } from "@etcd-ts/client";
import { bin, EtcdClient, eventually, type Message, PostgresProcess, ServerProcess } from "../../harness/index.ts";
import { countAndHold } from "../../programs/client/index.ts";
import { type ChecksOn, eagerCheckpoints, refusal, type Served, scratch, serve } from "./journal-fixture.ts";

const run = (name: string, ...args: string[]) => promisify(execFile)(bin(name), args);
const newJournal = async (postgres: PostgresProcess) => postgres.url(await postgres.createDatabase());
const status = ({ client }: Served) => client.call("Maintenance.Status", {});
const namesOn = async ({ client }: Served) =>
  (await client.call("Cluster.MemberList", {})).members.map(({ name }: Message) => name).sort();

/**
 * The checks of journal server processes, by name. Each creates databases of its own, most in the shared PostgreSQL.
 */
export const serverChecks: ChecksOn<PostgresProcess> = {
  "a counter and a semaphore stay exact while leaders and the database are killed": async (t) => {
    const postgres = await PostgresProcess.start();
    t.defer(() => postgres.stop());
    const all = await Promise.all(["a", "b", "c", "d"].map((name) => serve(t, { url: postgres.url(), name })));
    const clients = [1, 2, 3].map(() => new LibraryClient({ endpoints: all.map(({ server }) => server.endpoint) }));
    t.defer(() => Promise.all(clients.map((client) => client.close())));

    const progress = async () => {
      const count = () => clients[0]!.increment("stable/count", 0);
      const before = await count();
      await eventually("the count rises", async () => (await count()) > before + 300 || undefined);
    };
    const killLeader = async () => {
      const statuses = await Promise.all(all.map(status));
      const at = statuses.findIndex(({ leader, header }) => leader === header.memberId);
      await all.splice(at, 1)[0]!.server.kill("SIGKILL");
    };
    const crashDatabase = () => postgres.crash().then(() => postgres.restart());

    const faults = async () => {
      for (const fault of [killLeader, crashDatabase, killLeader, crashDatabase]) await progress().then(fault);
      await progress();
    };
    await countAndHold(clients, faults());
  },

  "servers bootstrap together, share leases and tokens, and outlive a frozen leader": async (t, postgres) => {
    const url = await newJournal(postgres);
    const both = await Promise.all([serve(t, { url, name: "a" }), serve(t, { url, name: "b" })]);
    const { leader: leaderId, header } = await status(both[0]);
    const [leader, follower] = leaderId === header.memberId ? both : [both[1], both[0]];
    await eventually("both are listed", async () => (await namesOn(follower)).length === 2 || undefined);
    await assert.rejects(
      follower.client.call("Cluster.MemberAdd", { peerURLs: ["http://127.0.0.1:1"] }),
      /uses a journal/,
    );

    const removal = await fetch(`http://${follower.server.endpoint}/v2/members/1234`, { method: "DELETE" });
    assert.deepEqual([removal.status, /uses a journal/.test(await removal.text())], [501, true]);

    const dashboard = async (path: string): Promise<Message> =>
      (await fetch(`http://${follower.server.endpoint}/dashboard/api/${path}`)).json() as Promise<Message>;
    await eventually("the dashboard has the figures of both", async () => {
      return (await dashboard("cluster")).members.every(({ dbBytes }: Message) => dbBytes > 0) || undefined;
    });
    assert.deepEqual(await dashboard(`watchers?member=${BigInt(leaderId).toString(16)}`), []);

    const { ID } = await leader.client.call("Lease.LeaseGrant", { TTL: 600 });
    await leader.client.call("KV.Put", { key: Buffer.from("held"), lease: ID });
    const renewals = follower.client.stream("Lease.LeaseKeepAlive").on("error", () => {});
    renewals.write({ ID });
    assert.equal((await once(renewals, "data"))[0].TTL, "600");
    assert.deepEqual((await follower.client.call("Lease.LeaseTimeToLive", { ID, keys: true })).keys, [
      Buffer.from("held"),
    ]);

    await leader.client.call("Auth.UserAdd", { name: "root", password: "secret" });
    await leader.client.call("Auth.UserGrantRole", { user: "root", role: "root" });
    await leader.client.call("Auth.AuthEnable", {});
    await assert.rejects(follower.put("a", "1"), /user name is empty/);
    follower.client.token = (await leader.client.call("Auth.Authenticate", { name: "root", password: "secret" })).token;

    process.kill(leader.server.pid, "SIGSTOP");
    const short = await follower.client.call("Lease.LeaseGrant", { TTL: 1 });
    await follower.client.call("KV.Put", { key: Buffer.from("short"), value: Buffer.from("1"), lease: short.ID });
    await eventually(
      "the new leader expires the lease",
      async () => (await follower.get("short")) === undefined || undefined,
    );
    assert.equal((await namesOn(follower)).length, 1);
    process.kill(leader.server.pid, "SIGCONT");
    await eventually("the frozen server is back", async () => (await namesOn(follower)).length === 2 || undefined);
  },

  "servers rebuild everything from a trimmed journal, and move data to another one with its revisions": async (
    t,
    postgres,
  ) => {
    const database = await postgres.createDatabase();
    const url = postgres.url(database);
    const first = await serve(t, { url, flags: eagerCheckpoints });
    for (let i = 0; i < 60; i++) await first.put("key", `${i}`);
    const oldest = "SELECT 1 FROM etcd_batches HAVING min(last_index) > 5";
    await eventually("the journal is trimmed", async () => (await postgres.query(oldest, database))[0]);
    const { hash } = await first.client.call("Maintenance.HashKV", {});
    await first.server.kill();
    const second = await serve(t, { url });
    assert.equal((await second.client.call("Maintenance.HashKV", {})).hash, hash);

    const snapshot = join(scratch(t), "snapshot.db");
    await run("etcdctl", "--endpoints", second.server.endpoint, "snapshot", "save", snapshot);
    await assert.rejects(
      run("etcdutl", "snapshot", "restore", snapshot, "--journal-url", url),
      /already holds the journal/,
    );
    const target = await newJournal(postgres);
    await run("etcdutl", "snapshot", "restore", snapshot, "--journal-url", target, "--bump-revision=0");
    const restored = await serve(t, { url: target });
    assert.equal((await restored.client.call("Maintenance.HashKV", {})).hash, hash);
    assert.equal((await restored.put("key", "next")).header.revision, "62");

    const raisedUrl = await newJournal(postgres);
    await run("etcdutl", "snapshot", "restore", snapshot, "--journal-url", raisedUrl);
    const { header } = await (await serve(t, { url: raisedUrl })).put("key", "next");
    assert.ok(Number(header.revision) > 1e15, "by default, a restore raises the revision to the time in microseconds");

    const dataDir = join(scratch(t), "raft");
    await run("etcdutl", "snapshot", "restore", snapshot, "--data-dir", dataDir, "--bump-revision=0");
    assert.match(await refusal(t, { url, dataDir }), /belongs to a Raft member/);
    const raft = await ServerProcess.start({ binary: bin("etcd"), dataDir });
    const client = new EtcdClient(raft.endpoint);
    t.defer(() => raft.stop().then(() => client.close()));
    assert.equal((await client.call("Maintenance.HashKV", {})).hash, hash);
  },

  "servers back up without a gap across a crash, and the archive restores to a journal": async (t, postgres) => {
    const archive = `file://${scratch(t)}`;
    const options = { url: await newJournal(postgres), dataDir: scratch(t), flags: ["--backup-url", archive] };
    const first = await serve(t, options);
    await eventually("the first checkpoint", () =>
      run("etcdutl", "snapshot", "restore", archive, "--data-dir", scratch(t)),
    );
    for (let i = 0; i < 5; i++) await first.put("key", `${i}`);
    await first.server.kill();
    await serve(t, options);
    const url = await newJournal(postgres);
    const point = ["--to-revision", "4", "--bump-revision", "0"];
    await eventually("revision 4", () =>
      run("etcdutl", "snapshot", "restore", archive, ...point, "--journal-url", url),
    );
    assert.equal(await (await serve(t, { url })).get("key"), "2");
  },

  "servers refuse a data directory that belongs elsewhere": async (t, postgres) => {
    const dataDir = scratch(t);
    await (await serve(t, { url: await newJournal(postgres), dataDir })).server.stop();
    const url = await newJournal(postgres);
    assert.match(await refusal(t, { url, dataDir }), /there is no journal at/);
    await serve(t, { url });
    assert.match(await refusal(t, { url, dataDir }), /belongs to cluster/);
    await assert.rejects(ServerProcess.start({ binary: bin("etcd"), dataDir }), /is the cache of a journal/);
  },

  "servers stop when the database has lost entries, until the operator accepts the loss": async (t, postgres) => {
    const database = await postgres.createDatabase();
    const url = postgres.url(database);
    const witness = await serve(t, { url });
    await witness.put("kept", "1");
    await postgres.query("CREATE TABLE backup AS TABLE etcd_head", database);
    await witness.put("lost", "1");
    const rollBack = `UPDATE etcd_head SET (last_index, hash) = (SELECT last_index, hash FROM backup);
      DELETE FROM etcd_batches WHERE last_index > (SELECT last_index FROM backup)`;
    await postgres.query(rollBack, database);
    assert.equal((await witness.server.exited).code, 1);
    assert.match(witness.server.output, /entries were lost or replaced/);
    assert.match(await refusal(t, { url }), /entries were lost or replaced/);
    await postgres.query("UPDATE etcd_head SET stop_reason = NULL", database);
    const next = await serve(t, { url });
    assert.deepEqual([await next.get("kept"), await next.get("lost")], ["1", undefined]);
  },

  "servers show the password nowhere": async (t, postgres) => {
    await postgres.query("CREATE USER app PASSWORD 'hunter2'");
    await postgres.query("CREATE DATABASE own OWNER app");
    const urlWith = (password: string) => `postgres://app:${password}@127.0.0.1:${postgres.port}/own`;
    const { server } = await serve(t, { url: urlWith("hunter2"), flags: ["--log-level=debug", "--enable-pprof"] });
    const pages = ["/debug/vars", "/debug/pprof/cmdline", "/metrics", "/dashboard/api/cluster"];
    const texts = await Promise.all(
      pages.map(async (path) => (await fetch(`http://${server.endpoint}${path}`)).text()),
    );
    assert.match(texts[0]!, /journal-url/);
    const refused = await Promise.all(["hunter2x", "hunter2/x"].map((wrong) => refusal(t, { url: urlWith(wrong) })));
    assert.match(refused[0]!, /password authentication failed/);
    assert.match(refused[1]!, /percent-encode/);
    for (const text of [server.output, ...texts, ...refused]) assert.doesNotMatch(text, /hunter2/);
  },

  "a stopped server's data directory is enough to restore a lost journal": async (t, postgres) => {
    const dataDir = join(scratch(t), "data");
    const old = await serve(t, { url: await newJournal(postgres), name: "a", dataDir });
    await old.put("precious", "data");
    await old.server.stop();
    await run("etcdutl", "export", "--data-dir", dataDir);
    const url = await newJournal(postgres);
    await run(
      "etcdutl",
      "snapshot",
      "restore",
      join(dataDir, "member/snap/db"),
      "--skip-hash-check",
      "--journal-url",
      url,
    );
    assert.equal(await (await serve(t, { url, name: "b" })).get("precious"), "data");
  },

  "without its synchronous standby a server is unhealthy, names the cause, and keeps its leases": async (t) => {
    const database = await PostgresProcess.start({ fsync: "off" });
    const { server, client } = await serve(t, {
      url: database.url(await database.createDatabase()),
      name: "a",
      flags: ["--log-level=warn"],
    });
    t.defer(() => database.stop());
    const requireStandby = async (names: string) => {
      await database.query(`ALTER SYSTEM SET synchronous_standby_names = '${names}'`);
      await database.query("SELECT pg_reload_conf()");
    };
    const statusOf = async (path: string) => (await fetch(`http://${server.endpoint}/${path}`)).status;
    const { ID } = await client.call("Lease.LeaseGrant", { TTL: 5 });
    await requireStandby("absent");
    await eventually("/health fails", async () => (await statusOf("health")) === 503 || undefined);
    assert.equal(await statusOf("readyz"), 503);
    await eventually("the log names it", async () => /absent.*synchronous standby/.test(server.output) || undefined);
    await requireStandby("");
    await eventually("/health passes", async () => (await statusOf("health")) === 200 || undefined);
    assert.ok(Number((await client.call("Lease.LeaseTimeToLive", { ID })).TTL) > 0);
  },

  "a server of a physical clone that is pointed at production stops only itself": async (t, postgres) => {
    const database = await postgres.createDatabase();
    const production = await serve(t, { url: postgres.url(database) });
    await production.put("owner", "production");
    const copy = await postgres.copy({ isStandby: false });
    t.defer(() => copy.stop());
    const dataDir = scratch(t);
    const staging = await serve(t, { url: copy.url(database), dataDir });
    await staging.put("owner", "staging");
    await staging.server.stop();
    assert.match(await refusal(t, { url: postgres.url(database), dataDir }), /only this server stops/);
    await production.put("later", "1");
    assert.equal(await production.get("owner"), "production");
  },

  "an idle leader that loses the right to append is unhealthy, and another server expires its leases": async (
    t,
    postgres,
  ) => {
    const database = await postgres.createDatabase();
    const url = postgres.url(database);
    await (await serve(t, { url })).server.stop();
    await postgres.query(
      "CREATE USER revoked PASSWORD 'p'; GRANT ALL ON ALL TABLES IN SCHEMA public TO revoked",
      database,
    );
    const leader = await serve(t, { url: url.replace("postgres@", "revoked:p@") });
    const other = await serve(t, { url });
    await postgres.query("REVOKE INSERT ON etcd_batches FROM revoked", database);
    const health = async () => (await fetch(`http://${leader.server.endpoint}/health`).catch(() => undefined))?.status;
    await eventually("/health fails", async () => (await health()) !== 200 || undefined);
    const { ID } = await other.client.call("Lease.LeaseGrant", { TTL: 2 });
    await other.client.call("KV.Put", { key: Buffer.from("lock"), value: Buffer.from("1"), lease: ID });
    await eventually("the lease expires", async () => (await other.get("lock")) === undefined || undefined);
  },
};
