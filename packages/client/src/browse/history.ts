/** Reads the changes of one key: with `Browse.History`, or with a watch where that call is missing. */
import { Event, services } from "@etcd-ts/proto";
import { type Caller, type CallOptions, undefinedIfUnimplemented } from "../rpc/index.ts";
import { scanHistory } from "./scan-history.ts";

/** Options for reading a key's history. `timeoutMs` applies to each request. */
export interface HistoryOptions extends CallOptions {
  /** Maximum number of changes to return, counted from the newest. 0 means all. */
  readonly limit?: number | undefined;
}

/**
 * Returns a key's changes since the last compaction, oldest first, and before them the value that it had then.
 * @internal
 */
export async function readHistory(caller: Caller, key: Uint8Array, given: HistoryOptions): Promise<Event[]> {
  const { limit: limitGiven, ...options } = given;
  const limit = limitGiven || Number.MAX_SAFE_INTEGER;
  const newestFirst: Event[] = [];

  for (let revision = 0; ; ) {
    const request = { key, revision, limit: limit - newestFirst.length };
    const page = await caller.call(services.Browse.History, request, options).catch(undefinedIfUnimplemented);
    if (page === undefined) return (await watchHistory(caller, key, options)).slice(-limit);

    newestFirst.push(...page.events);
    revision = page.next;
    if (revision === 0 || newestFirst.length === limit) return newestFirst.reverse();
  }
}

/** Reads the history with a watch. It starts again at each compaction that it meets. */
async function watchHistory(caller: Caller, key: Uint8Array, options: CallOptions): Promise<Event[]> {
  const { header, kvs } = await caller.call(services.KV.Range, { key, keysOnly: true }, options);
  const lastPut = kvs[0]?.modRevision;
  const end = { revision: lastPut ?? header?.revision ?? 0, endsWithEvent: lastPut !== undefined };

  let changes: Event[] = [];
  for (let startRevision = 1; startRevision <= end.revision; ) {
    const scan = { request: { key, startRevision }, ...end, options };
    const compacted = await scanHistory(caller, scan, (event) => changes.push(event));
    if (compacted === 0) break;

    const [kv] = (await caller.call(services.KV.Range, { key, revision: compacted }, options)).kvs;
    changes = kv !== undefined && kv.modRevision < compacted ? [Event.create({ kv })] : [];
    startRevision = compacted;
  }
  return changes;
}
