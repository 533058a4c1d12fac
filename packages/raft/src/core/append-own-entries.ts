// A leader's appends to its own log. The leader counts itself like any follower: it acknowledges its entries with a
// message to itself that is delivered once they are durable, so that it may send them to others while it still writes
// them (Raft thesis, section 10.2.1).

import { payloadsSize } from "../codec/index.ts";
import { MessageType, newMessage } from "../message.ts";
import { type Entry, EntryType, noBytes } from "../types.ts";
import { send } from "./outbox.ts";
import type { Raft } from "./raft.ts";

/** Builds an entry that has no index or term yet. */
export function newEntry(type: EntryType = EntryType.normal, data: Uint8Array = noBytes): Entry {
  return { type, term: 0, index: 0, data };
}

/** Assigns term and index to the entries, and appends them. Returns false if too much is uncommitted already. */
export function appendOwnEntries(raft: Raft, entries: Entry[]): boolean {
  if (!admitSize(raft, payloadsSize(entries))) return false;
  let index = raft.log.lastIndex();
  for (let i = 0; i < entries.length; i++) {
    const entry = entries[i]!;
    entry.term = raft.term;
    entry.index = ++index;
  }
  raft.log.append(entries);
  const acknowledgement = newMessage(MessageType.appResp, raft.id);
  acknowledgement.index = index;
  send(raft, acknowledgement);
  return true;
}

/**
 * Adds `sizeBytes` to the uncommitted size, or returns false if the sum would exceed the limit. Always succeeds if
 * either size is 0.
 */
function admitSize(raft: Raft, sizeBytes: number): boolean {
  const total = raft.uncommittedSize + sizeBytes;
  if (raft.uncommittedSize > 0 && sizeBytes > 0 && total > raft.config.maxUncommittedEntriesSize) return false;
  raft.uncommittedSize = total;
  return true;
}

/**
 * Subtracts the size of applied entries from `uncommittedSize`. That counter can be an underestimate, so the result is
 * clamped at zero.
 */
export function releaseSize(raft: Raft, sizeBytes: number): void {
  raft.uncommittedSize = Math.max(0, raft.uncommittedSize - sizeBytes);
}
