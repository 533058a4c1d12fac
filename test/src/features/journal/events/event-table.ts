/** The table of what happens to databases. `event-checks.ts` runs every row under the same load and checks. */
import assert from "node:assert/strict";
import { type Check, eventually, type Resources } from "../../../harness/index.ts";
import { refusal, scratch, serve } from "../journal-fixture.ts";
import type { LoadedService } from "./loaded-service.ts";
import type { Restore, ShopDatabase } from "./shop-database.ts";

interface Scene {
  readonly database: ShopDatabase;
  readonly service: LoadedService;
  readonly resources: Resources;
}

/** One row of the table. It is not in the sample unless it says so. */
export interface DatabaseEvent extends Pick<Check, "name" | "needs" | "isInSample"> {
  /** The service's option at first. Default: true. */
  readonly acceptDataLoss?: boolean;
  /** Whether a watch that is open during the event ends with `compacted`. Default: it goes on. */
  readonly endsWatches?: boolean;
  /** Runs before the service first starts. */
  prepare?(database: ShopDatabase): Promise<unknown>;
  happen(scene: Scene): Promise<unknown>;
}

type BackUp = (database: ShopDatabase) => Promise<Restore>;

const backups = {
  "a pg_dump is restored": (database) => database.dump(),
  "a pg_basebackup is restored": (database) => database.baseBackup(),
  "a volume snapshot is restored": (database) => database.snapshot(),
  "a point in time is restored": (database) => database.pointInTime(),
  "a lagging standby is promoted": (database) => database.laggingStandby(),
} satisfies Record<string, BackUp>;

/** The system functions that only optional statements call. */
const optionalFunctions = [
  "pg_current_wal_lsn",
  "pg_walfile_name",
  "pg_control_system",
  "pg_relation_filepath",
  "pg_postmaster_start_time",
  "pg_notify",
  "set_config",
  "pg_terminate_backend",
  "has_table_privilege",
  "aclexplode",
  "acldefault",
  "to_regclass",
  "current_schema",
  "current_database",
];

const restart = ({ database }: Scene) => database.restart();
const hideWal = (database: ShopDatabase) => database.disable("pg_current_wal_lsn", "pg_lsn");
const onFakeClock = { needs: ["faketime"], prepare: (database: ShopDatabase) => database.fakeClock() };

/** Every event that the service must survive. */
export const databaseEvents: readonly DatabaseEvent[] = [
  { name: "the clock steps forward", ...onFakeClock, happen: (scene) => stepClock(scene, ["+1h", "+2h", "+3h"]) },
  { name: "the clock steps back", ...onFakeClock, happen: (scene) => stepClock(scene, ["-1h", "-2h"]) },
  {
    name: "the leader crashes as the clock steps back",
    ...onFakeClock,
    happen: ({ database, service }) => service.crashOldest().then(() => database.setClock("-1h")),
  },
  {
    name: "now() steps forward during a deploy",
    isInSample: true,
    prepare: (database) => database.setNow("0"),
    happen: ({ database, service }) => database.setNow("1 hour").then(() => service.replaceOldest()),
  },

  { name: "a restart, with acceptDataLoss", happen: restart },
  { name: "a restart, without acceptDataLoss", acceptDataLoss: false, happen: restart },
  { name: "a current standby is promoted", acceptDataLoss: false, happen: ({ database }) => database.promote() },

  ...Object.entries(backups).flatMap(([name, backUp]): DatabaseEvent[] => [
    { name: `${name}, service running`, endsWatches: true, happen: (scene) => restoreRunning(scene, backUp) },
    {
      name: `${name}, service stopped`,
      isInSample: name.includes("pg_basebackup"),
      happen: (scene) => restoreStopped(scene, backUp),
    },
  ]),
  { name: "a loss is accepted afterwards", acceptDataLoss: false, isInSample: true, happen: acceptAfterwards },
  { name: "a restore loses a raise that was ahead of the clock", acceptDataLoss: false, happen: loseSecondRaise },

  { name: "a read-only backup role meets a new journal", prepare: addBackupRole, happen: grantAsAdvised },
  { name: "a read-only backup role meets an added table", isInSample: true, prepare: addBackupRole, happen: addTable },
  { name: "the service's role may only read and write", happen: withdrawOwnership },

  { name: "a restart where the WAL is hidden", isInSample: true, prepare: hideWal, happen: restart },
  {
    name: "a lagging standby is promoted where the WAL is hidden",
    prepare: hideWal,
    happen: (scene) => restoreStopped(scene, backups["a lagging standby is promoted"]),
  },
  ...optionalFunctions.map(
    (name): DatabaseEvent => ({
      name: `a restart where ${name} is refused`,
      // Without the identity of the tables, every restart counts as a restore.
      endsWatches: name === "pg_control_system" || name === "current_database",
      prepare: (database) => refuse(database, name),
      happen: restart,
    }),
  ),
];

