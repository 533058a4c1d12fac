/** The operations of a fake disk, the faults that its hooks may return, and the error thrown while its power is off. */
import type { DiskErrorCode } from "../index.ts";

/** One disk operation other than a read, as the fault and delay hooks see it. */
export interface DiskOperation {
  readonly kind: "mkdir" | "rename" | "remove" | "syncdir" | "create" | "open" | "lock" | "close" | ContentsKind;
  readonly path: string;
  /** The position and size of a write. */
  readonly range?: { readonly position: number; readonly sizeBytes: number };
}
type ContentsKind = "write" | "truncate" | "preallocate" | "datasync" | "sync";

/**
 * A fault injected into one disk operation: an error code, or "skip" for a sync that reports success without syncing.
 */
export type DiskFault = DiskErrorCode | "skip";

/** Thrown by the synchronous operations of a fake disk whose power is off. */
export class PowerCutError extends Error {
  override readonly name = "PowerCutError";
}
