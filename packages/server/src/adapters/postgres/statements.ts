/**
 * The journal's tables and statements. Every transaction consists of a single statement, so no lock is held while the
 * database waits for an etcd server. Required statements use no sequences, advisory locks, extensions or session state,
 * and are correct at every isolation level from READ COMMITTED up. Statements under `optional` need PostgreSQL itself
 * rather than a compatible engine, and the journal works without them.
 *
 * IDs are unsigned 64-bit integers, stored as signed integers with the same bits. `size` is the size of `data` before
 * compression.
 */
import type { Statement } from "./connection.ts";

/** The names of the journal's tables that every server needs. `inSchema` qualifies them. */
export const tables = ["etcd_head", "etcd_batches", "etcd_checkpoints", "etcd_servers"] as const;

/** The statements that create the tables. `etcd_head` comes last, so if it exists, all tables do. */
export const createTables = [
  `CREATE TABLE IF NOT EXISTS etcd_batches (
    last_index bigint PRIMARY KEY, hash bytea NOT NULL, term bigint NOT NULL, holder bigint NOT NULL,
    writer bigint NOT NULL, sequence bigint NOT NULL, size bigint NOT NULL, data bytea NOT NULL, UNIQUE (writer, sequence))`,
  `CREATE TABLE IF NOT EXISTS etcd_checkpoints (
    checkpoint_id bigint NOT NULL, chunk bigint NOT NULL, size bigint NOT NULL, data bytea NOT NULL, PRIMARY KEY (checkpoint_id, chunk))`,
  `CREATE TABLE IF NOT EXISTS etcd_servers (
    id bigint PRIMARY KEY, session bigint NOT NULL, expires_at timestamptz NOT NULL, info text NOT NULL)`,
  `CREATE TABLE IF NOT EXISTS etcd_head (
    id bigint PRIMARY KEY CHECK (id = 1), format bigint NOT NULL, cluster_id bigint NOT NULL, stop_reason text,
    trimmed_index bigint NOT NULL DEFAULT 0, draft_id bigint NOT NULL DEFAULT 0, checkpoint_id bigint NOT NULL DEFAULT 0,
    checkpoint_index bigint NOT NULL DEFAULT 0, checkpoint_chunks bigint NOT NULL DEFAULT 0, checkpoint_bytes bigint NOT NULL DEFAULT 0,
    term bigint NOT NULL DEFAULT 0, holder bigint NOT NULL DEFAULT 0,
    last_index bigint NOT NULL DEFAULT 0, appended_bytes bigint NOT NULL DEFAULT 0, hash bytea NOT NULL,
    compacts_by_default boolean)`,
].map((text): Statement => ({ text }));

/** Creates the table of timers. Only embedded servers use it, and add it to an existing journal. */
export const createTimers: Statement = {
  text: `CREATE TABLE IF NOT EXISTS etcd_timers (
    name text PRIMARY KEY, value text NOT NULL, started_at timestamptz NOT NULL)`,
};

/** The NOTIFY channel for hints that a batch was appended. Their payload is `cluster:writer:index[:request]`. */
export const hintChannel = "etcd_journal";
/** Maximum time that a statement waits for a row lock, so that waiting sessions cannot pile up. */
export const lockTimeoutMs = 2_000;

const readBatchesMax = 1_000;
/** The column of every statement whose result depends on the database's clock. */
const timeColumn = "extract(epoch FROM now()) AS now_seconds";
const readBytesMax = 4 * 1024 * 1024;
/**
 * Number of log indexes whose batches one statement deletes. This also bounds the number of rows that the statement
 * deletes.
 */
export const trimStep = 20_000;

const withLockTimeout = `set_config('lock_timeout', '${lockTimeoutMs}', true) <> ''`;
/**
 * An SQL condition that makes a commit wait neither for the disk nor for a standby. Used for heartbeats, whose loss is
 * harmless.
 */
const withoutWaiting = `${withLockTimeout} AND set_config('synchronous_commit', 'off', true) <> ''`;
/**
 * An SQL expression whose value differs between any two running databases, even physical copies. It is cheaper to
 * evaluate than `optional.origin`.
 */
const instanceOfHead = "pg_relation_filepath(head.tableoid) || '@' || extract(epoch FROM pg_postmaster_start_time())";
/** The grants on a row of `pg_class`. The column is null while only the owner has access. */
const accessList = "coalesce(relacl, acldefault('r', relowner))";
const isOwnDraft = "id = 1 AND cluster_id = $1 AND term = $2 AND draft_id = $3";