async function stepClock({ database, service }: Scene, offsets: readonly string[]): Promise<void> {
  // The term may rise: a leader that has only just started begins another one of its own.
  const leaders = () => database.query("SELECT DISTINCT holder FROM etcd_batches ORDER BY holder");
  const before = await leaders();
  for (const offset of offsets) {
    database.setClock(offset);
    await service.expectProgress();
  }

  const [clock] = await database.query("SELECT extract(epoch FROM now()) AS seconds");
  assert.ok(Math.abs(Number(clock?.["seconds"]) - Date.now() / 1000) > 3_000, "the clock has not stepped");
  assert.deepEqual(await leaders(), before, "the leader was deposed");
}

/** Makes a backup, and lets the service write what the returned restore loses. */
async function outdatedBackup({ database, service }: Scene, backUp: BackUp): Promise<Restore> {
  service.isLosingWrites = true;
  const restore = await backUp(database);
  await service.expectProgress();

  return async () => {
    await restore();
    service.isLosingWrites = false;
  };
}

async function restoreRunning(scene: Scene, backUp: BackUp): Promise<void> {
  const restore = await outdatedBackup(scene, backUp);
  await restore();
}

async function restoreStopped(scene: Scene, backUp: BackUp): Promise<void> {
  const restore = await outdatedBackup(scene, backUp);
  await scene.service.stop();
  await restore();
  await scene.service.start();
}

/** A loss stops the service until it gets the option. A server that has the lost writes then stops only itself. */
async function acceptAfterwards(scene: Scene): Promise<void> {
  const { database, service, resources } = scene;
  const outdated = { url: database.url(), dataDir: scratch(resources) };
  const restore = await outdatedBackup(scene, backups["a pg_basebackup is restored"]);
  await (await serve(resources, outdated)).server.stop();

  await restore();
  await eventually("all instances fail", async () => service.failures[2]);
  for (const message of service.failures.splice(0)) assert.match(message, /acceptDataLoss/);

  await service.stop();
  service.acceptDataLoss = true;
  await service.start();
  assert.match(await refusal(resources, outdated), /has accepted that loss/);
}

/** Enabling the option raises the revision to the time, and a restart raises it further. A restore loses the latter. */
async function loseSecondRaise({ database, service }: Scene): Promise<void> {
  await service.stop();
  service.acceptDataLoss = true;
  await service.start();
  await service.stop();

  service.isLosingWrites = true;
  const restore = await database.baseBackup();
  await database.restart();
  await service.start();
  await service.expectProgress();
  const lost = await service.client.put("drill", "1");
  assert.ok(lost.revision > 1000 * Date.now(), "the revision is not ahead of the clock");

  await restore();
  const next = await eventually("a write", () => service.client.put("drill", "2"));
  assert.ok(next.revision > lost.revision, `revision ${next.revision} follows ${lost.revision}`);

  // The held lock is among the lost writes, so the service must take it again.
  await service.stop();
  service.isLosingWrites = false;
  await service.start();
}

async function addBackupRole(database: ShopDatabase): Promise<void> {
  database.backupRole = "nightly";
  await database.query(`SET ROLE app; GRANT SELECT ON orders TO nightly;
    ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO nightly`);
}

async function grantAsAdvised({ database, service }: Scene): Promise<void> {
  const advice = /^GRANT .* TO nightly;$/m.exec(service.warnings.join("\n"));
  assert.ok(advice !== null, "no warning names the backup role");
  await database.query(advice[0]);
}

/** Starts the service on a journal as release 1.3 leaves it, and then on one as release 1.4.0 does. */
async function addTable({ database, service }: Scene): Promise<void> {
  await database.query("GRANT SELECT ON ALL TABLES IN SCHEMA public TO nightly");
  for (const change of ["DROP TABLE etcd_timers", "REVOKE ALL ON etcd_timers FROM nightly"]) {
    await service.stop();
    await database.query(change);
    await service.start();
    await database.dumpOrders();
  }
}

async function withdrawOwnership({ database }: Scene): Promise<void> {
  await database.query("ALTER DATABASE shop OWNER TO postgres");
  for (const { tablename } of await database.query("SELECT tablename FROM pg_tables WHERE tablename ~ '^etcd_'")) {
    await database.query(`ALTER TABLE ${tablename} OWNER TO postgres;
      GRANT SELECT, INSERT, UPDATE, DELETE ON ${tablename} TO app`);
  }
}

async function refuse(database: ShopDatabase, name: string): Promise<void> {
  // `pg_dump` itself needs some of these functions.
  database.backupRole = "postgres";
  const found = await database.query(`SELECT oid::regprocedure AS signature FROM pg_proc WHERE proname = '${name}'`);
  await database.query(`REVOKE EXECUTE ON FUNCTION ${found.map(({ signature }) => signature).join()} FROM PUBLIC`);
}
