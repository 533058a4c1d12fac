/**
 * Writes the backend as etcd's database file, which is also the snapshot format: the same buckets, keys and values.
 * Data specific to this server is left out, except for what `DatabaseContent` adds to bucket "meta".
 *
 * Source: the schema packages of etcd 3.5 to 3.7. Releases before 3.6 ignore the storage version.
 */
import { BulkWriter, type FileLayout, type WriteBytes } from "@etcd-ts/bbolt";
import { authpb, decodeText, leasepb } from "@etcd-ts/proto";
import { compareBytes } from "../../lib/bytes.ts";
import { compareMinor } from "../../lib/compare-minor.ts";
import {
  type BackendEntry,
  type BackendView,
  type Bucket,
  backendKeyBytesMax,
  buckets,
  type VisitEntry,
} from "../../ports/index.ts";
import { readExtensionRecords } from "./extension-records.ts";
import { type V2Section, writeV2Section } from "./v2-section.ts";

/** The content to write to a bbolt database file, from a single point in time. */
export interface DatabaseContent {
  readonly view: Pick<BackendView, "scan" | "get">;
  /** The storage version to record, `3.6.0` or later. Undefined for an older cluster. */
  readonly storageVersion: string | undefined;
  /** The key prefixes of the records of extensions to include. */
  readonly extensionPrefixes: readonly string[];
  readonly v2?: V2Section;
  /** Whether to omit the checkpointed remaining TTL of leases, so that Go etcd renews each lease for its full TTL. */
  readonly dropsLeaseCheckpoints?: boolean;
}

/**
 * Returns the storage version for a cluster version. It equals the cluster version from 3.6 on, and is undefined for
 * earlier versions.
 */
export function storageVersionOf(clusterVersion: string | undefined): string | undefined {
  return clusterVersion !== undefined && compareMinor(clusterVersion, "3.6.0") >= 0 ? clusterVersion : undefined;
}

/** Maximum number of entries and bytes scanned between two yields, which takes about a millisecond. */
const slice = { limit: 1000, bytesMax: 256 * 1024 } as const;

const { alarm, auth, authRoles, authUsers, cluster, key, lease, members, membersRemoved, meta } = buckets;
const plainBuckets = [alarm, auth, authRoles, authUsers, cluster, key, lease, members, membersRemoved] as const;
const metaNames = ["confState", "consistent_index", "finishedCompactRev", "scheduledCompactRev", "term"] as const;

const encoder = new TextEncoder();

/**
 * Writes the database file, yielding regularly, and returns its layout. Call it twice: without `write` to compute the
 * layout, and then with that layout and `write` to produce the bytes in order.
 */
export function* writeDatabase(
  { view, storageVersion, extensionPrefixes, v2, dropsLeaseCheckpoints }: DatabaseContent,
  options: { readonly layout?: FileLayout; readonly write?: WriteBytes } = {},
): Generator<undefined, FileLayout> {
  const writer = new BulkWriter(options);
  const put = (name: Uint8Array, value: Uint8Array) => writer.put(name, value);
  for (const bucket of plainBuckets) {
    writer.bucket(encoder.encode(bucket));
    if (bucket === authRoles || bucket === authUsers) yield* scanByName(view, { bucket, visit: put });
    else if (bucket === lease && dropsLeaseCheckpoints === true)
      yield* scan(view, { bucket, visit: (name, record) => put(name, withoutCheckpoint(record)) });
    else if (bucket === membersRemoved) yield* scan(view, { bucket, visit: withoutWitness(put) });
    else if (options.write === undefined) yield* scan(view, { bucket, visit: measuring(put), omitsValues: true });
    else yield* scan(view, { bucket, visit: put });
  }
  writer.bucket(encoder.encode(meta));
  const notes = [...metaEntries(view, storageVersion), ...readExtensionRecords(view, extensionPrefixes)];
  for (const { key: name, value } of notes.sort((a, b) => compareBytes(a.key, b.key))) put(name, value);
  if (v2 !== undefined) yield* writeV2Section(v2, { view, put });
  return writer.finish();
}

/**
 * Wraps `visit` so that it skips the witness's records. A cluster restored from the file has no witness, and Go etcd
 * would parse the keys of these records as member IDs.
 */
function withoutWitness(visit: VisitEntry): VisitEntry {
  return (name, value) => {
    if (/^[0-9a-f]+$/.test(decodeText(name))) visit(name, value);
  };
}

function withoutCheckpoint(record: Uint8Array): Uint8Array {
  return leasepb.Lease.encode({ ...leasepb.Lease.decode(record), remainingTtl: 0 });
}

interface Scan {
  readonly bucket: Bucket;
  readonly visit: VisitEntry;
  readonly omitsValues?: boolean;
}

/**
 * Wraps `visit` so that a record whose value was omitted is replaced by zeros of the record's full size. This is enough
 * to compute the file layout, which depends only on sizes.
 */
function measuring(visit: VisitEntry): VisitEntry {
  let blank = new Uint8Array(0);
  return (name, record, omittedBytes = 0) => {
    if (omittedBytes === 0) return visit(name, record);
    const lengthBytes = Math.ceil((32 - Math.clz32(omittedBytes)) / 7);
    const size = record.length + 1 + lengthBytes + omittedBytes;
    if (blank.length < size) blank = new Uint8Array(size);
    visit(name, blank.subarray(0, size));
  };
}

function* scan(view: DatabaseContent["view"], { bucket, visit, omitsValues }: Scan): Generator<undefined> {
  let start: Uint8Array | undefined = new Uint8Array(0);
  while (start !== undefined) {
    start = view.scan(bucket, { ...slice, start, omitsValues }, visit);
    yield undefined;
  }
}

/**
 * Visits user or role records with their full names as keys, because Go etcd looks them up by name. The backend stores
 * the longest names under shortened keys.
 */
function* scanByName(view: DatabaseContent["view"], { bucket, visit }: Scan): Generator<undefined> {
  const codec = bucket === authRoles ? authpb.Role : authpb.User;
  const entries: BackendEntry[] = [];
  const collect: VisitEntry = (lentKey, lentValue) => {
    const value = new Uint8Array(lentValue);
    const name = lentKey.length === backendKeyBytesMax ? codec.decode(value).name : new Uint8Array(lentKey);
    entries.push({ key: name, value });
  };
  yield* scan(view, { bucket, visit: collect });
  entries.sort((a, b) => compareBytes(a.key, b.key));
  for (const [at, entry] of entries.entries()) {
    visit(entry.key, entry.value);
    if (at % slice.limit === slice.limit - 1) yield undefined;
  }
}

function metaEntries(view: DatabaseContent["view"], storageVersion: string | undefined): BackendEntry[] {
  const entries = metaNames.flatMap((name) => {
    const value = view.get(meta, encoder.encode(name));
    return value === undefined ? [] : [{ key: encoder.encode(name), value }];
  });
  if (storageVersion !== undefined) {
    entries.push({ key: encoder.encode("storageVersion"), value: encoder.encode(storageVersion) });
  }
  return entries;
}