/** The SQL statements for PostgreSQL or a compatible engine, keyed by operation. */
export type Statements = ReturnType<typeof statementsFor>;

/**
 * Returns the journal's SQL statements. If `isPostgres` is true, they also notify other servers with `pg_notify`, set a
 * lock timeout, identify the database instance, and commit changes to `etcd_servers` without waiting for the disk.
 */
export function statementsFor({ isPostgres }: { readonly isPostgres: boolean }) {
  const bounded = isPostgres ? withLockTimeout : "true";
  const instance = isPostgres ? instanceOfHead : "NULL::text";
  const hint =
    `CASE WHEN $10::text IS NOT NULL THEN pg_notify('${hintChannel}', ` +
    "$1::text || ':' || $2::text || ':' || last_index::text || $10::text) END";
  return {
    // The update's row lock orders concurrent appends. A repeated batch violates the unique constraint, which undoes
    // the update.
    append: {
      name: "etcd_append",
      text: `WITH head AS (
        UPDATE etcd_head head SET last_index = last_index + $4::bigint, hash = sha256(hash || $6::bytea),
          appended_bytes = appended_bytes + $11::bigint, term = coalesce($8::bigint, term), holder = coalesce($9::bigint, holder)
        WHERE id = 1 AND cluster_id = $1::bigint AND stop_reason IS NULL AND $7::bigint BETWEEN trimmed_index AND last_index
          AND term + 1 = coalesce($8::bigint, term + 1) AND ($12::text IS NULL OR $12::text = ${instance}) AND ${bounded}
        RETURNING last_index, hash, term, holder)
      INSERT INTO etcd_batches (last_index, hash, term, holder, writer, sequence, size, data)
      SELECT last_index, hash, term, holder, $2::bigint, $3::bigint, $11::bigint, $5::bytea FROM head
      RETURNING last_index, hash, term, holder, ${isPostgres ? hint : "$10::text"} AS hint`,
    },
    // Checks that an append is possible. The insert adds no row, but needs the same privilege and table lock as an
    // append.
    probeWrite: {
      name: "etcd_probe",
      text: `WITH head AS (UPDATE etcd_head SET format = format WHERE id = 1 AND ${bounded})
      INSERT INTO etcd_batches (last_index) SELECT 0 WHERE false`,
    },
    pulse: pulseStatement({ bounded, instance }),
    instance: { text: `SELECT ${instance} AS instance FROM etcd_head head` },
    head: { text: "SELECT *, current_setting('transaction_read_only') AS read_only FROM etcd_head WHERE id = 1" },
    read: {
      name: "etcd_read",
      text: `SELECT head.*, current_setting('transaction_read_only') AS read_only, ${instance} AS instance,
        batch.last_index AS batch_index, batch.hash AS batch_hash, batch.term AS batch_term, batch.holder AS batch_holder, batch.size, batch.data
      FROM etcd_head head LEFT JOIN (
        SELECT next.*, sum(size) OVER (ORDER BY last_index) - size AS bytes_before
        FROM (SELECT * FROM etcd_batches WHERE last_index > $1::bigint ORDER BY last_index LIMIT ${readBatchesMax}) next
      ) batch ON batch.bytes_before < ${readBytesMax} AND head.trimmed_index <= $1::bigint
      WHERE head.id = 1`,
    },
    heartbeat: {
      name: "etcd_heartbeat",
      text: `WITH own AS (
        INSERT INTO etcd_servers AS kept (id, session, expires_at, info)
        SELECT $1::bigint, $2::bigint, now() + $4::bigint * interval '1 millisecond', $3::text WHERE ${isPostgres ? withoutWaiting : "true"}
        ON CONFLICT (id) DO UPDATE SET session = excluded.session, expires_at = excluded.expires_at, info = excluded.info
        WHERE kept.session = excluded.session OR $5::boolean
        RETURNING id, session, info, expires_at)
      SELECT id AS server_id, session, info, extract(epoch FROM expires_at - now()) AS left_seconds, ${timeColumn}
      FROM (SELECT * FROM own UNION ALL SELECT id, session, info, expires_at FROM etcd_servers WHERE id <> $1::bigint AND expires_at > now()) live`,
    },
    removeServers: {
      text: `DELETE FROM etcd_servers WHERE ((id = $1 AND session = $2) OR expires_at < now() - interval '1 minute')
        AND ${isPostgres ? withoutWaiting : "true"}`,
    },
    ...headStatements(bounded),
    ...checkpointStatements(bounded),
    ...timerStatements(bounded),
  } satisfies Record<string, Statement>;
}

