/** Reads past events from the stored records, in revision order, for watchers that catch up. */
import { KeyValue } from "@etcd-ts/proto";
import { type Backend, buckets, isCutSlice } from "../../ports/index.ts";
import type { Records } from "./records/records.ts";
import { decodeRevisionKey, encodeRevisionKey, type RevisionKey } from "./records/revision-key.ts";
import { eventTypes, type RevisionEvents, type StoredEvent } from "./stored-event.ts";

/** The parts of a store that history is read from. */
export interface HistorySource {
  readonly backend: Backend;
  readonly records: Records;
}

/** A range of revisions, both ends included. */
export interface HistoryRange {
  readonly fromRevision: number;
  readonly toRevision: number;
  /** Roughly how many events to read. */
  readonly limit: number;
}

/**
 * Limit on the total size of the values in one backend read, in bytes. It applies in addition to the limit on the
 * number of events.
 */
const sliceBytesMax = 256 * 1024;
/**
 * The number of events, and the size in bytes, at which `readHistory` stops reading a revision and returns it without
 * its events.
 */
const revisionMax = { events: 2048, bytes: 1024 * 1024 } as const;

/**
 * Returns the events of consecutive whole revisions, oldest first: about `limit` events, or fewer if they are large,
 * but at least one revision if the range has any. A very large revision is returned alone and without its events. The
 * caller may keep the arrays.
 */
export function readHistory({ backend, records }: HistorySource, range: HistoryRange): RevisionEvents[] {
  const end = encodeRevisionKey({ main: range.toRevision + 1, sub: 0, tombstone: false });
  const found: { revision: number; events: StoredEvent[] }[] = [];
  let next: RevisionKey = { main: range.fromRevision, sub: 0, tombstone: false };
  let bytes = 0;
  for (let limit = Math.max(1, range.limit); ; limit *= 2) {
    const slice = { start: encodeRevisionKey(next), end, limit, bytesMax: sliceBytesMax };
    const entries = backend.slice(buckets.key, slice);
    for (const { key, value } of entries) {
      const { main, sub, tombstone } = decodeRevisionKey(key);
      if (found.at(-1)?.revision !== main) found.push({ revision: main, events: [] });
      found.at(-1)!.events.push(tombstone ? deletionOf(value, main, records) : putOf(value));
      next = { main, sub: sub + 1, tombstone: false };
      bytes += value.length;
    }
    if (!isCutSlice(entries, slice)) return found;
    // The last revision may continue after the slice, so leave it for the next call, unless it is the only one.
    if (found.length > 1) {
      found.pop();
      return found;
    }
    if (next.sub >= revisionMax.events || bytes >= revisionMax.bytes) return [{ revision: next.main, events: [] }];
  }
}

function putOf(record: Uint8Array): StoredEvent {
  const { key, modRevision, createRevision, version } = KeyValue.decode(record);
  return { type: eventTypes.put, key, kvRaw: record, modRevision, createRevision, version };
}

function deletionOf(tombstone: Uint8Array, modRevision: number, records: Records): StoredEvent {
  const { key } = KeyValue.decode(tombstone);
  const kvRaw = records.deletionOf(key, modRevision);
  return { type: eventTypes.delete, key, kvRaw, modRevision, createRevision: 0, version: 0 };
}
