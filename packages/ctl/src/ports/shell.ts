/**
 * A command's access to its environment: arguments, input and output, child processes and files. Commands use only
 * this folder's interfaces, so tests can run them in memory.
 */
import type { ClientPorts, Transport } from "@etcd-ts/client";
import type { Inflate } from "@etcd-ts/data";
import type { ArchiveSource } from "@etcd-ts/server/node";
import type { UseArchive } from "./archive-reading.ts";
import type { InputFile } from "./data-files.ts";

/** A chunk of output: bytes, or a string. A string from `textOf` may contain escaped bytes that are not valid UTF-8. */
export type Piece = string | Uint8Array;

/** The exit status of a child process. */
export interface Ending {
  /** The child's exit code; undefined if it was killed by a signal or could not be started. */
  readonly code: number | undefined;
  /** Go's description of an unsuccessful exit: `exit status 3`. */
  readonly reason: string | undefined;
}

/** A line of input, without its terminator. `isWhole` is false if the input ended in mid-line. */
export interface Line {
  readonly text: string;
  readonly isWhole: boolean;
}

/** Returns the password on a piped line: all of it, spaces included, without the CR of a CRLF ending. */
export function passwordOf(line: Line | undefined): string {
  return line?.text.replace(/\r$/, "") ?? "";
}

/** A file that is being written. */
export interface FileWriter {
  write(bytes: Uint8Array): Promise<void>;
  /** Syncs the file to disk, and closes it. */
  finish(): Promise<void>;
  close(): Promise<void>;
}

/** The environment in which a command runs: its arguments, input and output, child processes and files. */
export interface Shell {
  /** The arguments after the program's name. */
  readonly words: readonly string[];
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Whether stderr is a terminal, on which progress may be shown. */
  readonly isTerminal: boolean;
  /** Whether stdout is a terminal. Default: the same as stderr. */
  readonly isOutputTerminal?: boolean;
  /** Columns and lines of the terminal. */
  readonly size: { readonly columns: number; readonly rows: number };
  out(piece: Piece): void;
  err(piece: Piece): void;
  /** Reads standard input to its end. */
  readInput(): Promise<Uint8Array>;
  /**
   * Reads the next line of standard input, or returns undefined at EOF. A byte order mark at the start of the input is
   * skipped.
   */
  readLine(): Promise<Line | undefined>;
  /** Prompts for a secret without echoing it; from a pipe, reads a whole line. */
  promptSecret(prompt: string, stream?: "out" | "err"): Promise<string>;
  /**
   * Calls `listener` instead of exiting when the program is interrupted or terminated. Returns a function that removes
   * it.
   */
  onInterrupt(listener: () => void): () => void;
  /**
   * Calls `listener` instead of exiting when standard output fails. The error has no message if the pipe was closed.
   * Only the latest listener is called. Returns a function that removes it.
   */
  onOutputError?(listener: (error: ExitError) => void): () => void;
  /**
   * Runs a program that inherits stdout and stderr, with `env` added to its environment. When `stop` aborts, it and its
   * descendants get SIGTERM and then SIGKILL, and the promise resolves once they are gone.
   */
  run(command: readonly string[], env: Readonly<Record<string, string>>, stop?: AbortSignal): Promise<Ending>;
  /** The version of etcd-ts, if it is known. */
  readonly ownVersion?: string | undefined;
  /** Returns the path of the named etcd-ts program, which is installed together with the running one. */
  besides(program: string): string;
  /** Flushes the output, then exits the process immediately. */
  end(exitCode: number): void;
  /** Returns the time of a monotonic clock, in milliseconds. */
  elapsedMs(): number;
  /** Returns the milliseconds since the Unix epoch. */
  nowMs(): number;
  /** Resolves after a delay, or as soon as `signal` aborts. */
  sleep(ms: number, signal?: AbortSignal): Promise<void>;
  random(): number;
  readFile(path: string): Promise<Uint8Array>;
  /** Loads a function that decompresses raw DEFLATE data. */
  loadInflate?(): Promise<Inflate>;
  /** Opens a file, a pipe or, for `-`, standard input, so that it can be read several times. */
  openInput?(path: string): Promise<InputFile>;
  /** Returns whether a path leads to something other than a regular file, such as a folder, a pipe or a device. */
  isSpecialFile?(path: string): Promise<boolean>;
  createFile(path: string): Promise<FileWriter>;
  rename(from: string, to: string): Promise<void>;
  removeFile(path: string): Promise<void>;
  /** Looks up the endpoints in a domain's SRV records; rejects with Go's error messages. */
  discover(domain: string, serviceName: string): Promise<string[]>;
  /** Restores a revision of a backup archive into a temporary store, which `use` may read until it has finished. */
  readArchive<Result>(reading: ArchiveSource, use: UseArchive<Result>): Promise<Result>;
  /** Fetches a page over HTTP. Rejects with a `PageError`, in Go's words, if there is no response. */
  fetchPage(question: PageRequest): Promise<PageResponse>;
  /**
   * Returns a client transport that reloads the certificate files when they change. Throws if one of the files is
   * unusable.
   */
  openTransport(tls: PageTls): Transport;
  /** Describes each certificate in a regular file; none if the file is unusable. */
  readCertificates?(file: string): CertificateSummary[];
  /** Replacements for the clock and the random source of clients, which a deterministic simulation needs. */
  readonly clientPorts?: Pick<ClientPorts, "clock" | "random">;
}

