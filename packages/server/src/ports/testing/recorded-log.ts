/** A logger whose lines a test can inspect. */
import type { LogFields, Logger } from "../logger.ts";

/** One log line: its level and message, such as `warn: slow fdatasync`, and its fields if it has any. */
export type LogLine = readonly [text: string, fields?: LogFields];

/** An in-memory `Logger` for tests. */
export class RecordedLog implements Logger {
  #lines: LogLine[] = [];

  readonly debug = this.#writer("debug");
  readonly info = this.#writer("info");
  readonly warn = this.#writer("warn");
  readonly error = this.#writer("error");

  /** Returns and forgets the lines that match a pattern, by default all. */
  take(pattern = /^/): LogLine[] {
    const taken = this.#lines.filter(([text]) => pattern.test(text));
    this.#lines = this.#lines.filter(([text]) => !pattern.test(text));
    return taken;
  }

  /** Like `take`, but returns only the level and message of each line. */
  takeTexts(pattern?: RegExp): string[] {
    return this.take(pattern).map(([text]) => text);
  }

  #writer(level: string): Logger["info"] {
    return (message, fields) => {
      const text = `${level}: ${message}`;
      this.#lines.push(fields === undefined ? [text] : [text, fields]);
    };
  }
}
