/** Groups changes into transactions that a server with default limits accepts. */
import type { KeyChange } from "./pair-keys.ts";

/** Maximum number of keys in a batch. It equals the default of the server's `--max-txn-ops`. */
const batchKeysMax = 128;
/** Maximum bytes of keys and values in a batch. It is below the default of `--max-request-bytes`, 1.5 MiB. */
const batchBytesMax = 1024 * 1024;

/**
 * The changes that go into one transaction. The transaction must compare each key's modification revision with the
 * result of `guardRevision`.
 */
export interface ChangeBatch {
  readonly changes: readonly KeyChange[];
  /** Whether there is no other batch, so that the whole write can be atomic. */
  readonly isOnly: boolean;
}

/** Yields the changes in order, in batches that are never empty. A very large value gets a batch of its own. */
export async function* batchChanges(all: AsyncIterable<KeyChange> | Iterable<KeyChange>): AsyncGenerator<ChangeBatch> {
  let changes: KeyChange[] = [];
  let batchBytes = 0;
  let isOnly = true;

  for await (const change of all) {
    const bytes = 2 * change.key.length + (change.target?.value.length ?? 0);
    if (changes.length === batchKeysMax || (changes.length > 0 && batchBytes + bytes > batchBytesMax)) {
      isOnly = false;
      yield { changes, isOnly };
      changes = [];
      batchBytes = 0;
    }
    changes.push(change);
    batchBytes += bytes;
  }

  if (changes.length > 0) yield { changes, isOnly };
}

/**
 * Returns the modification revision that a transaction must expect for the key: the one that was read, or 0 if the key
 * did not exist.
 */
export function guardRevision({ current }: KeyChange): number {
  return current?.modRevision ?? 0;
}