/** The facts that commands need about a certificate. */
export interface CertificateSummary {
  /** The names as which it can log in: its common name and SPIFFE ID. */
  readonly names: string[];
  /** When it expires, in Unix milliseconds. */
  readonly expiresMs: number;
}

/** An HTTP request for `Shell.fetchPage`. */
export interface PageRequest {
  readonly url: string;
  /** The HTTP method; default: `GET`. */
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  /** Timeout for the headers of the response; 0 or absent means none. */
  readonly timeoutMs?: number;
  readonly tls?: PageTls;
}

/** Paths of the TLS files, each empty if it is not set. */
export interface PageTls {
  readonly cert: string;
  readonly key: string;
  readonly cacert: string;
  /** The name to verify in the server's certificate. If it is empty, the host is verified. */
  readonly serverName?: string;
  readonly insecureSkipVerify: boolean;
}

/** The reason why `Shell.fetchPage` got no response. */
export interface PageError extends Error {
  /** Whether the server presented a certificate, trusted or not. */
  readonly hasCertificate?: boolean;
}

/** The HTTP response that `Shell.fetchPage` returns. */
export interface PageResponse {
  readonly status: number;
  /** Header values, keyed by lower-case name. */
  readonly headers: Readonly<Record<string, string>>;
  readonly text: string;
  /** When the server's certificate expires, in Unix milliseconds; undefined without TLS. */
  readonly certificateExpiresMs?: number | undefined;
}

/**
 * An error that makes the program exit with `exitCode`. A non-empty message is printed on stderr as `Error: message`.
 */
export class ExitError extends Error {
  readonly exitCode: number;

  constructor(exitCode: number, message = "") {
    super(message);
    this.exitCode = exitCode;
  }
}

/** Returns the error for wrong arguments or flags. */
export function usageError(message: string): ExitError {
  return new ExitError(exitCodes.badArgs, message);
}

/** Returns an error that prints the message and exits with code 1. */
export function commandError(message: string): ExitError {
  return new ExitError(exitCodes.error, message);
}

/** Throws the message of any error as a `commandError`. */
export function failCommand(error: Error): never {
  throw commandError(error.message);
}

/** The exit codes of etcdctl, on which scripts depend. */
export const exitCodes = {
  error: 1,
  badConnection: 2,
  invalidInput: 3,
  badFeature: 4,
  interrupted: 5,
  io: 6,
  badArgs: 128,
  /** The codes that a shell reports for a process that SIGINT or SIGPIPE has ended. */
  signaled: 130,
  brokenPipe: 141,
} as const;