/**
 * Returns the statement that combines `probeWrite`, a heartbeat and a read of the head. It locks the server's row only
 * after the head, so that the server's heartbeats get through while it waits. It returns a row for each other live
 * server, or one without.
 */
function pulseStatement({ bounded, instance }: { readonly bounded: string; readonly instance: string }): Statement {
  return {
    name: "etcd_pulse",
    text: `WITH probed AS (
        UPDATE etcd_head head SET format = format WHERE id = 1 AND ${bounded} RETURNING head.*, ${instance} AS instance),
      nothing AS (INSERT INTO etcd_batches (last_index) SELECT 0 WHERE false),
      own AS (
        UPDATE etcd_servers
        SET expires_at = greatest(expires_at, now() + $4::bigint * interval '1 millisecond'),
          info = CASE WHEN expires_at > now() + $4::bigint * interval '1 millisecond' THEN info ELSE $3::text END
        WHERE id = $1::bigint AND session = $2::bigint AND EXISTS (SELECT 1 FROM probed) RETURNING id)
      SELECT probed.*, EXISTS (SELECT 1 FROM own) AS has_row, other.id AS server_id, other.session, other.info,
        extract(epoch FROM other.expires_at - now()) AS left_seconds, ${timeColumn}
      FROM probed LEFT JOIN etcd_servers other ON other.id <> $1::bigint AND other.expires_at > now()`,
  };
}

function headStatements(bounded: string) {
  return {
    createHead: {
      text:
        "INSERT INTO etcd_head (id, format, cluster_id, hash, stop_reason) VALUES (1, $1, $2, " +
        "$3, $4) ON CONFLICT (id) DO NOTHING",
    },
    stop: {
      text: `UPDATE etcd_head SET stop_reason = $2 WHERE cluster_id = $1 AND stop_reason IS NULL AND ${bounded}`,
    },
    resume: { text: `UPDATE etcd_head SET stop_reason = NULL WHERE stop_reason = $1 AND ${bounded}` },
    batchWithoutHead: { text: "SELECT 1 FROM etcd_batches WHERE NOT EXISTS (SELECT 1 FROM etcd_head) LIMIT 1" },
    deleteBeyondHead: { text: "DELETE FROM etcd_batches WHERE last_index > (SELECT last_index FROM etcd_head)" },
  };
}

function timerStatements(bounded: string) {
  return {
    readTimers: {
      text: `SELECT name, value, extract(epoch FROM now() - started_at) AS seconds, ${timeColumn} FROM etcd_timers`,
    },
    // The head's row lock orders this statement with the append that begins the next term.
    writeTimers: {
      name: "etcd_write_timers",
      text: `WITH head AS (
          UPDATE etcd_head SET format = format WHERE id = 1 AND term = coalesce($3::bigint, term) AND ${bounded} RETURNING id),
        changes AS (SELECT name, value FROM head, unnest($1::text[], $2::text[]) given (name, value)),
        deleted AS (DELETE FROM etcd_timers WHERE name IN (SELECT name FROM changes WHERE value IS NULL)),
        started AS (
          INSERT INTO etcd_timers AS kept SELECT name, value, now() FROM changes WHERE value IS NOT NULL
          ON CONFLICT (name) DO UPDATE SET value = excluded.value, started_at = greatest(kept.started_at, now()))
        SELECT id FROM head`,
    },
  };
}

