/**
 * The record in bucket "meta" that compares the size of an imported bbolt database with the size of the backend made
 * from it.
 *
 *   | bytes in use in the database, 8 bytes | bytes of the backend, 8 bytes; 0 until the store is first opened |
 */
import { type Backend, type BackendEntry, buckets } from "../../ports/index.ts";

/** The key of the `ImportedSize` record in bucket "meta". The record is not exported to Go etcd. */
export const importedSizeKey: Uint8Array = new TextEncoder().encode("importedSize");

/** The size of the same data as a bbolt database file and as this server's store. */
export interface ImportedSize {
  readonly databaseBytes: number;
  readonly storeBytes: number;
}

/** Returns the backend entry of the `ImportedSize` record, which is imported together with a database's content. */
export function importedSizePair(databaseBytes: number, storeBytes = 0): BackendEntry {
  const value = new Uint8Array(16);
  const view = new DataView(value.buffer);
  view.setBigUint64(0, BigInt(databaseBytes));
  view.setBigUint64(8, BigInt(storeBytes));
  return { key: importedSizeKey.slice(), value };
}

/**
 * Returns the `ImportedSize` record, or undefined if the store was not imported. If the record has no store size yet,
 * sets it to `storeBytes` and stages the updated record.
 */
export function settleImportedSize(
  backend: Pick<Backend, "get" | "put">,
  storeBytes: number,
): ImportedSize | undefined {
  const stored = backend.get(buckets.meta, importedSizeKey);
  if (stored === undefined) return undefined;
  const view = new DataView(stored.buffer, stored.byteOffset, stored.length);
  const databaseBytes = Number(view.getBigUint64(0));
  const settledBytes = Number(view.getBigUint64(8));
  if (settledBytes > 0) return { databaseBytes, storeBytes: settledBytes };
  const { key, value } = importedSizePair(databaseBytes, storeBytes);
  backend.put(buckets.meta, key, value);
  return { databaseBytes, storeBytes };
}
