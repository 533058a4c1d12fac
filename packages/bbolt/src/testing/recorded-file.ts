/** Loads and decompresses the bbolt files in `testdata/`. */
import { readFileSync } from "node:fs";
import { gunzipSync } from "node:zlib";

/** Names of the files; `testdata/README.md` describes how each was made. */
export const recordedNames = ["etcd-3.4.23-snapshot", "bbolt-1.4.3-pages-4k", "bbolt-1.4.3-pages-1k"] as const;

/** Returns a fresh copy of one recorded file. */
export function recordedFile(name: (typeof recordedNames)[number]): Uint8Array {
  const packed = readFileSync(new URL(`../../src/testdata/${name}.db.gz`, import.meta.url));
  return new Uint8Array(gunzipSync(packed));
}