function checkpointStatements(bounded: string) {
  return {
    beginCheckpoint: {
      text: `UPDATE etcd_head SET draft_id = draft_id + 1 WHERE id = 1 AND cluster_id = $1 AND term = $2 AND ${bounded}
        RETURNING draft_id, checkpoint_id`,
    },
    // Only the newest checkpoint draft can still be published, so the chunks of earlier drafts are never needed again.
    deleteChunks: { text: "DELETE FROM etcd_checkpoints WHERE checkpoint_id < $1 AND checkpoint_id <> $2" },
    writeChunk: {
      text: `INSERT INTO etcd_checkpoints (checkpoint_id, chunk, size, data)
        SELECT draft_id, $4::bigint, $5::bigint, $6::bytea FROM etcd_head WHERE ${isOwnDraft}
        ON CONFLICT (checkpoint_id, chunk) DO UPDATE SET size = excluded.size, data = excluded.data RETURNING chunk`,
    },
    // Counting the stored chunks prevents publishing a checkpoint whose chunks were partly lost in a database failover.
    publishCheckpoint: {
      text: `UPDATE etcd_head SET checkpoint_id = draft_id, checkpoint_index = $4, checkpoint_chunks = $5, checkpoint_bytes = $6,
          trimmed_index = greatest(trimmed_index, $7), appended_bytes = 0, last_index = greatest(last_index, $4),
          hash = coalesce($8::bytea, hash), stop_reason = NULL
        WHERE ${isOwnDraft} AND (SELECT count(*) FROM etcd_checkpoints WHERE checkpoint_id = $3) = $5 AND ${bounded}
          AND CASE WHEN $8::bytea IS NULL THEN stop_reason IS NULL AND last_index >= $4 ELSE last_index = 0 END
        RETURNING checkpoint_id`,
    },
    readChunk: { text: "SELECT size, data FROM etcd_checkpoints WHERE checkpoint_id = $1 AND chunk = $2" },
    firstBatch: { text: "SELECT min(last_index) AS last_index FROM etcd_batches" },
    deleteBatches: {
      text:
        "DELETE FROM etcd_batches WHERE last_index <= $1 AND last_index <= " +
        "(SELECT trimmed_index FROM etcd_head WHERE id = 1)",
    },
  };
}

