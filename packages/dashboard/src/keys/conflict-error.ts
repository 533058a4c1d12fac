/** The error for a write that was not applied, because another client had changed its target since it was read. */
import { formatCount } from "../lib/format.ts";
import type { Entry, Extent } from "./key-space.ts";

/** A concurrent change by another client. `present` is the current state, of the type that guarded the write. */
export class ConflictError<State> extends Error {
  override readonly name = "ConflictError";
  readonly present: State;

  constructor(message: string, present: State) {
    super(message);
    this.present = present;
  }
}

/** Returns the conflict for one key. `present` is undefined if the key no longer exists. */
export function keyConflict(present: Entry | undefined): Error {
  const cause =
    present === undefined
      ? "Another client deleted this key, or it expired."
      : `Another client modified this key at revision ${formatCount(present.revision)}.`;
  return new ConflictError(`${cause} Nothing was changed.`, present);
}

/** Returns the conflict for the deletion of a prefix, which may already have deleted some keys. */
export function prefixConflict(present: Extent): Error {
  const message =
    "Another client wrote keys with this prefix, so the deletion stopped. Confirm again to delete them too.";
  return new ConflictError(message, present);
}
