/** The public options of embedded servers and their clients. These types expose no server internals. */
import type { EtcdClientOptions } from "@etcd-ts/client";

/** One entry of the server's log. */
export interface LogEntry {
  readonly level: "debug" | "info" | "warn" | "error";
  readonly message: string;
  /** Structured fields with etcd's names, such as `local-member-id`. */
  readonly fields: Readonly<Record<string, unknown>>;
}

/** The configuration of a `pg` client or pool. Other fields, such as pool sizes and query timeouts, are ignored. */
export interface PostgresConfig {
  /** A URL, whose settings take precedence over the other fields. */
  readonly connectionString?: string | undefined;
  readonly host?: string | undefined;
  readonly port?: number | undefined;
  readonly database?: string | undefined;
  readonly user?: string | undefined;
  /** The password, or a function that is called for each new connection. */
  readonly password?:
    | string
    | ((connection: { host: string; port: number; user: string; database: string }) => string | Promise<string>)
    | undefined;
  /** Whether to use TLS and verify the certificate, or the options of `tls.connect`. */
  readonly ssl?: boolean | "no-verify" | object | undefined;
  readonly options?: string | undefined;
  readonly connectionTimeoutMillis?: number | undefined;
}

/** Options of an embedded server. By default it starts empty, stores its data in memory, and opens no port. */
export interface EtcdServerOptions {
  /**
   * The PostgreSQL database that stores the data, as `postgres://USER@HOST/DATABASE` or a `pg` configuration. All
   * servers with this database and schema, in any process, form one cluster. `dataDir` is then only a cache. An
   * undefined or empty value is an error.
   */
  readonly postgres?: string | PostgresConfig | undefined;
  /** The PostgreSQL schema of the tables, created if it does not exist. Default: that of the URL or the user. */
  readonly schema?: string | undefined;
  /**
   * Keeps the server running if PostgreSQL loses acknowledged writes. Every failover or restore then raises the
   * revision, so that no fencing token repeats. Default: such a loss stops all servers.
   */
  readonly acceptDataLoss?: boolean | undefined;
  /**
   * Data directory, created if it does not exist. The start fails if another server still uses it after 10 s. Default:
   * the data is stored in memory.
   */
  readonly dataDir?: string;
  /** Listens for clients on TCP: `true` for a free port on 127.0.0.1, a port number on 127.0.0.1, or `host:port`. */
  readonly listen?: boolean | number | string;
  /**
   * Flags of the `etcd` command by name: `{ "quota-backend-bytes": 1e9 }`. Those that need a peer in another process
   * are refused.
   */
  readonly flags?: Readonly<Record<string, string | number | boolean>>;
  /** Called with every log entry. Default: the log is discarded. */
  readonly log?: (entry: LogEntry) => void;
  /**
   * Called on a fatal error, such as a full disk. The failed member serves no more requests afterwards. Default: a
   * warning.
   */
  readonly onFailure?: (error: Error) => void;
  /**
   * Called with warnings from the server and from the clients that `client()` returns, for example about an ignored
   * option. Log entries go only to `log`.
   */
  readonly onWarning?: (message: string) => void;
}

/** Options of a client that connects to an embedded server in memory. */
export interface LocalClientOptions extends Omit<EtcdClientOptions, "endpoints" | "tls" | "ports"> {
  /**
   * On whose behalf the client acts, such as a user of your service, in at most 256 characters. It appears in the audit
   * log and in `etcdctl history --who`. It is not verified, and grants no permission.
   */
  readonly actor?: string | undefined;
}
