/**
 * Keeps a checkpoint from replacing a store that has a higher revision. The hash chain cannot be verified across
 * trimmed entries, but if the checkpoint has a lower revision at a later index, the journal lacks writes that this
 * server has applied.
 */
import { equalBytes } from "../../lib/bytes.ts";
import { type BackendPair, buckets } from "../../ports/index.ts";
import { decodeRevisionKey, readCompactRevision } from "../../state/mvcc/index.ts";
import { HistoryLostError } from "./tail.ts";

/**
 * Yields a checkpoint's content, which is in key order. Throws `HistoryLostError` at its end if its revision is below
 * `applied`.
 */
export async function* requireRevision(
  content: AsyncIterable<BackendPair>,
  applied: number,
): AsyncGenerator<BackendPair> {
  const meta: BackendPair[] = [];
  let lastKey: Uint8Array | undefined;
  for await (const pair of content) {
    const { bucket, key, value } = pair;
    if (bucket === buckets.key) lastKey = new Uint8Array(key);
    if (bucket === buckets.meta) meta.push({ bucket, key: new Uint8Array(key), value: new Uint8Array(value) });
    yield pair;
  }

  // Decode only now, when the content's checksum has been verified.
  const written = lastKey === undefined ? 1 : decodeRevisionKey(lastKey).main;
  const compacted = readCompactRevision({ get: (_, name) => meta.find(({ key }) => equalBytes(key, name))?.value });
  const revision = Math.max(written, compacted);
  if (revision < applied) {
    throw new HistoryLostError(
      `has applied revision ${applied}, but the journal's checkpoint ends at revision ${revision}`,
    );
  }
}
