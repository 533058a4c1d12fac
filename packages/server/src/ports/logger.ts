/**
 * Structured log fields, under etcd's kebab-case names (`member-id`, `took`, `remote-peer-id`). Never log secrets or
 * the values of keys.
 */
export type LogFields = Readonly<Record<string, unknown>>;

/** Severity names as `--log-level` takes them. */
export type LogLevel = "debug" | "info" | "warn" | "error" | "panic" | "fatal";

/** Log rotation settings: when to rotate a file, and which rotated files to keep. */
export interface LogRotation {
  readonly sizeBytesMax: number;
  /** Days after which rotated files are removed; 0 disables removal by age. */
  readonly ageDaysMax: number;
  /** Maximum number of rotated files; 0 keeps all. */
  readonly backupsMax: number;
  /** Whether the timestamps in rotated file names use local time instead of UTC. */
  readonly usesLocalTime: boolean;
  readonly compresses: boolean;
}

/** A structured logger. Logging at a disabled level costs one function call. */
export interface Logger {
  debug(message: string, fields?: LogFields): void;
  info(message: string, fields?: LogFields): void;
  warn(message: string, fields?: LogFields): void;
  error(message: string, fields?: LogFields): void;
}

/** A logger that drops everything, for tests and embedding. */
export const silentLogger: Logger = { debug() {}, info() {}, warn() {}, error() {} };
