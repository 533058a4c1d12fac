/**
 * The errors after which a WAL cannot be used. A corrupt WAL needs repair by an operator. A failed write or sync needs
 * a restart, because the contents of the disk are then unknown. Each message names the file and the repair.
 */
import { DiskError, diskErrorCodes } from "../../ports/index.ts";

/** Repair advice for a corrupt WAL. The member may have lost its votes, so it must not rejoin under its old ID. */
const corruptionRepair =
  "The member's write-ahead log is corrupt. If the other members have a quorum, " +
  "run `etcdutl recover --keep cluster` and start it again, or run `etcdctl member remove` and `etcdctl member add` " +
  "and start it on an empty data directory. Otherwise recover on another member, or run `etcdutl snapshot restore`";

/** The data on disk violates the format, is inconsistent, or breaks a Raft invariant. Nothing was modified on disk. */
export class WalCorruptionError extends Error {
  override readonly name: string = "WalCorruptionError";
  readonly file: string;
  /** File offset of the offending record. */
  readonly offset: number;
  readonly expected: string;
  readonly found: string;

  constructor(at: { file: string; offset: number; expected: string; found: string; cause?: unknown }) {
    super(`${at.file} at ${at.offset}: expected ${at.expected}, found ${at.found}. ${corruptionRepair}`, {
      cause: at.cause,
    });
    this.file = at.file;
    this.offset = at.offset;
    this.expected = at.expected;
    this.found = at.found;
  }
}

/**
 * The WAL is intact, but ends earlier than its sync mark or the store says. That is how files look that were copied one
 * after another while the member ran. The member has lost entries and perhaps votes, as on a reverted disk.
 */
export class ShortWalError extends WalCorruptionError {
  override readonly name = "ShortWalError";

  /** The description of the fault, without the advice for a repair. */
  get evidence(): string {
    return `the WAL is older than the other files (${this.file}: expected ${this.expected}, found ${this.found})`;
  }
}

/**
 * Thrown when a WAL write or fsync failed (see `cause`). The affected append and all later ones fail without being
 * acknowledged.
 */
export class WalFailedError extends Error {
  override readonly name = "WalFailedError";

  constructor(cause: Error, path: string) {
    super(`writing ${path} failed (${cause.message}). ${diskRepair(cause)}`, { cause });
  }
}

/** Rethrows the error. For a `DiskError` of a full or failing disk, appends repair advice to the message. */
export function throwWithRepair(error: unknown): never {
  const isDiskFault =
    error instanceof DiskError && (error.code === diskErrorCodes.noSpace || error.code === diskErrorCodes.io);
  if (isDiskFault) error.message += `. ${diskRepair(error)}`;
  throw error;
}

function diskRepair(cause: Error): string {
  const isFull = cause instanceof DiskError && cause.code === diskErrorCodes.noSpace;
  return `${isFull ? "Free disk space" : "Check the disk"}, then restart the member if it has stopped`;
}
