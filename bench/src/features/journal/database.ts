/**
 * Starts the PostgreSQL server of a benchmark, and measures the work that it has done. CPU time is read from /proc, so
 * it needs Linux.
 */
import { readFileSync } from "node:fs";
import { PostgresProcess } from "@etcd-ts/test";

const tickUs = 10_000;

/**
 * Starts PostgreSQL with its default settings, under which a commit waits for fsync. `countsStatements` loads
 * pg_stat_statements.
 */
export async function startDatabase({ countsStatements = false } = {}): Promise<PostgresProcess> {
  const postgres = await PostgresProcess.start({
    fsync: "on",
    synchronous_commit: "on",
    // kine opens a connection for each concurrent request.
    max_connections: "300",
    shared_preload_libraries: countsStatements ? "pg_stat_statements" : "",
  });
  if (countsStatements) await postgres.query("CREATE EXTENSION pg_stat_statements");
  return postgres;
}

/** Returns the CPU time of all of PostgreSQL's processes so far, including those that have exited, in microseconds. */
export function databaseCpuUs({ pid }: PostgresProcess): number {
  const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  const exitedUs = (Number(fields[13]) + Number(fields[14])) * tickUs;
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").split(" ").filter(Boolean).map(Number);
  return [pid, ...children].reduce((sum, each) => sum + runTimeUs(each), exitedUs);
}

/** Returns a process's CPU time from `schedstat`. The 10 ms ticks of `stat` are too coarse for nearly idle sessions. */
function runTimeUs(pid: number): number {
  try {
    return Number(readFileSync(`/proc/${pid}/schedstat`, "utf8").split(" ")[0]) / 1000;
  } catch {
    // The process has just exited.
    return 0;
  }
}

/** Returns the number of bytes written to PostgreSQL's WAL so far. */
export async function walBytes(postgres: PostgresProcess): Promise<number> {
  const [row] = await postgres.query("SELECT pg_current_wal_insert_lsn() - '0/0' AS bytes");
  return Number(row!["bytes"]);
}

/**
 * Returns three counts for a database: the statements run so far, the rows they returned or changed, and open client
 * connections.
 */
export async function statementCounts(postgres: PostgresProcess, database: string) {
  const [row] = await postgres.query<{ statements: string; rows: string; connections: string }>(
    `SELECT sum(calls) AS statements, sum(rows) AS rows,
       (SELECT count(*) FROM pg_stat_activity
        WHERE datname = '${database}' AND backend_type = 'client backend') AS connections
    FROM pg_stat_statements WHERE dbid = (SELECT oid FROM pg_database WHERE datname = '${database}')`,
  );
  return { statements: Number(row!.statements), rows: Number(row!.rows), connections: Number(row!.connections) };
}

/** Returns the size on disk of each journal table, with its indexes and TOAST table. */
export async function tableBytes(postgres: PostgresProcess, database: string): Promise<Record<string, number>> {
  const sql = "SELECT relname, pg_total_relation_size(relid) AS bytes FROM pg_stat_user_tables";
  const rows = await postgres.query<{ relname: string; bytes: string }>(sql, database);
  return Object.fromEntries(rows.map(({ relname, bytes }) => [relname, Number(bytes)]));
}
