/**
 * Opens a connection to the primary: tries the hosts in order, with and without TLS as `sslmode` says, and skips
 * standbys.
 */

import { createRequire } from "node:module";
import { Socket } from "node:net";
import { withReason } from "@etcd-ts/wire/node";
import type { Client } from "pg";
import { JournalError, JournalUnavailableError } from "../../features/journal/index.ts";
import { AuthenticationCheck } from "./authentication-check.ts";
import { getTypeParser } from "./column-types.ts";
import { type ConnectionSettings, formatHost, type PostgresHost } from "./connection-settings.ts";
import { passwordFor, tlsOptionsFor } from "./credentials.ts";

/** The `application_name` of this server's connections, unless the settings give another. */
export const defaultApplicationName = "etcd-journal";

/**
 * SQL that makes PostgreSQL end the session of an unreachable or stalled etcd server after 30 s instead of hours. Such
 * a session takes a connection slot, keeps vacuum from removing old rows, and lets the queue of notifications fill up,
 * which in the end fails appends.
 */
const dropDeadPeers = `SELECT set_config(name, value, false)
  FROM (VALUES ('tcp_user_timeout', '30000'), ('tcp_keepalives_idle', '10'), ('tcp_keepalives_interval', '5')) wanted (name, value)
  JOIN pg_settings USING (name) WHERE source = 'default'`;

/** A connection to a server that accepts writes. */
export interface OpenConnection {
  readonly client: Client;
  readonly socket: Socket;
  readonly host: PostgresHost;
  /**
   * Whether all statements run in the same database session, so that LISTEN and prepared statements work. False behind
   * a connection pooler.
   */
  readonly hasSession: boolean;
}

/** Returns the SQLSTATE of an error that the server has sent; undefined for any other error. */
export function sqlStateOf(error: unknown): string | undefined {
  const { code, severity } = error as { code?: string; severity?: string };
  return severity === undefined ? undefined : code;
}

/** Returns the message of a connection or SQL error. */
export function messageOf(error: unknown): string {
  return error instanceof Error ? withReason(error).message : String(error);
}

/** Thrown for a server that accepts no writes. */
class StandbyError extends Error {}

/**
 * Connects to the first host that is a primary, starting with `preferred`. Rejects with a `JournalError` if every host
 * refuses the settings, and with a `JournalUnavailableError` if a retry may succeed. `onSocket` receives each socket,
 * so that it can be closed.
 */
export async function connectToPrimary(
  settings: ConnectionSettings,
  { preferred, onSocket }: { readonly preferred: PostgresHost | undefined; onSocket(socket: Socket): void },
): Promise<OpenConnection> {
  const hosts = settings.hosts.toSorted((left, right) => Number(right === preferred) - Number(left === preferred));
  const failures: string[] = [];
  let mayRecover = false;
  for (const host of hosts) {
    const errors: unknown[] = [];
    for (const usesTls of tlsAttemptsOf(host, settings)) {
      const socket = new Socket();
      onSocket(socket);
      try {
        return await connectOnce({ host, usesTls, socket }, settings);
      } catch (error) {
        socket.destroy();
        errors.push(error);
        if (isTransient(error)) break;
      }
    }

    mayRecover ||= isTransient(errors.at(-1));
    // Of the attempts with and without TLS, prefer the error of the one that got as far as authentication.
    const cause = errors.find((error) => sqlStateOf(error) !== undefined || error instanceof JournalError);
    failures.push(
      `${formatHost(host)}: ${messageOf(isTransient(errors.at(-1)) ? errors.at(-1) : (cause ?? errors.at(-1)))}`,
    );
  }

  if (mayRecover) throw new JournalUnavailableError(failures.join("; "));
  throw new JournalError(`cannot connect to the journal at ${settings.location}: ${failures.join("; ")}`);
}

function tlsAttemptsOf({ address }: PostgresHost, { sslMode }: ConnectionSettings): readonly boolean[] {
  if (sslMode === "disable" || address.startsWith("/")) return [false];
  return sslMode === "allow" ? [false, true] : sslMode === "prefer" ? [true, false] : [true];
}

/** Returns whether a failure to connect is due to the network or the server's state, and not to the settings. */
function isTransient(error: unknown): boolean {
  if (error instanceof StandbyError || error instanceof AggregateError) return true;
  // SQLSTATE class 53 includes "too many connections". Class 57 includes a server that is starting up or shutting down.
  if (/^(53|57)/.test(sqlStateOf(error) ?? "")) return true;
  // A proxy or port forwarder accepts a connection, and closes it if the database is down.
  if (messageOf(error) === "Connection terminated unexpectedly") return true;
  return (error as NodeJS.ErrnoException).syscall !== undefined;
}

async function connectOnce(
  { host, usesTls, socket }: { readonly host: PostgresHost; readonly usesTls: boolean; readonly socket: Socket },
  settings: ConnectionSettings,
): Promise<OpenConnection> {
  const { given, user, database, connectTimeoutMs } = settings;
  const pg = createRequire(import.meta.url)("pg") as typeof import("pg");

  const authentication = new AuthenticationCheck(settings, usesTls);
  const client = new pg.Client({
    host: host.address,
    port: host.port,
    user,
    database,
    password: () => {
      authentication.checkMethod();
      return settings.password?.({ host: host.host, port: host.port, user, database }) ?? passwordFor(host, settings);
    },
    ssl: usesTls && tlsOptionsFor(host, settings),
    sslnegotiation: usesTls && given.sslnegotiation === "direct" ? "direct" : "postgres",
    enableChannelBinding: given.channel_binding !== "disable",
    options: given.options,
    application_name: given.application_name ?? defaultApplicationName,
    types: { getTypeParser },
    keepAlive: true,
    stream: () => socket,
  });

  // Ignore the `error` event, because the query in progress is rejected with the same error.
  client.on("error", () => {});
  authentication.observe(client.connection);
  const timeout = Object.assign(new Error(`no response within ${connectTimeoutMs} ms`), { syscall: "connect" });

  const timer = setTimeout(() => socket.destroy(timeout), connectTimeoutMs);
  try {
    await client.connect();
    authentication.checkCompleted();

    const { rows } = await client.query<{ pid: string; read_only: string }>(
      "SELECT pg_backend_pid() AS pid, current_setting('transaction_read_only') AS read_only",
    );
    if (rows[0]!.read_only === "on")
      throw new StandbyError("the server is read-only (a standby), but the journal needs the primary");

    // Detect a connection pooler by its made-up process ID, which differs from that of the real session.
    const hasSession = Number(rows[0]!.pid) === (client as Client & { processID?: number }).processID;

    // SQL errors are ignored, because a PostgreSQL-compatible engine may lack these settings.
    if (hasSession) await client.query(dropDeadPeers).catch((error) => sqlStateOf(error) ?? Promise.reject(error));
    return { client, socket, host, hasSession };
  } finally {
    clearTimeout(timer);
  }
}
