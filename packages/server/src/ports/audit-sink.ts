/** The destination of the audit log: a file, or standard output. */

/** Appends lines synchronously, so that they survive a crash of the process as soon as a call returns. */
export interface AuditSink {
  /** Appends whole lines. Any text that cannot be written now stays queued for `retry`. Never throws. */
  append(lines: string): void;
  /** Retries writing the queued lines to the audit log. */
  retry(): void;
  /** The number of bytes that are queued for `retry`; 0 if everything is written. */
  readonly queuedBytes: number;
  /** The reason why the queued lines could not be written, if a write has failed. */
  readonly failure: string | undefined;
  /** Yields the log's files, newest first, each as pieces of whole lines. Undefined if the log cannot be read back. */
  files(): AsyncIterable<AsyncIterable<string>> | undefined;
  close(): void;
}
