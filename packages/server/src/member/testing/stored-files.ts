/** Builds the files of a data directory without a member, and finds those that were left open. */
import { BulkWriter } from "@etcd-ts/bbolt";
import { type Entry, emptyConfState } from "@etcd-ts/raft";
import { type FakeDisk, RecordedLog, RecordedMetrics } from "../../ports/testing/index.ts";
import { recordSnapshot } from "../snapshot/snapshot-inbox.ts";
import { type MemberStorage, openStorage } from "../start/open-storage.ts";
import { BareHost, text } from "./bare-host.ts";
import { baseOptions } from "./base-options.ts";

/** The content of a bbolt file: the values of each bucket, by key. */
export type BoltContent = Readonly<Record<string, Readonly<Record<string, string | Uint8Array>>>>;

/** The commit index of a stored log, by default its last index, and the index and data of its snapshot. */
export interface LogFacts {
  readonly commit?: number;
  readonly snapshot?: { readonly index: number; readonly data: Uint8Array };
}

/** Returns a bbolt file of at most 16 pages. */
export function boltFileOf(content: BoltContent): Uint8Array {
  const file = new Uint8Array(16 * 4096);
  const writer = new BulkWriter({ write: (bytes, position) => file.set(bytes, position) });
  const sorted = <T>(record: Readonly<Record<string, T>>) =>
    Object.entries(record).sort(([a], [b]) => (a < b ? -1 : 1));

  for (const [bucket, values] of sorted(content)) {
    writer.bucket(text(bucket));
    for (const [key, value] of sorted(values)) writer.put(text(key), typeof value === "string" ? text(value) : value);
  }

  return file.slice(0, writer.finish().sizeBytes);
}

/** Returns a database of Go etcd that has applied the entries up to an index below 256. */
export function databaseAt(index: number, content: BoltContent = {}): Uint8Array {
  return boltFileOf({ ...content, meta: { consistent_index: new Uint8Array(8).with(7, index), ...content["meta"] } });
}

/** Returns the ports of an offline tool on this host, with a new log. */
export function toolPortsOf({ clock, disk, random, openBackend }: BareHost) {
  return { clock, disk, random, openBackend, log: new RecordedLog(), metrics: new RecordedMetrics(), extensions: [] };
}

/** Opens the storage in a host's data directory. A new one belongs to member 1 of cluster 2. */
export function storageOf(host: BareHost): Promise<MemberStorage> {
  return openStorage(toolPortsOf(host), baseOptions, async () => ({ memberId: 1n, clusterId: 2n }));
}

/** Returns a host with an empty store, and a closed WAL with these entries from index 1 on and a vote for member 1. */
export async function hostWithLog(entries: readonly Entry[], facts: LogFacts = {}): Promise<BareHost> {
  const host = new BareHost();
  const { wal, snapshots: files, lock } = await storageOf(host);
  const hardState = { term: entries.at(-1)?.term ?? 1, vote: 1n, commit: facts.commit ?? entries.length };
  const numbered = entries.map((entry, at) => ({ ...entry, index: at + 1 }));
  await host.done((done) => wal.append({ hardState, entries: numbered, mustSync: true }, done));

  if (facts.snapshot !== undefined) {
    const { index, data } = facts.snapshot;
    const metadata = { index, term: entries[index - 1]!.term, confState: { ...emptyConfState(), voters: [1n] } };
    await recordSnapshot({ wal, files }, { data, metadata }, hardState);
  }

  await wal.close();
  await lock.release();
  host.disk = host.disk.killProcess();
  return host;
}

/** Returns the number of files that are open on a disk, provided that no attempt to open one has failed. */
export function openFileCount(disk: FakeDisk): number {
  const count = (pattern: RegExp) => disk.trace().match(pattern)?.length ?? 0;
  return count(/^(open|create) /gm) - count(/^close /gm);
}
