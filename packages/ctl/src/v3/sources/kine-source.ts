/**
 * Reads keys from kine, which emulates the part of etcd's API that Kubernetes uses. Its ranges need an upper bound, and
 * older releases list only whole folders and reject `keysOnly`. Its keys have no version numbers, and the ID of a lease
 * is its TTL. Keys arrive in the order of the database's collation, which on MySQL ignores case, so they are sorted in
 * memory. Source: pkg/server of k3s-io/kine 0.13 and 0.17.
 */

import type { ReadPage } from "@etcd-ts/client";
import { compareBytes, type KeyRecord } from "@etcd-ts/data";
import type { KeyValue } from "@etcd-ts/proto";
import { isOpenEnd, keysBelow } from "@etcd-ts/proto";
import { bytesOf, textOf } from "../../text/index.ts";
import { isInRange, type KeyRange, type Source } from "./source.ts";

/** The number of keys per Range request. It is the page size that kube-apiserver's clients use. */
const pageKeys = 500;
const slash = 0x2f;
const lastCharacter = "\u{10ffff}";

/** Returns a `Source` that reads a kine server. It omits the keys that kine keeps for its own bookkeeping. */
export function kineSource(readPage: ReadPage, revision: number): Source {
  return {
    revision,
    async *read(range) {
      const readAtRevision: ReadPage = (request) => readWithinAscii(readPage, { ...request, revision });
      const records: KeyRecord[] = [];
      for (const listed of listableRanges(range)) {
        for await (const kv of readListed(readAtRevision, listed)) {
          if (isInRange(kv.key, range) && !isBookkeeping(kv)) records.push(recordOf(kv));
        }
      }

      yield* records.sort((left, right) => compareBytes(left.key, right.key));
    },
  };
}

/**
 * Reads a page. MySQL has only ASCII keys, and refuses to compare them with another bound, so an open end is then
 * replaced.
 */
function readWithinAscii(readPage: ReadPage, request: Parameters<ReadPage>[0]): ReturnType<ReadPage> {
  return readPage(request).catch((error: Error) => {
    // Kine passes on only the driver's message. MySQL's has a number, which for this error differs between releases.
    const isOpenEnded = request.rangeEnd !== undefined && textOf(request.rangeEnd) === lastCharacter;
    if (!isOpenEnded || !/\bError \d{4}\b/.test(error.message)) throw error;
    return readPage({ ...request, rangeEnd: bytesOf("\u007f") });
  });
}

/** Returns ranges that every kine release can list, and that together cover `range`. */
function listableRanges({ key, rangeEnd }: KeyRange): KeyRange[] {
  const folder = key.subarray(0, key.lastIndexOf(slash) + 1);
  const enclosing = keysBelow(folder);
  if (folder.length > 0 && !isOpenEnd(rangeEnd) && compareBytes(rangeEnd, enclosing.rangeEnd) <= 0) return [enclosing];

  // The bounds are valid UTF-8, which SQL databases require. Older kine releases find keys only in the second of these
  // ranges.
  const between = (from: string, to: string) => ({ key: bytesOf(from), rangeEnd: bytesOf(to) });
  return [between("\u0001", "/"), between("/", "0"), between("0", lastCharacter)];
}

/**
 * Yields the keys of a range, reading them page by page. Kine only approximates the start of a page in SQL, so the
 * number of keys read is checked against the count that kine reported.
 */
async function* readListed(readPage: ReadPage, range: KeyRange): AsyncGenerator<KeyValue> {
  let page = await readPage({ ...range, limit: pageKeys });
  const expectedCount = page.count ?? 0;
  let { kvs } = page;
  let count = 0;

  while (kvs.length > 0) {
    yield* kvs;
    count += kvs.length;
    if (!page.more) break;

    // Begin with the last key again, because a collation may have other keys between it and its successor in byte
    // order.
    const last = kvs.at(-1)!;
    page = await readPage({ ...range, key: last.key, limit: pageKeys });
    kvs = page.kvs.filter(({ modRevision }) => modRevision !== last.modRevision);
  }

  if (count < expectedCount) throw new Error(`kine counted ${expectedCount} keys, but listed only ${count}`);
}

function isBookkeeping({ key, value }: KeyValue): boolean {
  const name = textOf(key);
  if (name === "/registry/health") return textOf(value) === '{"health":"true"}';
  return name === "compact_rev_key" || name === "compact_rev_key_apiserver";
}

function recordOf(kv: KeyValue): KeyRecord {
  const createRevision = kv.createRevision || kv.modRevision;
  const leastVersion = createRevision === kv.modRevision ? 1 : 2;
  return { ...kv, createRevision, version: kv.version || leastVersion, ttl: Number(kv.lease) || undefined };
}
