/** Reads the members and the cluster version from etcd's database file, the only place where etcd 3.8 stores them. */

import type { BoltFile } from "@etcd-ts/bbolt";
import { decodeText, encodeText, type Request } from "@etcd-ts/proto";
import { buckets } from "../../ports/index.ts";
import { decodeMember, parseId, type ReadonlyMember } from "../../state/membership/index.ts";
import {
  recordAddedMember,
  recordAttributes,
  recordClusterVersion,
  recordRemovedMember,
} from "../../state/v2/index.ts";

/**
 * Returns the v2 requests that record the file's members, removed members and cluster version. Throws if the file lists
 * no members, or has a corrupt member record.
 */
export async function clusterRequestsIn(database: BoltFile): Promise<Request[]> {
  const requests: Request[] = [];
  for await (const { id, value } of entriesById(database, buckets.members)) {
    const member = decodeMember(value, id);
    if (!member.ok) throw new Error(`the database has a corrupt member record: ${member.error}`);
    requests.push(recordAddedMember(member.value), recordAttributes(member.value));
  }

  if (requests.length === 0) throw new Error("the database lists no members");

  for await (const { id } of entriesById(database, buckets.membersRemoved)) requests.push(...recordRemovedMember(id));
  const version = await clusterVersionIn(database);
  if (version !== undefined) requests.push(recordClusterVersion(version));
  return requests;
}

/** Returns the file's members, except any whose record is corrupt. */
export async function readableMembersIn(database: BoltFile): Promise<ReadonlyMember[]> {
  const members: ReadonlyMember[] = [];
  for await (const { id, value } of entriesById(database, buckets.members)) {
    const member = decodeMember(value, id);
    if (member.ok) members.push(member.value);
  }
  return members;
}

/** Returns the IDs of the file's members and removed members. */
export async function memberIdsIn(database: BoltFile): Promise<Set<bigint>> {
  const ids = new Set<bigint>();
  for (const bucket of [buckets.members, buckets.membersRemoved])
    for await (const { id } of entriesById(database, bucket)) ids.add(id);
  return ids;
}

/** Returns the cluster version, or undefined if none was decided. */
export async function clusterVersionIn(database: BoltFile): Promise<string | undefined> {
  const version = await (await database.bucket(buckets.cluster))?.get(encodeText("clusterVersion"));
  return version && decodeText(version);
}

async function* entriesById(database: BoltFile, name: string): AsyncGenerator<{ id: bigint; value: Uint8Array }> {
  const bucket = await database.bucket(name);
  if (bucket === undefined) return;
  for await (const entries of bucket.slices()) {
    for (const { key, value } of entries) {
      const text = decodeText(key);
      const id = parseId(text);
      if (id === undefined) throw new Error(`bucket ${name} of the database has the invalid member ID "${text}"`);
      yield { id, value };
    }
  }
}
