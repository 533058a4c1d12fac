/** Processes a stream of records in groups, so that a request to the cluster serves many records. */
import type { KeyRecord } from "@etcd-ts/data";
import type { KeyRange, Source } from "./source.ts";

const groupBytesMax = 4 * 1024 * 1024;
const concurrentLookupsMax = 128;
const cachedLeasesMax = 65_536;

/**
 * Yields the records in order, in non-empty groups. A group ends when it has `countMax` records or reaches
 * `groupBytesMax` bytes.
 */
export async function* groupsOf(records: AsyncIterable<KeyRecord>, countMax: number): AsyncGenerator<KeyRecord[]> {
  let group: KeyRecord[] = [];
  let bytes = 0;

  for await (const record of records) {
    group.push(record);
    bytes += record.key.length + record.value.length;
    if (group.length < countMax && bytes < groupBytesMax) continue;
    yield group;
    group = [];
    bytes = 0;
  }

  if (group.length > 0) yield group;
}

/** Reads a range of a source, and sets the TTL of each leased key. */
export function readWithTtls(source: Source, range: KeyRange): AsyncIterable<KeyRecord> {
  return source.ttlOf === undefined ? source.read(range) : addTtls(source.read(range), source);
}

async function* addTtls(records: AsyncIterable<KeyRecord>, source: Source): AsyncGenerator<KeyRecord> {
  const ttls = new Map<bigint, number | undefined>();
  for await (const group of groupsOf(records, concurrentLookupsMax)) {
    if (ttls.size > cachedLeasesMax) ttls.clear();
    const unknown = new Set(group.map(({ lease }) => lease).filter((lease) => lease !== 0n && !ttls.has(lease)));
    await Promise.all([...unknown].map(async (lease) => ttls.set(lease, await source.ttlOf?.(lease))));

    for (const record of group) yield record.lease === 0n ? record : { ...record, ttl: ttls.get(record.lease) };
  }
}
