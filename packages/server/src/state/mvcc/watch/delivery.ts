/**
 * Builds responses from a watcher's queued events.
 *
 * Events of several revisions share a response up to a size limit, so that a lagging watcher catches up in few
 * responses. A revision is never split, except into fragments for a watcher that requested them. The header has the
 * revision of the response's last event, so a client that resumes after it misses nothing.
 */
import type { HeaderCache } from "./header-cache.ts";
import type { Outbox } from "./outbox.ts";
import { sizeOfResponse } from "./response-writer.ts";
import type { EventField } from "./shared-event.ts";
import type { Watcher } from "./watcher.ts";

/** The header cache and the size limits that `deliver` uses to write responses. */
export interface DeliveryParts {
  readonly headers: HeaderCache;
  /** The size in bytes at which a response is split into fragments, for watchers that request fragments. */
  readonly fragmentBytes: number;
  /**
   * Maximum size in bytes of the events in a response that combines several revisions. A single revision may exceed it.
   */
  readonly answerBytes: number;
}

/**
 * Writes one response (or one series of fragments) with the watcher's oldest pending events, and returns how many
 * events it wrote. None of the pending events may have been evicted.
 */
export function deliver(
  watcher: Watcher,
  outbox: Outbox,
  { headers, fragmentBytes, answerBytes }: DeliveryParts,
): number {
  const { pending, idField } = watcher;
  const eventFields: EventField[] = [];
  let bytes = 0;
  // Take whole revisions only: always the first one, and further ones while they fit in `answerBytes`.
  let lastRevisionAt = 0;
  for (let at = 0; at < pending.length; at++) {
    if (at > 0 && pending[at]!.revision !== pending[at - 1]!.revision) {
      if (bytes > answerBytes) break;
      lastRevisionAt = at;
    }
    const field = pending[at]!.fieldForResponse(watcher.prevKv);
    eventFields.push(field);
    bytes += field.length;
  }
  if (bytes > answerBytes && lastRevisionAt > 0) eventFields.length = lastRevisionAt;

  const count = eventFields.length;
  const { revision } = pending[count - 1]!;
  const headerField = headers.field(revision);
  watcher.resumeRevision = revision + 1;
  if (count === pending.length) watcher.pending = [];
  else pending.splice(0, count);
  const parts = { headerField, idField, fragment: false, eventFields };
  if (watcher.fragment && count > 1 && sizeOfResponse(parts) >= fragmentBytes) {
    for (const piece of fragments(eventFields, fragmentBytes - sizeOfResponse({ ...parts, eventFields: [] }))) {
      outbox.events({ ...parts, fragment: !piece.last, eventFields: piece.eventFields });
    }
  } else outbox.events(parts);
  return count;
}

/**
 * Splits encoded events into fragments that are smaller than `bytesMax`. An event that is too large gets a fragment of
 * its own.
 */
function* fragments(
  eventFields: readonly EventField[],
  bytesMax: number,
): Generator<{ eventFields: EventField[]; last: boolean }> {
  let piece: EventField[] = [];
  let bytes = 0;
  for (const field of eventFields) {
    if (piece.length > 0 && bytes + field.length >= bytesMax) {
      yield { eventFields: piece, last: false };
      piece = [];
      bytes = 0;
    }
    piece.push(field);
    bytes += field.length;
  }
  yield { eventFields: piece, last: true };
}
