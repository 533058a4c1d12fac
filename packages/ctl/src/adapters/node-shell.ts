/**
 * The `Shell` of a real process. Modules that few commands need are loaded on first use, so that `etcdctl put a b`
 * starts quickly. That excludes what a command may need after a long wait, when an upgrade can have replaced the files.
 * Node loads `fs.promises` on first use too, unlike an import of `node:fs/promises`.
 */

import { existsSync, promises as files, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Transport } from "@etcd-ts/client";
import type { Inflate } from "@etcd-ts/data";
import { system } from "@etcd-ts/server/node";
import { Routes, SocketTransport, systemPath } from "@etcd-ts/wire/node";
import type {
  ArchiveSource,
  CertificateSummary,
  Ending,
  ExitError,
  FileWriter,
  InputFile,
  Line,
  PageRequest,
  PageResponse,
  PageTls,
  Piece,
  Shell,
  UseArchive,
} from "../ports/index.ts";
import { isUtf8, textOf } from "../text/index.ts";
import { fetchPage, timerMaxMs } from "./fetch-page.ts";
import { Input } from "./input.ts";
import { createFileWriter } from "./node-file-writer.ts";
import { openDialer } from "./open-dialer.ts";
import { Output } from "./output.ts";
import { runChild } from "./run-child.ts";
import { summarizeCertificates } from "./summarize-certificates.ts";

/** Implements `Shell` with the arguments, streams and files of this process. */
export class NodeShell implements Shell {
  readonly words: readonly string[] = wordsOfProcess();
  readonly env: Shell["env"] = environmentOfProcess();
  readonly #output = new Output((error) => this.#outputFailed(error));
  readonly #outputListeners = new Set<(error: ExitError) => void>();
  readonly #input = new Input();
  readonly #routes = new Routes(process.env);

  get isTerminal(): boolean {
    return process.stderr.isTTY === true;
  }

  get isOutputTerminal(): boolean {
    return process.stdout.isTTY === true;
  }

  get size(): { columns: number; rows: number } {
    const { columns = 80, rows = 24 } = process.stdout;
    return { columns, rows };
  }

  out(piece: Piece): void {
    this.#output.write(1, piece);
  }

  err(piece: Piece): void {
    this.#output.write(2, piece);
  }

  /** Flushes the buffered output, and exits the process. */
  exit(code: number): never {
    this.#output.flush();
    process.exit(code);
  }

  onOutputError(listener: (error: ExitError) => void): () => void {
    this.#outputListeners.add(listener);
    return () => this.#outputListeners.delete(listener);
  }

  #outputFailed(error: ExitError): void {
    const listener = [...this.#outputListeners].at(-1);
    if (listener !== undefined) {
      listener(error);
      return;
    }

    if (error.message !== "") this.err(`Error: ${error.message}\n`);
    this.exit(error.exitCode);
  }

  async loadInflate(): Promise<Inflate> {
    const { inflateRawSync } = await import("node:zlib");
    return (data, bytesMax) => {
      try {
        return inflateRawSync(data, { maxOutputLength: bytesMax });
      } catch {
        return undefined;
      }
    };
  }

  async readArchive<Result>(reading: ArchiveSource, use: UseArchive<Result>): Promise<Result> {
    const { readArchive } = await import("./archive/index.ts");
    return readArchive(reading, use);
  }

  get ownVersion(): string | undefined {
    // The build writes this file next to the bundle.
    const file = new URL("build.json", import.meta.url);
    return existsSync(file) ? JSON.parse(readFileSync(file, "utf8")).version : undefined;
  }

  besides(program: string): string {
    const folder = dirname(process.argv[1] ?? "");

    // In a release archive, use the launchers in the parent folder, which run the bundled Node. The commands in `bin/`
    // need Node on the PATH.
    const isArchive = existsSync(join(folder, "../runtime/node"));
    return join(folder, isArchive ? ".." : ".", program);
  }

  end(exitCode: number): void {
    this.exit(exitCode);
  }

  readInput(): Promise<Uint8Array> {
    return this.#input.readAll();
  }

  readLine(): Promise<Line | undefined> {
    return this.#input.readLine();
  }

  promptSecret(prompt: string, stream: "out" | "err" = "out"): Promise<string> {
    const ask = () => {
      this[stream](prompt);
      this.#output.flush();
    };
    return this.#input.readSecret(ask).finally(() => this[stream]("\n"));
  }

