/**
 * Logs through pino in the format of etcd's zap logger: one JSON object per line with `level`, `ts`, `msg` and
 * kebab-case fields, or tab-separated text with the `console` format. Writes are synchronous, so that the last lines
 * before a crash are not lost. Output that cannot be written (to a full disk or pipe, for example) is buffered up to
 * `heldBytesMax` and retried; a write error never crashes the member. pino is loaded lazily, because an embedded member
 * does not use it.
 */
import { createRequire } from "node:module";
import type { pino } from "pino";
import type { LogFields, Logger, LogLevel, LogRotation } from "../../ports/index.ts";
import { JournalOutput, type LogTarget } from "./journal-output.ts";
import { openPipeOutput } from "./pipe-output.ts";
import { createLogFile, RotatingFile, type RotatingFileOptions } from "./rotating-file.ts";

/** Maximum buffered bytes of lines that could not be written. Later lines are dropped. */
const heldBytesMax = 1024 * 1024;

let library: typeof pino | undefined;

function loadPino(): typeof pino {
  library ??= (createRequire(import.meta.url)("pino") as { readonly pino: typeof pino }).pino;
  return library;
}

/** The logging flags, as parsed into the configuration. */
export interface PinoLoggerOptions {
  readonly level: LogLevel;
  readonly format: "json" | "console" | "terminal";
  /** `stderr`, `stdout`, `systemd/journal`, or paths of files to append to. */
  readonly outputs: readonly string[];
  /** Rotation settings for file outputs. If omitted, files grow without limit. */
  readonly rotation?: LogRotation | undefined;
}

/** The production implementation of `Logger`, backed by pino. */
export class PinoLogger implements Logger {
  readonly #pino: pino.Logger;
  readonly #targets: readonly LogTarget[];
  readonly #files: readonly { end(): void }[];

  /** Opens the outputs; throws when a file cannot be opened. */
  constructor({ level, format, outputs, rotation }: PinoLoggerOptions) {
    const onFailure = (error: unknown) => this.warn("failed to rotate the log file", { error });
    const onDropped = (count: number) => this.warn("dropped log lines, because the log was not being read", { count });
    const targets = outputs.map((output) => openOutput(output, onDropped, rotation && { rotation, onFailure }));
    this.#targets = targets;
    this.#files = targets.filter((_, i) => outputs[i] !== "stderr" && outputs[i] !== "stdout");

    const write = (line: string) => this.print(format === "json" ? line : textLine(line, format));
    const stream = targets.length === 1 && format === "json" ? targets[0]! : { write };
    this.#pino = loadPino()({ ...shape, level: pinoLevel(level) }, stream);
  }

  debug(message: string, fields?: LogFields): void {
    if (this.#pino.isLevelEnabled("debug")) this.#pino.debug({ caller: callerOf(this.debug), ...fields }, message);
  }

  info(message: string, fields?: LogFields): void {
    if (this.#pino.isLevelEnabled("info")) this.#pino.info({ caller: callerOf(this.info), ...fields }, message);
  }

  warn(message: string, fields?: LogFields): void {
    if (this.#pino.isLevelEnabled("warn")) this.#pino.warn({ caller: callerOf(this.warn), ...fields }, message);
  }

  error(message: string, fields?: LogFields): void {
    if (this.#pino.isLevelEnabled("error")) this.#pino.error({ caller: callerOf(this.error), ...fields }, message);
  }

  /** Writes text unchanged, at any log level. Like a log line, it is discarded if its reader is gone. */
  print(text: string): void {
    for (const target of this.#targets) target.write(text);
  }

  /** Sets the log level, effective from the next line. */
  setLevel(level: LogLevel): void {
    this.#pino.level = pinoLevel(level);
  }

  /** Closes the files. Lines logged afterwards are dropped. */
  close(): void {
    this.#pino.level = "silent";
    for (const file of this.#files) file.end();
  }
}

/** Returns the file and line that called a method of the logger, such as `server.js:12`. */
function callerOf(method: (message: string, fields?: LogFields) => void): string {
  const { stackTraceLimit } = Error;
  const place: { stack?: string } = {};
  Error.stackTraceLimit = 1;
  Error.captureStackTrace(place, method);
  Error.stackTraceLimit = stackTraceLimit;
  return /([^/\\(\s]+:\d+):\d+\)?$/.exec(place.stack ?? "")?.[1] ?? "unknown";
}

const shape: pino.LoggerOptions = {
  base: null,
  timestamp: () => `,"ts":"${new Date().toISOString()}"`,
  formatters: { level: (label) => ({ level: label }) },
  serializers: { error: (error: unknown) => (error instanceof Error ? error.message : error) },
};

/** Maps a log level to pino's. `panic` and `fatal` suppress every level that the `Logger` interface offers. */
function pinoLevel(level: LogLevel): string {
  return level === "panic" ? "fatal" : level;
}

function openOutput(
  output: string,
  onDropped: (count: number) => void,
  rotating?: Omit<RotatingFileOptions, "path">,
): LogTarget {
  if (output === "systemd/journal") return new JournalOutput(openOutput("stderr", onDropped));
  const dest = output === "stderr" ? 2 : output === "stdout" ? 1 : output;
  const pipe = openPipeOutput(dest, { heldBytesMax, onDropped });
  if (pipe !== undefined) return pipe;

  const isFile = typeof dest === "string";
  if (isFile && rotating !== undefined) createLogFile(dest);

  const target = loadPino().destination({ dest, append: true, sync: true, maxLength: heldBytesMax });
  // Without a listener, a failed write would throw from the logging call.
  target.on("error", () => {});
  return isFile && rotating !== undefined ? new RotatingFile(target, { path: dest, ...rotating }) : target;
}

/** Formats a JSON line as tab-separated time, level, caller, message and JSON fields; shorter for a terminal. */
function textLine(line: string, format: "console" | "terminal"): string {
  const { level, ts, caller, msg, ...fields } = JSON.parse(line) as Record<string, unknown>;
  const rest = Object.keys(fields).length > 0 ? `\t${JSON.stringify(fields)}` : "";
  if (format === "terminal") return `${ts} ${level}: ${msg}${rest}\n`;
  return `${ts}\t${level}\t${caller}\t${msg}${rest}\n`;
}
