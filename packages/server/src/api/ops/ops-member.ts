/** The view of a member that the operator endpoints use. It is read-only, except for the log level. */
import type { LogLevel } from "../../ports/index.ts";

/** A member as the health and status endpoints see it. */
export interface OpsMember {
  /** Returns the names of the active alarms, such as NOSPACE or CORRUPT. */
  alarms(): readonly string[];
  /** Returns whether there is a leader, possibly after a brief wait. */
  hasLeader(): boolean | Promise<boolean>;
  isLearner(): boolean;
  /**
   * Reads one key as root, within the member's request timeout. Resolves with the reason if the read fails, or with
   * `undefined`.
   */
  read(options: { serializable: boolean }): Promise<string | undefined>;
  /**
   * Returns the audit log error that makes the member refuse requests, or undefined if there is none. Absent without an
   * audit log.
   */
  readonly auditFailure?: (() => string | undefined) | undefined;
  /** The cluster's witness, which adds a check to `/readyz` while it is in use. */
  readonly witness?: { readonly isInUse: boolean; whyNotReady(): Promise<string | undefined> };
  /** Returns the cluster version as `major.minor.0`, or undefined until the cluster has agreed on one. */
  clusterVersion(): string | undefined;
  /** Returns the variables of `/debug/vars` by name. Each value must be serializable as JSON. */
  debugVars(): Readonly<Record<string, unknown>>;
  setLogLevel(level: LogLevel): void;
}
