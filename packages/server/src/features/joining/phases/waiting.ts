/**
 * The state of a server that cannot start its member until an operator acts. It stays up, serves no clients and does
 * not vote: exiting would only make a supervisor start it again. A server whose cluster restores its backup
 * needs no operator, but responds to probes in the same way.
 */
import * as v from "valibot";
import { maybe, validated } from "../../../lib/json-schema.ts";
import type { HttpResponse, Logger } from "../../../ports/index.ts";
import { comparisonSchema } from "../decide/choices.ts";
import type { WaitCode } from "../decide/wait-causes.ts";

/** The JSON form of a `WaitingReport`. */
export const waitingReportSchema = v.object({
  /** A stable name for the cause, such as `copy`: a `WaitCode`, unless the report is from a later release. */
  code: v.string(),
  reason: v.string(),
  /**
   * The command that the operator should run on the member's host. Empty if `reason` asks to change the flags instead.
   */
  command: v.string(),
  /** A description of the data that the suggested command discards; empty if it discards none. */
  loses: v.string(),
  /**
   * The absolute paths of a waiting member's directories; `walDir` is empty without `--wal-dir`. Absent for any
   * other wait.
   */
  directories: maybe(v.object({ dataDir: v.string(), walDir: v.string() })),
  /** The histories and choices of a waiting member. Absent like `directories`. */
  comparison: maybe(comparisonSchema),
});

/** Explains why a server waits, and how to end the wait. */
export type WaitingReport = Readonly<v.InferOutput<typeof waitingReportSchema>>;

/** Publishes why a server is waiting: in its log, and through `report` to peers and health probes. */
export class Waiting {
  /** Called when a wait begins or ends. The server then opens or closes the listeners that serve `waitingPage`. */
  onChanged: (isWaiting: boolean) => Promise<void> = async () => {};
  readonly #log: Logger;
  #report: WaitingReport | undefined;
  #progress: string | undefined;
  #isShown = false;

  constructor(log: Logger) {
    this.#log = log;
  }

  /** The report on why the server is waiting; undefined if it is not waiting. */
  get report(): WaitingReport | undefined {
    return this.#report;
  }

  /** The step that an automatic restore has reached; undefined if this start is not part of one. */
  get progress(): string | undefined {
    return this.#progress;
  }

  /** Sets `progress`, or ends it with undefined. */
  async setProgress(progress: string | undefined): Promise<void> {
    this.#progress = progress;
    await this.#notify();
  }

  /** Begins a wait or updates its report. A reason is logged once. */
  async set(report: WaitingReport & { readonly code: WaitCode }): Promise<void> {
    const before = this.#report;
    this.#report = report;

    const { comparison: _, ...logged } = report;
    if (report.reason !== before?.reason) this.#log.error("waiting for an operator", logged);
    await this.#notify();
  }

  /** Ends the wait, if there is one. */
  async clear(): Promise<void> {
    if (this.#report === undefined) return;

    this.#report = undefined;
    await this.#notify();
  }

  async #notify(): Promise<void> {
    const isShown = this.#report !== undefined || this.#progress !== undefined;
    if (isShown === this.#isShown) return;

    this.#isShown = isShown;
    await this.onChanged(isShown);
  }
}

/**
 * Returns a waiting server's response on its client and metrics URLs. `/livez` succeeds, because a restart would not
 * help.
 */
export function waitingPage(waiting: WaitingReport | undefined, path: string, progress?: string): HttpResponse {
  if (path === "/livez") return { status: 200, headers: { "Content-Type": "text/plain" }, body: "ok\n" };

  const body = `${JSON.stringify({ health: "false", ...(waiting ? { waiting } : { progress }) })}\n`;
  return { status: 503, headers: { "Content-Type": "application/json" }, body };
}

/** Validates a report from JSON. Returns undefined if it is malformed. */
export function decodeWaitingReport(value: unknown): WaitingReport | undefined {
  return validated(waitingReportSchema, value);
}
