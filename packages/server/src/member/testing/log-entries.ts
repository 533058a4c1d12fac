/** Builds log entries and Raft logs for tests that need no running member. */
import { Request, wrapInternalRequest } from "@etcd-ts/proto";
import {
  type ConfChange,
  type Entry,
  EntryType,
  emptyConfState,
  encodeConfChange,
  MemoryStorage,
  noBytes,
} from "@etcd-ts/raft";
import type { RequestField } from "../../state/apply/index.ts";

/** The entry that a new leader appends. */
export const emptyEntry: Entry = { type: EntryType.normal, term: 1, index: 0, data: noBytes };

/** Returns an entry with a v3 request. */
export function v3Entry(field: RequestField | "range", raw: Uint8Array = noBytes): Entry {
  return { ...emptyEntry, data: wrapInternalRequest({ headerId: 1n, field, raw }) };
}

/** Returns an entry with a v2 request. */
export function v2Entry(method: string, path: string): Entry {
  return { ...emptyEntry, data: Request.encode(Request.create({ id: 1n, method, path })) };
}

/** Returns an entry with a membership change. */
export function changeEntry(change: Omit<ConfChange, "id">): Entry {
  return { ...emptyEntry, type: EntryType.confChange, data: encodeConfChange({ id: 0n, ...change }) };
}

/** Returns a log that has a snapshot at index 10 and term 1, and then the entries from index 11 on. */
export function raftLogOf(
  entries: readonly Entry[],
  { commit = 10, voters = [1n, 2n, 3n], learners = [] as bigint[] } = {},
): MemoryStorage {
  const raftLog = new MemoryStorage();
  raftLog.applySnapshot({
    data: noBytes,
    metadata: { index: 10, term: 1, confState: { ...emptyConfState(), voters, learners } },
  });
  raftLog.append(entries.map((entry, at) => ({ ...entry, index: 11 + at })));
  raftLog.setHardState({ term: entries.at(-1)?.term ?? 1, vote: 0n, commit });
  return raftLog;
}
