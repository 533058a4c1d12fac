/** The public options of embedded servers and their clients. These types expose no server internals. */
import type { EtcdClientOptions } from "@etcd-ts/client";

/** One entry of the server's log. */
export interface LogEntry {
  readonly level: "debug" | "info" | "warn" | "error";
  readonly message: string;
  /** Structured fields with etcd's names, such as `local-member-id`. */
  readonly fields: Readonly<Record<string, unknown>>;
}

/** Options of an embedded server. By default it starts empty, stores its data in memory, and opens no port. */
export interface EtcdServerOptions {
  /**
   * URL of a PostgreSQL database that stores the data: `postgres://USER@HOST/DATABASE`. All servers with this database
   * and schema, in any process, form one cluster. `dataDir` is then only a cache. An undefined or empty value is an
   * error.
   */
  readonly postgres?: string | undefined;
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
export type LocalClientOptions = Omit<EtcdClientOptions, "endpoints" | "tls" | "ports">;