/** Statements that the journal can work without. */
export const optional = {
  /**
   * Determines `isPostgres`: this statement succeeds only on an engine that has the PostgreSQL-specific functions that
   * the journal uses.
   */
  probe: {
    text:
      `SELECT ${withoutWaiting}, pg_notify('${hintChannel}', ''), pg_relation_filepath(0), ` +
      "pg_postmaster_start_time()",
  },
  /**
   * Selects the first schema of the `search_path` that exists, and the schema in which the journal's tables are found.
   */
  schemas: {
    text: `SELECT current_schema() AS first,
      (SELECT nspname FROM pg_class JOIN pg_namespace space ON space.oid = relnamespace WHERE pg_class.oid = to_regclass('etcd_head')) AS found`,
  },
  /**
   * Identifies the database. `tables` stays the same under physical replication, but not after loading a dump or
   * copying a template. Aurora refuses the functions that reveal the timeline.
   */
  origin: ({ hasTimeline }: { readonly hasTimeline: boolean }): Statement => ({
    text: `SELECT concat_ws('/', system_identifier, pg_database.oid, head.tableoid) AS tables, ${instanceOfHead} AS instance,
        ${hasTimeline ? "left(pg_walfile_name(pg_current_wal_lsn()), 8)" : "'0'"} AS timeline,
        extract(epoch FROM pg_postmaster_start_time()) AS started
      FROM pg_control_system(), pg_database, etcd_head head WHERE datname = current_database()`,
  }),
  /** Like `createHead`, and records that the journal compacts by default. It fails if the table lacks that column. */
  createCompactingHead: {
    text: `INSERT INTO etcd_head (id, format, cluster_id, hash, stop_reason, compacts_by_default)
      VALUES (1, $1, $2, $3, $4, true) ON CONFLICT (id) DO NOTHING`,
  },
  /** Revokes what `ALTER DEFAULT PRIVILEGES` has granted on new tables, such as to the roles of a public data API. */
  revokeDefaultGrants: (names: readonly string[]): Statement => ({
    text: `DO $$ DECLARE name text; BEGIN
      FOR name IN
        SELECT DISTINCT CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END
        FROM pg_class JOIN pg_default_acl ON defaclrole = relowner AND defaclnamespace IN (0, relnamespace), aclexplode(defaclacl)
        WHERE pg_class.oid = '${names[0]}'::regclass AND defaclobjtype = 'r' AND grantee <> relowner
      LOOP EXECUTE 'REVOKE ALL ON ${names.join(", ")} FROM ' || name; END LOOP;
    END $$`,
  }),
  /** Gives a table that was added to a journal the grants of that journal, without which a role's `pg_dump` fails. */
  copyGrants: (table: string): Statement => ({
    text: `DO $$ DECLARE missing record; BEGIN
      IF to_regclass('${table}') IS NULL THEN RETURN; END IF;
      FOR missing IN
        SELECT grantee, privilege_type FROM pg_class, aclexplode(${accessList}) WHERE oid = 'etcd_head'::regclass
        EXCEPT SELECT grantee, privilege_type FROM pg_class, aclexplode(${accessList}) WHERE oid = '${table}'::regclass
      LOOP EXECUTE 'GRANT ' || missing.privilege_type || ' ON ${table} TO '
        || CASE missing.grantee WHEN 0 THEN 'PUBLIC' ELSE missing.grantee::regrole::text END; END LOOP;
    END $$`,
  }),
  /** Selects the roles that cannot read the journal, but can read every other table, or new tables by default. */
  excludedRoles: {
    text: `SELECT role.oid::regrole::text AS name, head.relnamespace::regnamespace::text AS schema
      FROM pg_roles role, pg_class head
      WHERE head.oid = 'etcd_head'::regclass AND NOT has_table_privilege(role.oid, head.oid, 'SELECT') AND (
        role.oid IN (
          SELECT grantee FROM pg_default_acl, aclexplode(defaclacl)
          WHERE defaclrole = head.relowner AND defaclobjtype = 'r' AND privilege_type = 'SELECT')
        OR rolcanlogin AND (
          SELECT bool_and(has_table_privilege(role.oid, other.oid, 'SELECT'))
          FROM pg_class other JOIN pg_namespace space ON space.oid = other.relnamespace
          WHERE other.relkind = 'r' AND other.relname !~ '^etcd_' AND nspname !~ '^(pg_|information_schema$)'))
      ORDER BY name LIMIT 20`,
  },
  /** Selects the schema of the journal that a server without the setting `schema` would use. */
  defaultSchema: {
    text: `SELECT relnamespace::regnamespace AS name FROM pg_class WHERE oid = to_regclass('"etcd_head"')`,
  },
  awaitedStandbys: {
    text:
      "SELECT current_setting('synchronous_standby_names') AS names FROM pg_stat_activity " +
      "WHERE wait_event = 'SyncRep' LIMIT 1",
  },
  durability: {
    text: "SELECT current_setting('fsync') AS fsync, current_setting('synchronous_commit') AS synchronous_commit",
  },
  missingPrivileges: {
    text: `SELECT name, privilege FROM unnest($1::text[]) name, unnest(ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE']) privilege
      WHERE NOT has_table_privilege(name, privilege)`,
  },
  /**
   * Turns off TOAST compression, which would recompress data while the head is locked, and vacuum's truncation, which
   * locks the table.
   */
  tuning: [
    "ALTER TABLE etcd_batches ALTER data SET STORAGE EXTERNAL, " +
      "SET (toast_tuple_target = 8160, vacuum_truncate = false, toast.vacuum_truncate = false)",
    "ALTER TABLE etcd_checkpoints ALTER data SET STORAGE EXTERNAL",
    "ALTER TABLE etcd_head SET (fillfactor = 20, vacuum_truncate = false)",
    "ALTER TABLE etcd_servers SET (fillfactor = 20, vacuum_truncate = false)",
  ].map((text): Statement => ({ text })),
  /**
   * Makes PostgreSQL cache the plan of `read`. Planning each read of a large table takes longer than the read itself.
   * The cached plan must use the index: one made for a nearly empty table would scan or sort all of a large one.
   *
   * With `enable_seqscan` off, a plan that has to scan a table gets a huge cost, so PostgreSQL would JIT-compile it.
   * That takes half a second. On a busy database it outlasts the response timeout, on every new connection.
   */
  planReadsOnce: {
    text:
      "SET plan_cache_mode = force_generic_plan; SET enable_seqscan = off; " +
      "SET enable_bitmapscan = off; SET jit = off",
  },
  vacuum: { text: `VACUUM (SKIP_LOCKED, TRUNCATE false) ${tables.join(", ")}` },
  /**
   * Terminates the sessions of other etcd servers that froze in the middle of a statement, which rolls their statements
   * back. A statement commits only when the last message of its request arrives. If a server freezes or is cut off just
   * before that message, its session keeps its row lock.
   */
  evictFrozen: {
    text: `SELECT pg_terminate_backend(pid) FROM pg_stat_activity
      WHERE usename = current_user AND datname = current_database() AND application_name = current_setting('application_name')
        AND state = 'active' AND wait_event = 'ClientRead' AND backend_xid IS NOT NULL AND xact_start < now() - interval '${lockTimeoutMs} milliseconds'
        AND pid IN (SELECT pid FROM pg_locks WHERE mode = 'RowExclusiveLock' AND relation IN ('etcd_head'::regclass, 'etcd_servers'::regclass))`,
  },
} as const;
