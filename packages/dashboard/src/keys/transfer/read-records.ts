/** Reads a range of keys at one revision, page by page, as the `KeyRecord`s of `@etcd-ts/data`. */
import { type KeyRecord, type KeySpan, readAround, type SpanReader } from "@etcd-ts/data";
import { type Connection, type KeyValue, KeyValues, type KeyVersion, RequestError } from "../../api/index.ts";
import { type ByteString, fromArray, toArray } from "../../lib/byte-string.ts";
import { formatBytes } from "../../lib/format.ts";

/**
 * Maximum number of bytes that an export, import or restore holds in the browser's memory. `etcdctl` has no such
 * limit.
 */
const transferBytesMax = 64 * 1024 * 1024;

const pageKeys = 128;
/** The memory that a key needs in addition to its name and value. */
export const recordOverheadBytes = 256;

/** The error that stops an export, import or restore. The message is a sentence for the user. */
export class TransferError extends Error {
  override readonly name = "TransferError";
}

/** Throws a `TransferError` if `bytes` exceeds `transferBytesMax`. */
export function checkSize(bytes: number): void {
  if (bytes <= transferBytesMax) return;
  const limit = formatBytes(transferBytesMax);
  throw new TransferError(`The dashboard handles up to ${limit}. Choose a longer prefix, or use etcdctl.`);
}

/**
 * Returns the records with keys in [`key`, `rangeEnd`). The read is linearizable, so a lagging member cannot return
 * stale data.
 */
export async function readRecords(
  connection: Connection,
  {
    key: first,
    rangeEnd,
    signal,
  }: { readonly key: ByteString; readonly rangeEnd: ByteString; readonly signal: AbortSignal },
): Promise<{ records: KeyRecord[]; revision: number }> {
  const keyValues = new KeyValues(connection);
  const { revision, count } = await keyValues.range(
    { key: first, rangeEnd, form: "count", isLinearizable: true },
    { signal },
  );

  const records: KeyRecord[] = [];
  let bytes = count * recordOverheadBytes;
  let key = first;

  for (;;) {
    checkSize(bytes);
    const { found } = await keyValues.range({ key, rangeEnd, revision, limit: pageKeys }, { signal });
    for (const one of found) {
      records.push(recordOf(one));
      bytes += one.key.length + one.value.length;
      key = `${one.key}\0`;
    }
    if (found.length < pageKeys || records.length === count) return { records, revision };
  }
}

/**
 * Returns, in key order, the records of those `wanted` keys that exist. It reads few other keys, and needs no
 * permission for them.
 */
export async function readRecordsOf(
  connection: Connection,
  { wanted, signal }: { readonly wanted: readonly KeyRecord[]; readonly signal: AbortSignal },
): Promise<KeyRecord[]> {
  const keyValues = new KeyValues(connection);
  const rangeOf = ({ first, last }: KeySpan) => ({ key: fromArray(first), rangeEnd: `${fromArray(last)}\0` });

  const reader: SpanReader = {
    count: (span) =>
      keyValues.range({ ...rangeOf(span), form: "count", isLinearizable: true }, { signal }).then(
        ({ count }) => count,
        (error: unknown) => {
          if (error instanceof RequestError && error.failure === "forbidden") return undefined;
          throw error;
        },
      ),
    async *read(span) {
      if (span.first !== span.last) return yield* (await readRecords(connection, { ...rangeOf(span), signal })).records;

      const { found } = await keyValues.range({ key: fromArray(span.first), isLinearizable: true }, { signal });
      yield* found.map(recordOf);
    },
  };

  const records: KeyRecord[] = [];
  let bytes = 0;
  for await (const record of readAround(reader, wanted)) {
    records.push(record);
    bytes += record.key.length + record.value.length;
    checkSize(bytes);
  }
  return records;
}

/** Returns the record that each key had at its revision, in the order of `versions`. */
export async function readVersions(
  connection: Connection,
  { versions, signal }: { readonly versions: readonly KeyVersion[]; readonly signal: AbortSignal },
): Promise<KeyRecord[]> {
  const keyValues = new KeyValues(connection);
  const records: KeyRecord[] = [];
  let bytes = 0;

  for (let at = 0; at < versions.length; at += pageKeys) {
    for (const one of await keyValues.readAll(versions.slice(at, at + pageKeys), { signal })) {
      records.push(recordOf(one));
      bytes += one.key.length + one.value.length + recordOverheadBytes;
    }
    checkSize(bytes);
  }
  return records;
}

function recordOf({ key, value, lease = "0", ...revisions }: KeyValue): KeyRecord {
  return { ...revisions, key: toArray(key), value: toArray(value), lease: BigInt.asIntN(64, BigInt(`0x${lease}`)) };
}
