/**
 * Writes audit lines in batches, and notifies each request when its line is written, so that no response precedes its
 * line. A batch is whatever is added before the current task ends, such as the results of one batch of log entries.
 *
 * If the destination fails, lines stay queued and are retried; beyond `queuedBytesMax` they are dropped and counted.
 * Under the `continue` policy, responses do not wait for such lines.
 */
import { auditRefusalText, grpcCodes } from "@etcd-ts/proto";
import { waitMs } from "../../lib/wait.ts";
import type { Refusal } from "../../member/index.ts";
import type { AuditSink, Clock, Counter, Logger, Metrics } from "../../ports/index.ts";

/**
 * The policy for requests while the audit log cannot be written: `refuse` rejects those that must be audited, and
 * `continue` serves them.
 */
export type AuditFailurePolicy = "refuse" | "continue";

/**
 * The dependencies of an `AuditWriter`: the audit sink, the policy for when the sink fails, and the clock, logger and
 * metrics.
 */
export interface AuditWriterParts {
  readonly sink: AuditSink;
  readonly onFailure: AuditFailurePolicy;
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics: Metrics;
}

const queuedBytesMax = 16 * 1024 * 1024;
/**
 * Number of retries, `quickRetryMs` apart, before the log counts as failing. A pipe that is only briefly full is not a
 * failure.
 */
const quickRetries = 200;
const quickRetryMs = 5;
const slowRetryMs = 250;

const notServed: Refusal = {
  code: grpcCodes.unavailable,
  message: auditRefusalText,
  retryAfterMs: 1_000,
};
/**
 * The error for a request that was executed but could not be logged. Its code is not `unavailable`, because clients
 * would retry that.
 */
const notAcknowledged: Refusal = {
  code: grpcCodes.unknown,
  message: "etcdserver: the request may have taken effect, but this member cannot write its audit log",
};

/** Batches audit lines, and applies the failure policy. */
export class AuditWriter {
  readonly #parts: AuditWriterParts;
  readonly #lines: Counter;
  readonly #dropped: Counter;
  #text = "";
  #count = 0;
  #batch: Promise<Refusal | undefined> | undefined;
  /**
   * A promise that resolves when the quick retries of a failed write have succeeded or are used up. Undefined while no
   * lines are queued.
   */
  #retrying: Promise<Refusal | undefined> | undefined;
  #isFailing = false;
  #isClosed = false;

  constructor(parts: AuditWriterParts) {
    const { metrics } = parts;
    this.#parts = parts;
    this.#lines = metrics.counter({
      name: "etcd_audit_lines_total",
      help: "Lines written or queued for the audit log.",
    });
    this.#dropped = metrics.counter({
      name: "etcd_audit_lines_dropped_total",
      help: "Audit lines that were lost, because the queue was full or another program rotated the file unsafely.",
    });
    const failing = { name: "etcd_audit_log_failing", help: "1 while the audit log cannot be written, otherwise 0." };
    metrics.gaugeOf(failing, () => Number(this.#isFailing));
  }

  /**
   * The error with which audited requests are rejected; undefined unless the log is failing and the policy is `refuse`.
   */
  get refusal(): Refusal | undefined {
    return this.#isFailing && this.#parts.onFailure === "refuse" ? notServed : undefined;
  }

  /**
   * Queues a line, which must end in a newline. Resolves to undefined once the request's response may be sent, or to an
   * error to send in place of the response.
   */
  add(line: string): Promise<Refusal | undefined> {
    this.#text += line;
    this.#count++;
    this.#batch ??= Promise.resolve().then(() => this.#write());
    return this.#batch;
  }

  /** Counts lines that the destination lost after they were written. */
  countLost(count: number): void {
    this.#dropped.inc(count);
    const advice = "rotate it by renaming, or keep the rotated files in its directory, plain or compressed with gzip";
    this.#parts.log.error(`a rotation of the audit log may have lost lines; ${advice}`, { lines: count });
  }

  /** Stops retrying and closes the destination. */
  close(): void {
    const { sink, log } = this.#parts;
    this.#isClosed = true;
    sink.close();
    if (sink.queuedBytes > 0) log.error("audit lines are lost", { bytes: sink.queuedBytes, error: sink.failure });
  }

  #write(): Promise<Refusal | undefined> | undefined {
    const { sink, onFailure } = this.#parts;
    const fits = sink.queuedBytes < queuedBytesMax;
    if (fits) sink.append(this.#text);
    (fits ? this.#lines : this.#dropped).inc(this.#count);
    this.#text = "";
    this.#count = 0;
    this.#batch = undefined;
    if (sink.queuedBytes === 0) return undefined;

    this.#retrying ??= this.#retryQuickly();
    if (onFailure === "continue") return undefined;
    return fits ? this.#retrying : Promise.resolve(notAcknowledged);
  }

  async #retryQuickly(): Promise<Refusal | undefined> {
    const { sink, log, onFailure } = this.#parts;
    for (let left = quickRetries; left > 0 && !this.#isClosed; left--) {
      await waitMs(this.#parts.clock, quickRetryMs);
      if (this.#retry()) return undefined;
    }

    this.#isFailing = true;
    log.error("cannot write the audit log; free space for it or repair its destination", {
      error: sink.failure,
      "audit-log-on-failure": onFailure,
    });
    void this.#retrySlowly();
    return notAcknowledged;
  }

  async #retrySlowly(): Promise<void> {
    while (!this.#isClosed) {
      await waitMs(this.#parts.clock, slowRetryMs);
      if (this.#retry()) return this.#parts.log.info("the audit log is written again");
    }
  }

  /** Retries writing the queued lines, and returns whether all were written. */
  #retry(): boolean {
    this.#parts.sink.retry();
    if (this.#parts.sink.queuedBytes > 0) return false;
    this.#retrying = undefined;
    this.#isFailing = false;
    return true;
  }
}
