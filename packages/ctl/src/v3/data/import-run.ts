/**
 * Plans, writes and reports an import a few batches at a time, so that memory use does not grow with the number of
 * keys.
 */
import { type RawClient, services } from "@etcd-ts/client";
import { actionOf, batchChanges, type ChangeBatch, type ImportPolicy, type KeyChange, planImport } from "@etcd-ts/data";
import { commandError, ExitError, exitCodes } from "../../ports/index.ts";
import { goQuote } from "../../text/index.ts";
import { ProgressLine } from "../progress-line.ts";
import type { Session } from "../session.ts";
import { changeJson, changeLines, skipJson, skipLine } from "./change-view.ts";
import { countedKeys } from "./data-command.ts";
import { GuardedWriter, type WriteOutcome } from "./guarded-writer.ts";
import type { ImportScope } from "./import-scope.ts";

interface ImportParts extends Pick<ImportScope, "keyCount" | "largest"> {
  readonly client: RawClient;
  readonly policy: ImportPolicy;
}

/**
 * Maximum number of batches that are written concurrently while later ones are planned. Batches have no keys in common.
 */
const batchesInFlightMax = 4;

const failureReasons = {
  conflicts: "another client changed it meanwhile",
  expired: "its lease expired meanwhile",
} as const;

/** One run of `etcdctl import`, from the first comparison to the summary. */
export class ImportRun {
  readonly #session: Session;
  readonly #parts: ImportParts;
  readonly #isDryRun: boolean;
  readonly #isJson: boolean;
  readonly #progress: ProgressLine;
  readonly #writer: GuardedWriter;
  readonly #counts = { create: 0, update: 0, delete: 0, unchanged: 0, leased: 0, conflicts: 0, expired: 0 };
  /** Map from a lease ID in the source to the ID of the lease that was granted in its place. */
  readonly #grantedLeases = new Map<bigint, bigint>();
  #batchCount = 0;
  /** The reason to stop before the next write: a signal, or a failure of standard output. */
  #interruption: ExitError | undefined;

