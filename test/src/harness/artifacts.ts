/**
 * The logs of one run of a suite: the suite's own output in `output.log`, and a folder for each check with a log for
 * each program. Everything is written as it arrives, so it survives however the run ends.
 */
import { appendFileSync, mkdirSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join, resolve } from "node:path";
import type { Program } from "./program.ts";

/** Size in bytes at which a log is rotated to `NAME.1`, replacing any earlier file of that name. */
const logBytesMax = 16 * 1024 * 1024;

const variable = "ETCD_TS_ARTIFACTS";

/**
 * Creates a folder below `$ETCD_TS_ARTIFACTS`, or below the system's temporary folder, and returns its path.
 * Within a suite, and in its child processes, the folder is part of the suite's artifacts.
 */
export function createArtifactsFolder(name: string): string {
  const parent = resolve(process.env[variable] || tmpdir());
  mkdirSync(parent, { recursive: true });
  return mkdtempSync(join(parent, `${fileName(name)}-`));
}

/** The folder of logs from one suite run. This process's own output is recorded there until `close` is called. */
export class Artifacts {
  readonly dir: string;
  readonly #restoreStreams: (() => void)[];
  #programCount = 0;
  #isClosed = false;

  constructor(suite: string) {
    this.dir = createArtifactsFolder(`etcd-ts-${suite}`);
    process.env[variable] = this.dir;

    const append = this.#openLog(join(this.dir, "output.log"));
    this.#restoreStreams = [process.stdout, process.stderr].map((stream) => copyWrites(stream, append));
  }

  /**
   * Logs the command line, output and exit of a program that has just been started, in a folder named after `owner`.
   */
  record({ child }: Program, owner: string): void {
    if (this.#isClosed) return;

    const folder = join(this.dir, fileName(owner));
    const number = String(++this.#programCount).padStart(4, "0");
    mkdirSync(folder, { recursive: true });
    const append = this.#openLog(join(folder, `${number}-${fileName(labelOf(child.spawnargs))}.log`));

    append(`# ${new Date().toISOString()} ${child.spawnargs.join(" ")}\n`);
    child.stdout?.on("data", append);
    child.stderr?.on("data", append);
    child.once("close", (code, signal) => append(`# ${new Date().toISOString()} exited with ${signal ?? code}\n`));
  }

  /** Stops recording, and removes the artifacts folder unless `keep` is set. */
  close({ keep }: { keep: boolean }): void {
    this.#isClosed = true;
    process.env[variable] = dirname(this.dir);
    for (const restore of this.#restoreStreams) restore();
    if (!keep) rmSync(this.dir, { recursive: true, force: true });
  }

  #openLog(path: string): (chunk: string | Uint8Array) => void {
    let sizeBytes = 0;
    return (chunk) => {
      if (this.#isClosed) return;
      if (sizeBytes >= logBytesMax) {
        renameSync(path, `${path}.1`);
        sizeBytes = 0;
      }
      appendFileSync(path, chunk);
      sizeBytes += Buffer.byteLength(chunk);
    };
  }
}

/** Passes everything that is written to the stream to `copy` as well. Returns a function that undoes this. */
function copyWrites(stream: NodeJS.WriteStream, copy: (chunk: string | Uint8Array) => void): () => void {
  const { write } = stream;
  stream.write = (chunk: string | Uint8Array, ...rest: unknown[]): boolean => {
    const hasRoom = Reflect.apply(write, stream, [chunk, ...rest]);
    copy(chunk);
    return hasRoom;
  };
  return () => {
    stream.write = write;
  };
}

/** Returns the value of the command's `--name` flag, or else the program's file name. */
function labelOf(command: readonly string[]): string {
  const nameAt = command.lastIndexOf("--name");
  return basename(command[nameAt < 0 ? 0 : nameAt + 1] ?? "");
}

function fileName(text: string): string {
  return text.replace(/\W+/g, "-").slice(0, 100);
}
