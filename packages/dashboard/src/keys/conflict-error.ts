/** The error for a write that was not applied, because another client had changed the key since it was read. */
import { formatCount } from "../lib/format.ts";
import type { Entry } from "./key-space.ts";

/**
 * A concurrent change by another client. `present` is the key's current state; undefined if it was deleted, or for
 * several keys.
 */
export class ConflictError extends Error {
  override readonly name = "ConflictError";
  readonly present: Entry | undefined;

  constructor(...found: [present: Entry | undefined] | []) {
    super(found.length === 0 ? manyChanged : oneChanged(found[0]));
    this.present = found[0];
  }

  /** Returns only the message, for display. */
  override toString(): string {
    return this.message;
  }
}

const manyChanged =
  "Another client wrote keys with this prefix. Those keys and all later ones were not deleted. Review them and retry.";

function oneChanged(present: Entry | undefined): string {
  return present === undefined
    ? "Another client deleted this key. Nothing was changed."
    : `Another client modified this key at revision ${formatCount(present.revision)}. Nothing was changed.`;
}
