/**
 * The database of an application, on a PostgreSQL of its own, and what its operator does to it. The role `app` owns the
 * database `shop` and its table `orders`, and is no superuser.
 */
import assert from "node:assert/strict";
import { appendFileSync, renameSync, writeFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import {
  eventually,
  PostgresProcess,
  postgresDirectory,
  postgresProgram,
  postgresUser,
  type Resources,
  runProgram,
} from "../../../harness/index.ts";

/** Takes the database back to the moment of a backup. */
export type Restore = () => Promise<void>;

/** One application's database. Every restore keeps its address. */
export class ShopDatabase {
  readonly postgres: PostgresProcess;
  /** The role that dumps the whole database. */
  backupRole = "app";
  readonly #files = postgresDirectory();

  private constructor(postgres: PostgresProcess) {
    this.postgres = postgres;
  }

  static async start({ defer }: Resources): Promise<ShopDatabase> {
    const postgres = await PostgresProcess.start({ fsync: "off" });
    const shop = new ShopDatabase(postgres);
    defer(() => postgres.stop().then(() => rm(shop.#files, { recursive: true })));

    await postgres.query("CREATE USER app PASSWORD 'app'; CREATE USER nightly PASSWORD 'nightly'");
    await postgres.query("CREATE DATABASE shop OWNER app");
    await shop.query("SET ROLE app; CREATE TABLE orders AS SELECT 'order-' || n AS id FROM generate_series(1, 100) n");
    return shop;
  }

  /** Returns the URL with which a role logs in. */
  url(role = "app"): string {
    return `postgres://${role}:${role}@127.0.0.1:${this.postgres.port}/shop`;
  }

  /** Runs SQL as the superuser. */
  query(sql: string): Promise<Record<string, string>[]> {
    return this.postgres.query(sql, "shop");
  }

  /** Dumps the whole database, and returns the lines about the application's rows, table and grants. */
  async dumpOrders(): Promise<string[]> {
    const dump = await this.#run(postgresProgram("pg_dump"), this.url(this.backupRole));
    return dump.split("\n").filter((line) => /^order-|\borders\b|^ALTER DEFAULT/.test(line));
  }

  /** Kills PostgreSQL, and starts it again after `meanwhile`. */
  async restart(meanwhile?: () => unknown): Promise<void> {
    await this.postgres.crash();
    await meanwhile?.();
    await this.postgres.restart();
  }

  /** Makes a system function fail as on Aurora. A revoked privilege would give a more common SQLSTATE. */
  async disable(name: string, returns: string): Promise<void> {
    await this.query(`ALTER FUNCTION pg_catalog.${name} RENAME TO disabled;
      CREATE FUNCTION pg_catalog.${name}() RETURNS ${returns} LANGUAGE plpgsql
      AS $$ BEGIN RAISE 'not on this database' USING ERRCODE = '55000'; END $$`);
  }

  /** Restarts PostgreSQL under libfaketime, so that `setClock` works. */
  async fakeClock(): Promise<void> {
    this.setClock("+0");
    this.postgres.env = {
      LD_PRELOAD: (await this.#run("faketime", "-f", "+0", "printenv", "LD_PRELOAD")).trim(),
      FAKETIME_TIMESTAMP_FILE: join(this.#files, "clock"),
      FAKETIME_NO_CACHE: "1",
      FAKETIME_DONT_FAKE_MONOTONIC: "1",
    };
    await this.restart();
  }

  /** Sets the offset of PostgreSQL's clock, such as `+1h`. */
  setClock(offset: string): void {
    writeFileSync(join(this.#files, "next"), offset);
    renameSync(join(this.#files, "next"), join(this.#files, "clock"));
  }

  /** Sets the offset of `now()` alone, which needs no libfaketime. The first call affects only later sessions. */
  async setNow(offset: string): Promise<void> {
    await this.query(`ALTER DATABASE shop SET search_path = public, pg_catalog;
      CREATE OR REPLACE FUNCTION public.now() RETURNS timestamptz RETURN pg_catalog.now() + interval '${offset}'`);
  }

  /** Backs up with `pg_dump`. The restore fills a new database, which then takes the old one's name. */
  async dump(): Promise<Restore> {
    const { postgres } = this;
    await this.#run(postgresProgram("pg_dump"), "-Fc", "-f", "dump", this.url(this.backupRole));

    return async () => {
      await postgres.query("CREATE DATABASE restored OWNER app");
      await this.#run(postgresProgram("pg_restore"), "-d", postgres.url("restored"), "dump");
      await postgres.query("DROP DATABASE shop WITH (FORCE)");
      await postgres.query("ALTER DATABASE restored RENAME TO shop");
    };
  }

  /** Backs up with `pg_basebackup`. The restore stays on the timeline. */
  async baseBackup(): Promise<Restore> {
    await this.#run(postgresProgram("pg_basebackup"), "-d", this.postgres.url(), "-D", "copy", "-c", "fast", "-N");
    return () => this.restart(() => this.#swapInCopy());
  }

  /** Copies the files as a crash leaves them, which is what a snapshot of the volume holds. */
  async snapshot(): Promise<Restore> {
    await this.restart(() => this.#run("cp", "-a", this.postgres.dataDir, "copy"));
    return () => this.restart(() => this.#swapInCopy());
  }

  /** Sets a restore point after a base backup. The restore replays the WAL up to it. */
  async pointInTime(): Promise<Restore> {
    const restore = await this.baseBackup();
    await this.query("SELECT pg_create_restore_point('point')");

    const settings = `restore_command = 'cp ${this.#files}/replaced/pg_wal/%f %p'
      recovery_target_name = 'point'
      recovery_target_action = 'promote'\n`;
    appendFileSync(join(this.#files, "copy/postgresql.conf"), settings);
    await this.#run("touch", "copy/recovery.signal");

    return async () => {
      await restore();
      await eventually("the recovery ends", async () => (await this.query("SELECT WHERE NOT pg_is_in_recovery()"))[0]);
    };
  }

  /** Makes a standby that receives nothing more. The restore promotes it. */
  async laggingStandby(): Promise<Restore> {
    await this.baseBackup();
    return () => this.#promoteAfter(() => this.#swapInCopy());
  }

  /** Fails over to a standby that has every commit, because it runs on the primary's files. */
  promote(): Promise<void> {
    return this.#promoteAfter(() => {});
  }

  async #promoteAfter(changeFiles: () => void): Promise<void> {
    await this.restart(() => {
      changeFiles();
      return this.#run("touch", join(this.postgres.dataDir, "standby.signal"));
    });
    await this.postgres.promote();
  }

  #swapInCopy(): void {
    renameSync(this.postgres.dataDir, join(this.#files, "replaced"));
    renameSync(join(this.#files, "copy"), this.postgres.dataDir);
  }

  async #run(program: string, ...args: string[]): Promise<string> {
    const options = { ...postgresUser, cwd: this.#files, timeout: 60_000 };
    const { code, stdout, stderr } = await runProgram(program, args, options);
    assert.equal(code, 0, stderr);
    return stdout;
  }
}