  onInterrupt(listener: () => void): () => void {
    process.on("SIGINT", listener).on("SIGTERM", listener);
    return () => process.off("SIGINT", listener).off("SIGTERM", listener);
  }

  run(command: readonly string[], env: Readonly<Record<string, string>>, stop?: AbortSignal): Promise<Ending> {
    this.#output.flush();
    return runChild(command, { env: { ...environmentOfProcess(), ...env }, stop });
  }

  elapsedMs(): number {
    return performance.now();
  }

  nowMs(): number {
    return Date.now();
  }

  sleep(ms: number, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const finish = (): void => {
        clearTimeout(timer);
        signal?.removeEventListener("abort", finish);
        resolve();
      };

      const wait = (leftMs: number): NodeJS.Timeout =>
        leftMs <= timerMaxMs
          ? setTimeout(finish, leftMs)
          : setTimeout(() => {
              timer = wait(leftMs - timerMaxMs);
            }, timerMaxMs);

      let timer = wait(ms);
      signal?.addEventListener("abort", finish);
      if (signal?.aborted === true) finish();
    });
  }

  random(): number {
    return Math.random();
  }

  readFile(path: string): Promise<Uint8Array> {
    return files.readFile(systemPath(path));
  }

  async openInput(path: string): Promise<InputFile> {
    const { openInputFile } = await import("./input-file.ts");
    return openInputFile(path, this.inputChunks());
  }

  /** Yields the rest of standard input as it arrives. */
  inputChunks(): AsyncIterable<Uint8Array> {
    return this.#input.chunks();
  }

  createFile(path: string): Promise<FileWriter> {
    return createFileWriter(path);
  }

  async rename(from: string, to: string): Promise<void> {
    await files.rename(systemPath(from), systemPath(to));
    // Fsync the directory, so that the rename survives a power failure. Some systems cannot open or sync a directory.
    const directory = await files.open(systemPath(dirname(to)), system.syncFlags).catch(() => undefined);
    try {
      await directory?.sync();
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "EIO") throw error;
    } finally {
      await directory?.close();
    }
  }

  async isSpecialFile(path: string): Promise<boolean> {
    const stats = await files.stat(systemPath(path)).catch(() => undefined);
    return stats !== undefined && !stats.isFile();
  }

  removeFile(path: string): Promise<void> {
    return files.rm(systemPath(path), { force: true, recursive: true });
  }

  async discover(domain: string, serviceName: string): Promise<string[]> {
    const { discoverEndpoints } = await import("./discover-endpoints.ts");
    return discoverEndpoints(domain, serviceName);
  }

  openTransport(tls: PageTls): Transport {
    return new SocketTransport(openDialer(tls), this.#routes);
  }

  readCertificates(file: string): CertificateSummary[] {
    return summarizeCertificates(file);
  }

  fetchPage(request: PageRequest): Promise<PageResponse> {
    return fetchPage(request, this.#routes);
  }
}

/**
 * Returns the command-line arguments. If Node has replaced invalid UTF-8 in them with U+FFFD, rereads the bytes from
 * /proc.
 */
function wordsOfProcess(): string[] {
  const words = process.argv.slice(2);
  if (!words.some((word) => word.includes("\ufffd"))) return words;
  return readProcList("cmdline")?.slice(-words.length) ?? words;
}

/** Returns the environment variables. If Node has replaced invalid UTF-8 with U+FFFD, rereads the bytes from /proc. */
function environmentOfProcess(): Shell["env"] {
  if (!Object.values(process.env).some((value) => value?.includes("\ufffd"))) return process.env;

  const env = { ...process.env };
  for (const entry of readProcList("environ") ?? []) {
    const [name = ""] = entry.split("=", 1);
    if (name in env && !isUtf8(entry)) env[name] = entry.slice(name.length + 1);
  }
  return env;
}

/** Returns the NUL-terminated strings of a file in `/proc/self`, or undefined on systems other than Linux. */
function readProcList(name: "cmdline" | "environ"): string[] | undefined {
  try {
    return textOf(readFileSync(`/proc/self/${name}`))
      .split("\0")
      .slice(0, -1);
  } catch {
    return undefined;
  }
}
