/**
 * Makes a restored store the first checkpoint of a new journal. Until the checkpoint is published, the journal has a
 * stop reason, so no server can start on a partial restore or bootstrap an empty cluster in its place. An interrupted
 * restore can be run again.
 */

import { encodeContent } from "../../member/index.ts";
import { type Backend, buckets, type OpenDigest, type Random } from "../../ports/index.ts";
import { formatId } from "../../state/membership/index.ts";
import { readAppliedIndex } from "../../state/mvcc/index.ts";
import { initialHash } from "./batch.ts";
import { writeChunks } from "./checkpoints.ts";
import { type JournalDatabase, JournalError, type JournalHead } from "./database.ts";
import { restoringReason } from "./head-check.ts";
import { writePosition } from "./position-record.ts";
import { randomId } from "./start-journal-member.ts";

/** The database to restore to, and the ports that restoring needs. */
export interface JournalRestoreParts {
  readonly database: JournalDatabase;
  readonly openDigest: OpenDigest;
  readonly random: Random;
}

/**
 * Returns the journal head of an unfinished restore, or undefined if the database is empty. Throws if it holds a
 * cluster.
 */
export async function checkRestorable(database: JournalDatabase): Promise<JournalHead | undefined> {
  const head = await database.open();
  if (head === undefined || head.stopReason === restoringReason) return head;
  throw new JournalError(
    `${database.location} already holds the journal of cluster ${formatId(head.clusterId)}. ` +
      "Restore to another database or schema, or stop all servers and run DROP TABLE etcd_head, " +
      "etcd_batches, etcd_checkpoints, etcd_servers",
  );
}

/** Uploads a store that `restoreMember` has filled as the journal's first checkpoint. Modifies the store. */
export async function restoreJournal(
  { database, openDigest, random }: JournalRestoreParts,
  backend: Backend,
): Promise<void> {
  await database.create({ clusterId: randomId(random), hash: new Uint8Array(0), stopReason: restoringReason });
  const { clusterId } = (await checkRestorable(database))!;
  const position = { index: readAppliedIndex(backend), hash: initialHash(openDigest, clusterId) };

  // Delete the stored members, because the members of a journal are its live servers.
  for (const { key } of backend.slice(buckets.members, { start: new Uint8Array(0), limit: 1_000 }))
    backend.delete(buckets.members, key);
  writePosition(backend, position);
  await backend.commit();

  const draft = await database.beginCheckpoint({ clusterId, term: 0 });
  const extent = draft && (await writeChunks(database, { draft, content: encodeContent(backend.view()) }));
  const { index, hash } = position;
  const publication = extent && { checkpoint: { ...extent, index }, trimmedIndex: index, initialHash: hash };
  if (draft === undefined || publication === undefined || !(await database.publishCheckpoint(draft, publication)))
    throw new JournalError(`another restore to ${database.location} has started meanwhile`);
}
