/**
 * A progress line for long operations. It is not shown without a terminal, so scripts are not affected.
 */
import type { Shell } from "../ports/index.ts";
import { formatBytes } from "../print/index.ts";

const barCells = 30;
const intervalMs = 100;

/** The progress of a long operation. */
export interface Progress {
  readonly done: number;
  /** The total amount of work; undefined until it is known. */
  readonly total?: number | undefined;
}

/** Shows progress on stderr, on a single line that each update overwrites. */
export class ProgressLine {
  readonly #shell: Shell;
  readonly #title: string;
  readonly #isBytes: boolean;
  readonly #isTerminal: boolean;
  #isShown = false;
  #shownMs = Number.NEGATIVE_INFINITY;

  constructor(shell: Shell, { title, isBytes = false }: { title: string; isBytes?: boolean }) {
    this.#shell = shell;
    this.#isTerminal = shell.isTerminal;
    this.#title = title;
    this.#isBytes = isBytes;
  }

  /** Redraws the line, at most ten times a second. */
  update({ done, total }: Progress): void {
    if (!this.#isTerminal) return;
    const nowMs = this.#shell.elapsedMs();
    if (nowMs - this.#shownMs < intervalMs) return;

    this.#shownMs = nowMs;
    const amount = (count: number): string => (this.#isBytes ? formatBytes(count) : String(count));
    if (total === undefined || total === 0) return this.#draw(amount(done));

    const share = Math.min(1, done / total);
    const full = Math.floor(share * barCells);
    const bar = `[${"#".repeat(full)}${".".repeat(barCells - full)}]`;
    this.#draw(`${bar} ${Math.floor(share * 100)}%  ${amount(done)} of ${amount(total)}`);
  }

  /** Erases the line from the terminal. */
  clear(): void {
    if (this.#isShown) this.#shell.err("\r\u001b[K");
    this.#isShown = false;
  }

  /** Writes to standard output. If standard output is also a terminal, the progress line is erased first. */
  print(text: string): void {
    if (this.#isShown && this.#shell.isOutputTerminal !== false) this.clear();
    this.#shell.out(text);
  }

  #draw(text: string): void {
    this.#isShown = true;
    this.#shell.err(`\r\u001b[K${this.#title} ${text}`);
  }
}
