/**
 * The fixture of the database checks: a PostgreSQL with TLS and statement statistics, and a PgBouncer in front of it.
 */
import { chmodSync, chownSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  freePorts,
  PostgresProcess,
  Program,
  postgresDirectory,
  postgresProgram,
  postgresUser,
  type Resources,
} from "../../harness/index.ts";
import { makeCa, makeCert } from "../../programs/process/index.ts";

/** The password of the user `app`, with characters that need escaping in a URL or a password file. */
export const password = "p@ss/w:rd\\%";

/**
 * A PostgreSQL with the user `app`, the database `plain`, and the database `strict`, which defaults to SERIALIZABLE.
 */
export interface TestDatabase {
  readonly postgres: PostgresProcess;
  /** The host and port for connecting to PostgreSQL directly, without PgBouncer. */
  readonly address: string;
  /** Returns the path of a certificate or key, such as `ca.pem`. */
  readonly file: (name: string) => string;
  /** Returns the URL of a database behind PgBouncer. */
  readonly pooled: (database: string) => string;
}

/** Starts PostgreSQL and PgBouncer, and resolves when both accept connections. */
export async function openTestDatabase({ defer }: Resources): Promise<TestDatabase> {
  const files = postgresDirectory();
  const file = (name: string) => join(files, name);
  await Promise.all([makeCa(files, "ca"), makeCa(files, "other")]);
  await makeCert(files, "server", "ca", { names: "IP:127.0.0.1" });
  await makeCert(files, "client", "ca", { subject: "/CN=holder" });
  chmodSync(file("server-key.pem"), 0o600);
  if (postgresUser.uid !== undefined) chownSync(file("server-key.pem"), postgresUser.uid, postgresUser.uid);

  const postgres = await PostgresProcess.start({
    fsync: "off",
    ssl: "on",
    ssl_ca_file: file("ca.pem"),
    ssl_cert_file: file("server.pem"),
    ssl_key_file: file("server-key.pem"),
    shared_preload_libraries: "pg_stat_statements",
    "pg_stat_statements.track_planning": "on",
  });
  defer(() => postgres.stop());

  await postgres.query(`CREATE USER app PASSWORD '${password}'`);
  await postgres.query("CREATE DATABASE plain");
  await postgres.query("CREATE DATABASE strict");
  await postgres.query("ALTER DATABASE strict SET default_transaction_isolation = serializable");

  const poolerPort = await startPooler(postgres, files);
  const pooled = (database: string) => `postgres://postgres@127.0.0.1:${poolerPort}/${database}`;
  return { postgres, address: `127.0.0.1:${postgres.port}`, file, pooled };
}

/** Starts PgBouncer in transaction mode, and returns its port. */
async function startPooler(postgres: PostgresProcess, dir: string): Promise<number> {
  const [port = 0] = await freePorts(1);
  const settings = `[databases]
* = host=127.0.0.1 port=${postgres.port}
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = ${port}
unix_socket_dir =
auth_type = trust
auth_file = ${join(dir, "users.txt")}
pool_mode = transaction
ignore_startup_parameters = options
default_pool_size = 2
`;
  writeFileSync(join(dir, "pgbouncer.ini"), settings);
  writeFileSync(join(dir, "users.txt"), '"postgres" ""\n"second" "p"\n');

  const pooler = new Program([postgresProgram("pgbouncer"), join(dir, "pgbouncer.ini")], postgresUser);
  await pooler.until("PgBouncer listens", () => pooler.output.includes("listening on") || undefined);
  return port;
}
