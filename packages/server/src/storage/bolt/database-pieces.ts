/** Makes a stream of etcd's database file, for sending it unchanged. */
import type { FileLayout } from "@etcd-ts/bbolt";
import { joined } from "../../lib/bytes.ts";
import { type DatabaseContent, writeDatabase } from "./write-database.ts";

/** Yields the bytes of a database file whose layout is known, in order, one piece per slice of work. */
export function* databasePieces(content: DatabaseContent, layout: FileLayout): Generator<Uint8Array> {
  const written: Uint8Array[] = [];
  const writing = writeDatabase(content, { layout, write: (bytes) => void written.push(bytes.slice()) });
  for (let isDone = false; !isDone; ) {
    isDone = writing.next().done === true;
    yield joined(written.splice(0));
  }
}