  constructor(session: Session, parts: ImportParts) {
    this.#session = session;
    this.#parts = parts;
    this.#isDryRun = session.flags.isOn("dry-run");
    this.#isJson = session.format === "json";
    this.#progress = new ProgressLine(session.shell, { title: this.#isDryRun ? "Comparing" : "Importing" });
    this.#writer = new GuardedWriter(parts.client, {
      timeoutMs: session.timeoutMs,
      onOutcome: (change, outcome) => this.#record(change, outcome),
      beforeUnguardedPut: (change, warning) => this.#confirmUnguardedPut(change, warning),
    });
  }

  /**
   * Writes the keys that differ between the cluster and the source, and prints a summary. Throws on an error or a write
   * conflict.
   */
  async apply(pairs: AsyncIterable<KeyChange>): Promise<void> {
    const { shell, flags } = this.#session;
    const counts = this.#counts;

    const stopListening = this.#isDryRun ? undefined : this.#listenForInterruptions();
    try {
      await this.#writeAll(batchChanges(this.#plan(pairs)));
    } catch (error) {
      throw this.#stopped(error);
    } finally {
      stopListening?.();
      this.#progress.clear();
    }

    // Only the report can fail now. Say on standard error what the import did.
    const summarize = ({ exitCode, message }: ExitError) => {
      if (message !== "") shell.err(`Error: ${message}: ${this.#summary()}\n`);
      shell.end(exitCode);
    };
    if (!this.#isDryRun) shell.onOutputError?.(summarize);
    if (this.#interruption !== undefined && this.#interruption.exitCode !== exitCodes.signaled) {
      throw new ExitError(this.#interruption.exitCode, `${this.#interruption.message}: ${this.#summary()}`);
    }

    shell.out(`${this.#summary()}\n`);
    if (counts.leased > 0 && !flags.isSet("leased")) {
      shell.err("Warning: leased keys were skipped; to write them, pass --leased=ttl or --leased=permanent\n");
    }
    if (counts.conflicts > 0) throw conflictError(`${countedKeys(counts.conflicts)} changed during the import`);
  }

  /** Makes an interruption wait for the transactions in flight, so that the import can report what it wrote. */
  #listenForInterruptions(): () => void {
    const { shell } = this.#session;
    const leaveSignals = shell.onInterrupt(() => {
      this.#interruption ??= new ExitError(exitCodes.signaled, "interrupted");
    });
    const leaveOutput = shell.onOutputError?.(({ exitCode, message }) => {
      this.#interruption ??= new ExitError(exitCode, message || "the output pipe was closed");
    });

    return () => {
      leaveSignals();
      leaveOutput?.();
    };
  }

  /** Adds to an error how many keys were written before it. */
  #stopped(error: unknown): unknown {
    if (this.#writer.transactionCount === 0 && error !== this.#interruption) return error;

    const { exitCode, message } = this.#session.failure(error);
    const written = countedKeys(this.#counts.create + this.#counts.update + this.#counts.delete);
    return new ExitError(exitCode, `${message}: the import stopped after ${written}; run it again to finish it`);
  }

  async *#plan(pairs: AsyncIterable<KeyChange>): AsyncGenerator<KeyChange> {
    const { policy, keyCount: total } = this.#parts;
    let done = 0;

    for await (const pair of pairs) {
      if (this.#interruption !== undefined) throw this.#interruption;
      this.#progress.update({ done: ++done, total });
      const step = planImport(pair, policy);
      if (step.kind === "unchanged") this.#counts.unchanged++;
      if (step.kind === "skip") {
        this.#counts.leased++;
        this.#printSkipped(pair, step.reason);
      }
      if (step.kind !== "write") continue;

      let { change } = step;
      if (this.#isDryRun) this.#progress.print(this.#isJson ? changeJson(change) : changeLines(change));
      else if (step.grantTtl !== undefined) change = await this.#withNewLease(change, step.grantTtl);
      yield withoutPage(change);
    }
  }

  async #withNewLease(change: KeyChange, ttl: number): Promise<KeyChange> {
    const target = change.target!;
    let lease = this.#grantedLeases.get(target.lease);
    if (lease === undefined) {
      lease = (await this.#session.call(services.Lease.LeaseGrant, { ttl })).id;
      this.#grantedLeases.set(target.lease, lease);
    }
    return { ...change, target: { ...target, lease } };
  }

  /**
   * Writes all batches. Stops at the first error, but waits for the batches in flight, so that the counts are final.
   */
  async #writeAll(batches: AsyncIterable<ChangeBatch>): Promise<void> {
    const inFlight: Promise<unknown>[] = [];
    const errors: unknown[] = [];

    try {
      for await (const batch of batches) {
        if (errors.length > 0) break;
        inFlight.push(this.#write(batch).catch((error: unknown) => errors.push(error)));

        // Write the first batch alone, because its outcome may stop the import.
        if (this.#batchCount === 1 || inFlight.length === batchesInFlightMax) await inFlight.shift();
      }
    } finally {
      await Promise.all(inFlight);
    }

    if (errors.length > 0) throw errors[0];
  }

  async #write({ changes, isOnly }: ChangeBatch): Promise<void> {
    this.#batchCount++;
    if (this.#isDryRun) {
      for (const change of changes) this.#record(change, "written");
      return;
    }

    const outcome = isOnly ? await this.#writer.writeAtomically(changes) : "tooLarge";
    if (outcome === "written") return;
    if (outcome !== "tooLarge")
      throw conflictError("nothing was imported, because a key or its lease changed meanwhile");

    if (this.#batchCount === 1) await this.#requireLargestFits();
    await this.#writer.write(changes);
  }

  /**
   * Throws if the file's largest value exceeds the request size limit, so that the import fails before any write, not
   * halfway.
   */
  async #requireLargestFits(): Promise<void> {
    const { largest } = this.#parts;
    if (largest === undefined || !(await this.#writer.isOversized(largest))) return;

    const problem = `line ${largest.line}: the value of ${goQuote(largest.key)} has ${largest.value.length} bytes`;
    throw commandError(`${problem}, above the server's --max-request-bytes; nothing was imported`);
  }

  #confirmUnguardedPut({ key }: KeyChange, warning: string): void {
    const { shell, flags } = this.#session;
    if (!flags.isOn("allow-unguarded")) {
      const problem = `the value of ${goQuote(key)} is too large for a transaction`;
      const advice =
        "raise the server's --max-request-bytes, or stop the key's other writers and add --allow-unguarded";
      throw commandError(`${problem}; ${advice}`);
    }

    this.#progress.clear();
    shell.err(`Warning: ${warning}\n`);
  }

  #record(change: KeyChange, outcome: WriteOutcome): void {
    this.#counts[outcome === "written" ? actionOf(change) : outcome]++;
    if (outcome !== "written") this.#printSkipped(change, failureReasons[outcome]);
  }

  #printSkipped({ key }: KeyChange, reason: string): void {
    this.#progress.print(this.#isJson ? skipJson(key, reason) : skipLine(key, reason));
  }

  #summary(): string {
    const { create: created, update: updated, delete: deleted, unchanged, leased, conflicts, expired } = this.#counts;
    const counts = { created, updated, deleted, unchanged, skipped: leased + conflicts + expired };
    const { revision, transactionCount } = this.#writer;
    const transactions = this.#isDryRun ? this.#batchCount : transactionCount;
    const atomic = transactions <= 1 && conflicts + expired === 0;
    if (this.#isJson) return JSON.stringify({ dry_run: this.#isDryRun, ...counts, atomic, transactions, revision });

    const tally = Object.entries(counts)
      .map(([name, count]) => `${count} ${name}`)
      .join(", ");
    const manner = atomic
      ? "atomically"
      : `in ${transactions} transaction${transactions === 1 ? "" : "s"}, not atomically`;
    if (transactions === 0) return `Nothing ${counts.skipped > 0 ? "was imported" : "to import"}: ${tally}.`;
    if (this.#isDryRun) return `Dry run, nothing was changed. It would import ${manner}: ${tally}.`;
    return `Imported ${manner}, ${atomic ? "at" : "up to"} revision ${revision}: ${tally}.`;
  }
}

function conflictError(problem: string): ExitError {
  return commandError(`${problem}; check the difference with --dry-run, and run the import again`);
}

/**
 * Returns the change without references to the buffer of the Range response that it came from, so that a queued batch
 * does not retain that buffer.
 */
function withoutPage(change: KeyChange): KeyChange {
  if (change.current === undefined) return change;

  const key = change.target?.key ?? new Uint8Array(change.key);
  return { ...change, key, current: { ...change.current, key, value: new Uint8Array() } };
}
