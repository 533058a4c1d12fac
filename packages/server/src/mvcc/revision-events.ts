/** Reads the events of one revision back from its records, so that a transaction with millions of changes need not keep them. */
import { KeyValue } from "@etcd-ts/proto";
import { buckets } from "../ports/index.ts";
import type { HistorySource } from "./history.ts";
import { decodeRevisionKey, encodeRevisionKey } from "./records/revision-key.ts";
import { eventTypes, type StoredEvent } from "./stored-event.ts";

const slice = { limit: 1000, bytesMax: 1024 * 1024 } as const;

/** Returns the events of a revision, which are read a slice at a time while they are iterated. */
export function eventsOfRevision({ backend, records }: HistorySource, modRevision: number): Iterable<StoredEvent> {
  const keyAt = (main: number, sub: number) => encodeRevisionKey({ main, sub, tombstone: false });
  const end = keyAt(modRevision + 1, 0);
  return {
    *[Symbol.iterator]() {
      for (let sub = 0; ; ) {
        const entries = backend.slice(buckets.key, { ...slice, start: keyAt(modRevision, sub), end });
        if (entries.length === 0) return;
        for (const entry of entries) {
          const { key, createRevision, version } = KeyValue.decode(entry.value);
          const { tombstone } = decodeRevisionKey(entry.key);
          const kvRaw = tombstone ? records.deletionOf(key, modRevision) : entry.value;
          const type = tombstone ? eventTypes.delete : eventTypes.put;
          yield { type, key, kvRaw, modRevision, createRevision, version };
        }
        sub += entries.length;
      }
    },
  };
}
