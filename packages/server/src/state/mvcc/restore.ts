/**
 * Rebuilds the key index from the backend's records, after a restart or a snapshot. Records arrive in revision order,
 * so each one is the newest of its key so far. The create revision and version are taken from the record, because the
 * key's earlier records may have been compacted.
 *
 * The records are inserted in batches sorted by key, because in revision order each insertion would touch a different
 * part of the tree.
 */
import { KeyValue } from "@etcd-ts/proto";
import { endOfTurn } from "../../lib/wait.ts";
import { type Backend, type BackendView, buckets, type Clock, type VisitEntry } from "../../ports/index.ts";
import { KeyIndex, tombstoneAt } from "./key-index/key-index.ts";
import { RestoreBatch } from "./key-index/restore-batch.ts";
import { decodeRevisionKey } from "./records/revision-key.ts";

/**
 * Limits on the records that `restoreIndexInSlices` reads before it yields to the event loop. One slice takes about
 * 20 ms.
 */
const slice = { limit: 8192, bytesMax: 8 * 1024 * 1024, omitsValues: true } as const;

/** The index of a store's records. */
export interface RestoredIndex {
  readonly index: KeyIndex;
  /** The highest revision stored, 0 when there is none. */
  readonly revision: number;
}

/** Builds the key index from a backend's records in one synchronous scan. */
export function restoreIndex(backend: Backend): RestoredIndex {
  const builder = new IndexBuilder();
  backend.scan(buckets.key, builder.add, { omitsValues: true });
  return builder.flush();
}

/** Builds the index of a view in slices, between which the event loop runs. */
export async function restoreIndexInSlices(view: BackendView, clock: Clock): Promise<RestoredIndex> {
  const builder = new IndexBuilder();
  for (let start: Uint8Array | undefined = new Uint8Array(0); ; await endOfTurn(clock)) {
    start = view.scan(buckets.key, { ...slice, start }, builder.add);
    const restored = builder.flush();
    if (start === undefined) return restored;
  }
}

/** Builds an index from the records of bucket "key", which are added in order. */
export class IndexBuilder {
  readonly #index = new KeyIndex();
  readonly #batch = new RestoreBatch();
  #revision = 0;

  readonly add: VisitEntry = (revisionKey, record, omittedBytes = 0) => {
    const { main, sub, tombstone } = decodeRevisionKey(revisionKey);
    const { key, createRevision, version, lease, value } = KeyValue.decode(record);
    const bytes = key.length + value.length + omittedBytes;
    const state = { createRevision, modRevision: main, sub, version, dead: false, leased: lease !== 0n, bytes };
    this.#batch.add(key, tombstone ? tombstoneAt(main, sub, key) : state);
    if (this.#batch.full) this.#index.restore(this.#batch);
    this.#revision = main;
  };

  /** Inserts the pending batch, and returns the index of all records added so far, with their highest revision. */
  flush(): RestoredIndex {
    this.#index.restore(this.#batch);
    return { index: this.#index, revision: this.#revision };
  }
}
