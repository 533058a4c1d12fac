/**
 * Reads this process's standard input: all at once, by lines, or as a password typed at the terminal. It is opened on
 * first use, so that a command that reads nothing leaves it to other programs.
 */
import { type Line, passwordOf } from "../ports/index.ts";
import { textOf } from "../text/index.ts";

const newline = 10;
/** Return, Enter and Ctrl-D, as a terminal in raw mode sends them. */
const lineEnds = new Set([13, newline, 4]);
const interrupt = 3;
const backspaces = new Set(["\b", "\u007f"]);
const killLine = "\u0015";

/** The part of the `process.stdin` interface that `Input` uses. Only a terminal has `setRawMode`. */
export interface InputStream extends AsyncIterable<Uint8Array> {
  readonly isTTY?: boolean;
  setRawMode?(isRaw: boolean): unknown;
}

/** Reads standard input, from a terminal or a pipe. */
export class Input {
  readonly #open: () => InputStream;
  #isAtStart = true;
  #chunks: AsyncIterator<Uint8Array> | undefined;
  #rest: Uint8Array = new Uint8Array();

  constructor(open: () => InputStream = () => process.stdin) {
    this.#open = open;
  }

  /** Reads the rest of standard input, up to EOF. */
  async readAll(): Promise<Uint8Array> {
    const parts: Uint8Array[] = [];
    for await (const chunk of this.chunks()) parts.push(chunk);
    return Buffer.concat(parts);
  }

  /** Yields the rest of standard input in chunks, as they arrive. */
  async *chunks(): AsyncGenerator<Uint8Array> {
    yield this.#rest;
    this.#rest = new Uint8Array();
    for (let chunk = await this.#next(); chunk !== undefined; chunk = await this.#next()) yield chunk;
  }

  /**
   * Reads one line, or returns undefined at EOF. Skips the byte order mark that Windows tools write at the start of a
   * text file.
   */
  async readLine(): Promise<Line | undefined> {
    const line = await this.#readRawLine();
    const hasMark = this.#isAtStart && line?.text.startsWith("\ufeff") === true;
    this.#isAtStart = false;
    return hasMark ? { ...line, text: line.text.slice(1) } : line;
  }

  async #readRawLine(): Promise<Line | undefined> {
    const parts: Uint8Array[] = [];
    for (let chunk: Uint8Array | undefined = this.#rest; chunk !== undefined; chunk = await this.#next()) {
      const end = chunk.indexOf(newline);
      this.#rest = end < 0 ? new Uint8Array() : chunk.subarray(end + 1);
      parts.push(end < 0 ? chunk : chunk.subarray(0, end));
      if (end >= 0) return { text: textOf(Buffer.concat(parts)), isWhole: true };
    }

    const text = textOf(Buffer.concat(parts));
    return text === "" ? undefined : { text, isWhole: false };
  }

  /**
   * Reads a line without echo from a terminal, or a plain line from a pipe. `ask` is called once echo is off, so that
   * input sent right after the prompt is not echoed. Lines that arrive together are returned one at a time.
   */
  async readSecret(ask: () => void): Promise<string> {
    const stdin = this.#open();
    if (stdin.isTTY !== true) {
      ask();
      return passwordOf(await this.readLine());
    }

    stdin.setRawMode?.(true);
    ask();

    const typed: Uint8Array[] = [];
    try {
      for (let chunk: Uint8Array | undefined = this.#rest; chunk !== undefined; chunk = await this.#next()) {
        const end = chunk.findIndex((byte) => lineEnds.has(byte));
        this.#rest = end < 0 ? new Uint8Array() : chunk.subarray(end + 1);
        typed.push(end < 0 ? chunk : chunk.subarray(0, end));
        if (typed.at(-1)!.includes(interrupt)) process.kill(process.pid, "SIGINT");
        if (end >= 0) break;
      }
      return edited(textOf(Buffer.concat(typed)));
    } finally {
      stdin.setRawMode?.(false);
    }
  }

  async #next(): Promise<Uint8Array | undefined> {
    this.#chunks ??= this.#open()[Symbol.asyncIterator]();
    const { value, done } = await this.#chunks.next();
    return done === true ? undefined : value;
  }
}

/** Applies Backspace and Ctrl-U to typed text. */
function edited(typed: string): string {
  let left: string[] = [];
  for (const char of typed) {
    if (char === killLine) left = [];
    else if (backspaces.has(char)) left.pop();
    else left.push(char);
  }
  return left.join("");
}
