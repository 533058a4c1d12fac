/**
 * Reads and writes bucket "meta", with the same keys as etcd. It holds the Raft index and term of the last applied
 * entry, and the revisions of the scheduled and the finished compaction. Each is staged together with the changes that
 * it describes, so that a crash never separates them (etcd-io/etcd#13766).
 */
import { type Backend, type BackendPair, buckets } from "../../../ports/index.ts";
import { decodeRevisionKey, decodeUint64, encodeRevisionKey, encodeUint64 } from "./revision-key.ts";

const nameOf = (text: string) => Uint8Array.from(text, (letter) => letter.charCodeAt(0));
const consistentIndexName = nameOf("consistent_index");
const termName = nameOf("term");
const scheduledCompactionName = nameOf("scheduledCompactRev");
const finishedCompactionName = nameOf("finishedCompactRev");

/** The keys that record the applied log position, which can differ between members with identical data. */
export const placeInLog: readonly Uint8Array[] = [consistentIndexName, termName];

/** Returns the Raft index of the last entry applied to a backend or a backend view, or 0 if none is stored. */
export function readAppliedIndex(backend: Pick<Backend, "get">): number {
  const stored = backend.get(buckets.meta, consistentIndexName.slice());
  return stored === undefined ? 0 : decodeUint64(stored);
}

/** Returns the term of the last entry applied to a backend or a backend view, or 0 if none is stored. */
export function readAppliedTerm(backend: Pick<Backend, "get">): number {
  const stored = backend.get(buckets.meta, termName.slice());
  return stored === undefined ? 0 : decodeUint64(stored);
}

/**
 * Returns the revision of the last compaction, finished or not, that a backend or a backend view records. Returns 0 if
 * there is none.
 */
export function readCompactRevision(backend: Pick<Backend, "get">): number {
  const stored = [scheduledCompactionName, finishedCompactionName].map((name) => backend.get(buckets.meta, name));
  return Math.max(...stored.map((bytes) => (bytes === undefined ? 0 : decodeRevisionKey(bytes).main)));
}

/** Stages the index and term of the last applied entry, for code that fills a new store. */
export function writeApplied(
  backend: Backend,
  { index, term }: { readonly index: number; readonly term: number },
): void {
  new MetaBucket(backend).setApplied(index, term);
}

/**
 * Returns the backend key-value pairs that record the index and term of the last applied entry, for code that replaces
 * a store.
 */
export function appliedPairs({ index, term }: { readonly index: number; readonly term: number }): BackendPair[] {
  return [
    { bucket: buckets.meta, key: consistentIndexName.slice(), value: encodeUint64(index) },
    { bucket: buckets.meta, key: termName.slice(), value: encodeUint64(term) },
  ];
}

/**
 * Stages the revision of a scheduled compaction, for code that fills a new store. The compaction runs when the store is
 * opened, and later writes get higher revisions.
 */
export function writeScheduledCompaction(backend: Backend, revision: number): void {
  new MetaBucket(backend).scheduledCompaction = revision;
}

/** Reads and stages the numbers in bucket "meta". A missing one reads as 0. */
export class MetaBucket {
  readonly #backend: Backend;
  #appliedIndex: number;
  #appliedTerm: number;

  constructor(backend: Backend) {
    this.#backend = backend;
    this.#appliedIndex = readAppliedIndex(backend);
    this.#appliedTerm = readAppliedTerm(backend);
  }

  get appliedIndex(): number {
    return this.#appliedIndex;
  }

  get appliedTerm(): number {
    return this.#appliedTerm;
  }

  setApplied(index: number, term: number): void {
    this.#backend.put(buckets.meta, consistentIndexName, encodeUint64(index));
    if (term !== this.#appliedTerm) this.#backend.put(buckets.meta, termName, encodeUint64(term));
    this.#appliedIndex = index;
    this.#appliedTerm = term;
  }

  get scheduledCompaction(): number {
    return this.#revision(scheduledCompactionName);
  }

  set scheduledCompaction(revision: number) {
    this.#setRevision(scheduledCompactionName, revision);
  }

  get finishedCompaction(): number {
    return this.#revision(finishedCompactionName);
  }

  set finishedCompaction(revision: number) {
    this.#setRevision(finishedCompactionName, revision);
  }

  #revision(name: Uint8Array): number {
    const stored = this.#backend.get(buckets.meta, name);
    return stored === undefined ? 0 : decodeRevisionKey(stored).main;
  }

  #setRevision(name: Uint8Array, main: number): void {
    this.#backend.put(buckets.meta, name, encodeRevisionKey({ main, sub: 0, tombstone: false }));
  }
}
