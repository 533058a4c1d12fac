/**
 * Reads the events of one revision back from its records, so that a transaction with millions of changes need not keep
 * its events in memory.
 */
import { KeyValue } from "@etcd-ts/proto";
import { buckets } from "../../ports/index.ts";
import type { HistorySource } from "./history.ts";
import { decodeRevisionKey, encodeRevisionKey } from "./records/revision-key.ts";
import { eventTypes, type PlacedEvent } from "./stored-event.ts";

/**
 * Limits on the records per backend read. Reads start small and grow, so that little is wasted if the iteration stops
 * early.
 */
const slices = { limitMin: 8, limitMax: 512, bytesMax: 256 * 1024 } as const;

/**
 * Returns the events of a revision, starting at sub revision `fromSub`. They are read lazily from the backend during
 * iteration.
 */
export function eventsOfRevision(
  { backend, records }: HistorySource,
  modRevision: number,
  fromSub = 0,
): Iterable<PlacedEvent> {
  const keyAt = (main: number, sub: number) => encodeRevisionKey({ main, sub, tombstone: false });
  const end = keyAt(modRevision + 1, 0);
  return {
    *[Symbol.iterator]() {
      const { limitMin, limitMax, bytesMax } = slices;
      for (let next = fromSub, limit: number = limitMin; ; limit = Math.min(limitMax, 4 * limit)) {
        const entries = backend.slice(buckets.key, { limit, bytesMax, start: keyAt(modRevision, next), end });
        if (entries.length === 0) return;
        for (const entry of entries) {
          const { key, createRevision, version } = KeyValue.decode(entry.value);
          const { sub, tombstone } = decodeRevisionKey(entry.key);
          const kvRaw = tombstone ? records.deletionOf(key, modRevision) : entry.value;
          const type = tombstone ? eventTypes.delete : eventTypes.put;
          yield { type, key, kvRaw, modRevision, createRevision, version, sub };
          next = sub + 1;
        }
      }
    },
  };
}
