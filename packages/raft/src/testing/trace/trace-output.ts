// Collects the output of a trace command. Blocks can be indented, and everything except errors can be silenced.

/**
 * The log levels, most verbose first. Traces contain no log lines, so only `NONE`, which silences the output, has an
 * effect.
 */
export const levelNames = ["DEBUG", "INFO", "WARN", "ERROR", "FATAL", "NONE"];

/** Collects the output of the current command. */
export class TraceOutput {
  #text = "";
  level = 0;

  get quiet(): boolean {
    return this.level === levelNames.length - 1;
  }

  get text(): string {
    return this.#text;
  }

  reset(): void {
    this.#text = "";
  }

  write(text: string): void {
    if (!this.quiet) this.#text += text;
  }

  /** Calls `run`, and indents the lines that it writes by two spaces. */
  indented<T>(run: () => T): T {
    const before = this.#text;
    this.#text = "";
    const result = run();
    const lines = this.#text.split("\n");
    if (lines.at(-1) === "") lines.pop();
    this.#text = before + lines.map((line) => `  ${line}\n`).join("");
    return result;
  }

  /** Sets the log level by name. Returns an error message if the name is unknown. */
  setLevel(name: string): string | undefined {
    const level = levelNames.indexOf(name.toUpperCase());
    if (level < 0) return `log levels must be either of [${levelNames.join(" ")}]`;
    this.level = level;
    return undefined;
  }
}
