/** Generates etcd's bbolt database file as a sequence of chunks, for streaming. */
import type { FileLayout } from "@etcd-ts/bbolt";
import { joined } from "../../lib/bytes.ts";
import { type DatabaseContent, writeDatabase } from "./write-database.ts";

/**
 * Yields the bytes of a database file in order, one chunk per step of `writeDatabase`. `layout` must be computed first.
 */
export function* databasePieces(content: DatabaseContent, layout: FileLayout): Generator<Uint8Array> {
  const written: Uint8Array[] = [];
  const writing = writeDatabase(content, { layout, write: (bytes) => void written.push(bytes.slice()) });
  for (let isDone = false; !isDone; ) {
    isDone = writing.next().done === true;
    yield joined(written.splice(0));
  }
}
