/** The error for an archive that cannot satisfy a request. */
import { ObjectStoreError } from "../../../ports/index.ts";
import type { ArchivePoint } from "./object-names.ts";

/**
 * Thrown if the archive is incomplete or inconsistent, or does not contain the requested point. Retrying does not help.
 */
export class ArchiveError extends Error {
  override readonly name: string = "ArchiveError";
  /** The flags of a restore, by name, that select an earlier point which this error does not affect. */
  readonly restorablePoint: Readonly<Record<string, string>> | undefined;

  constructor(message?: string, options?: ErrorOptions & Partial<Pick<ArchiveError, "restorablePoint">>) {
    super(message, options);
    this.restorablePoint = options?.restorablePoint;
  }
}

/**
 * Thrown if entries were never uploaded, because the destination was unavailable for longer than the members retained
 * their logs.
 */
export class ArchiveGapError extends ArchiveError {
  override readonly name = "ArchiveGapError";
}

/** Thrown if objects of a timeline belong to different histories. It does not show where those parted. */
export class ArchiveDivergenceError extends ArchiveError {
  override readonly name = "ArchiveDivergenceError";
}

/** Returns whether an error is caused by the content of the archive, as opposed to an outage or a bug. */
export function isArchiveDamage(error: unknown): error is Error {
  return error instanceof ArchiveError || (error instanceof ObjectStoreError && error.failure !== "unavailable");
}

/** Returns an error that is caused by the content of the archive, and throws any other. Pass it to `catch`. */
export function asDamage(error: unknown): Error {
  if (isArchiveDamage(error)) return error;
  throw error;
}

/** Like `asDamage`, but returns undefined, so that a damaged object counts as absent. */
export function ignoreDamage(error: unknown): undefined {
  asDamage(error);
}

/** Returns why an operation of the object store has failed; undefined for any other error. */
export function failureOf(error: unknown): ObjectStoreError["failure"] | undefined {
  return error instanceof ObjectStoreError ? error.failure : undefined;
}

/** Formats a point for a message, as in `revision 7 (2026-01-31T09:30:00.000Z)`. */
export function describePoint({ revision, timeMs }: Omit<ArchivePoint, "index">): string {
  return `revision ${revision} (${new Date(timeMs).toISOString()})`;
}
