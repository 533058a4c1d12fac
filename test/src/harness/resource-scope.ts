/**
 * Owns what one check or fixture creates: its temporary folder, its cleanups, and every program that its code starts.
 */
import { chmodSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { observePrograms, type Program } from "./program.ts";
import type { Resources } from "./suite.ts";

const cleanupTimeoutMs = 60_000;
/** Maximum delay of `setTimeout`. Node fires a timer with a longer delay at once. */
const timerMsMax = 2 ** 31 - 1;

/** The resources of one check or fixture, which `close` releases. */
export class ResourceScope {
  readonly #dir = mkdtempSync(join(tmpdir(), "check-"));
  readonly #cleanups: (() => unknown)[] = [];
  readonly #programs = new Set<Program>();
  readonly #onProgram: (program: Program) => void;
  #isClosed = false;

  constructor(onProgram: (program: Program) => void) {
    this.#onProgram = onProgram;
    // Let all users read the folder, because PostgreSQL runs as another user when the suite runs as root.
    chmodSync(this.#dir, 0o755);
  }

  /**
   * Runs `work`, tracks the programs that it starts, and returns its result. Rejects after `timeoutMs`, but cannot stop
   * `work`.
   */
  async run<T>(work: (resources: Resources) => T, timeoutMs = timerMsMax): Promise<Awaited<T>> {
    const resources: Resources = { dir: this.#dir, defer: (cleanUp) => void this.#cleanups.push(cleanUp) };
    const adopt = (program: Program) => this.#adopt(program);

    let timer: NodeJS.Timeout | undefined;
    const timeout = new Promise<never>((_, reject) => {
      const expire = () => reject(new Error(`timed out after ${timeoutMs / 1000} s`));
      timer = setTimeout(expire, Math.min(timeoutMs, timerMsMax));
    });
    try {
      return await Promise.race([observePrograms(adopt, () => work(resources)), timeout]);
    } finally {
      clearTimeout(timer);
    }
  }

  /**
   * Runs the cleanups, kills the remaining programs and removes the folder. Returns the errors of these steps, and
   * never rejects.
   */
  async close(): Promise<unknown[]> {
    const steps = [
      ...this.#cleanups.splice(0).reverse(),
      () => this.#killPrograms(),
      () => rmSync(this.#dir, { recursive: true, force: true, maxRetries: 3 }),
    ];

    const errors: unknown[] = [];
    for (const step of steps) await this.run(() => step(), cleanupTimeoutMs).catch((error) => errors.push(error));
    return errors;
  }

  #adopt(program: Program): void {
    this.#onProgram(program);
    this.#programs.add(program);
    void program.exited.then(() => this.#programs.delete(program));

    // A check that timed out may still start programs. Kill them, so that they do not disturb the next check.
    if (this.#isClosed) program[Symbol.dispose]();
  }

  async #killPrograms(): Promise<void> {
    this.#isClosed = true;
    for (const program of this.#programs) program[Symbol.dispose]();
    await Promise.all(Array.from(this.#programs, ({ exited }) => exited));
  }
}
